package machine

import (
	"bytes"
	"fmt"
	"testing"
)

// slotByBits is Slot as its definition has it.
func slotByBits(key []byte) int {
	crc := uint16(0)
	for _, c := range key {
		crc ^= uint16(c) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
	}
	return int(crc % Slots)
}

func TestSlotOfKeysOfAnyLength(t *testing.T) {
	key := []byte("The quick brown fox jumps over the lazy dog")
	for n := range len(key) + 1 {
		if got, want := Slot(key[:n]), slotByBits(key[:n]); got != want {
			t.Errorf("Slot(%q) = %d, want %d", key[:n], got, want)
		}
	}
}

// checkSlots compares the index with what a look at all keys finds.
func (x *world) checkSlots() {
	x.t.Helper()
	want := map[int]map[string]bool{}
	x.m.dbs[0].keys.each(func(o *Object) {
		slot := Slot([]byte(o.key))
		if want[slot] == nil {
			want[slot] = map[string]bool{}
		}
		want[slot][o.key] = true
	})
	for slot := range Slots {
		if got := x.m.CountKeysInSlot(slot); got != int64(len(want[slot])) {
			x.t.Fatalf("slot %d has %d keys, the index %d", slot, len(want[slot]), got)
		}
		x.m.KeysInSlot(slot, len(want[slot])+1, func(key []byte) {
			if !want[slot][string(key)] {
				x.t.Fatalf("slot %d does not have %q", slot, key)
			}
			delete(want[slot], string(key))
		})
		if len(want[slot]) > 0 {
			x.t.Fatalf("slot %d also has %v", slot, want[slot])
		}
	}
}

func TestSlotIndexFollowsEveryChange(t *testing.T) {
	x := newWorld(t)
	x.fill("before", "v")
	x.m.IndexSlots()
	x.checkSlots()
	for i := range 500 {
		x.fill(fmt.Sprintf("{a}%d", i), "v", fmt.Sprintf("k%d", i), "v")
	}
	x.checkSlots()
	for i := range 250 {
		x.do(Op{Logged: Logged{Kind: Del, Args: list(fmt.Sprintf("{a}%d", 2*i), fmt.Sprintf("k%d", i))}})
		x.do(Op{Logged: Logged{Kind: Rename, Key: fmt.Appendf(nil, "k%d", i+250), Group: fmt.Appendf(nil, "new%d", i)}})
	}
	x.checkSlots()
	data := snapshot(t, x.m)
	x.do(Op{Logged: Logged{Kind: SwapDB, N: [4]int64{0, 1}}})
	x.checkSlots()
	x.do(Op{Logged: Logged{Kind: FlushAll}})
	x.checkSlots()
	x.fill("after", "v")
	x.checkSlots()
	if err := x.m.Restore(bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	if x.m.Len(0) != 501 {
		t.Fatalf("%d keys", x.m.Len(0))
	}
	x.checkSlots()
}

func BenchmarkSlot(b *testing.B) {
	for _, key := range []string{"mystream", "orders:eu:12345", "{user1000}.following"} {
		b.Run(key, func(b *testing.B) {
			k := []byte(key)
			n := 0
			for b.Loop() {
				n += Slot(k)
			}
			_ = n
		})
	}
}
