package partitions

import (
	"strconv"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

func TestEverySlotHasATag(t *testing.T) {
	for slot, tag := range tags() {
		if got := machine.Slot([]byte(strconv.Itoa(int(tag)))); got != slot {
			t.Fatalf("the tag %d of slot %d is in slot %d", tag, slot, got)
		}
	}
}

func TestHalvedShardsGetEqualShares(t *testing.T) {
	for n := 1; n <= Max; n++ {
		var shares [8]int
		for i := range n {
			shares[machine.Slot([]byte(Suffix(i, n)))*len(shares)/machine.Slots]++
		}
		for _, share := range shares {
			if share < n/8 || share > (n+7)/8 {
				t.Fatalf("%d partitions: %v", n, shares)
			}
		}
	}
}

func TestWhole(t *testing.T) {
	for key, want := range map[string]string{
		"orders:0:{48576}": "orders:*", "a:7:3:{16248}:dead": "a:7:*:dead", "\xff\n" + Suffix(255, 256): "\xff\n:*",
		"orders": "", "user:1:{42}": "", "orders:00:{48576}": "", "orders:999:{48576}": "", "{a}:0:{48576}": "",
	} {
		name, ok := Whole(key)
		if ok != (want != "") || ok && (name.String() != want || !resp.Match([]byte(Pattern), []byte(key))) {
			t.Errorf("%q: %q, %v", key, name, ok)
		}
	}
}
