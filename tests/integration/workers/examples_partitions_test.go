package workers

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// parcels runs the producer and the worker of the partitioned queue.
func (f *exampleFlow) parcels(addrs string, leader *kit.Process) {
	f.t.Helper()
	c := leader.Client()
	c.Want("+OK", "XPOLICY", "SET", "parcels", "MATCH", "parcels:*", "KEYFIELD", "parcel", "KEYORDER", "yes", "VISIBILITY", "1s")
	keys := c.Do("XPARTITIONS", "parcels", "8").Elems
	for _, key := range keys {
		c.Do("DEL", string(key.Text))
	}
	worker, tracked := f.start(addrs, f.words("track")...)
	defer func() {
		worker.Kill()
		if f.t.Failed() {
			f.t.Logf("the worker:\n%s", tracked)
		}
	}()
	producer, added := f.start(addrs, append(f.words("scan"), "40")...)
	if err := producer.Wait(); err != nil {
		f.t.Fatalf("the producer: %v\n%s", err, added)
	}
	for n := range 20 {
		parcel := fmt.Sprint("parcel-", n)
		line := fmt.Sprintf("added %s to %s\n", parcel, keys[crc32.ChecksumIEEE([]byte(parcel))%8].Text)
		if strings.Count(added.String(), line) != 2 {
			f.t.Fatalf("want %q twice:\n%s", line, added)
		}
		kit.Until(f.t, "both steps of "+parcel+", in order", func() bool {
			_, later, _ := strings.Cut(tracked.String(), parcel+" step 0\n")
			return strings.Contains(later, parcel+" step 1\n")
		})
	}
}

func TestQueuesSumsUpPartitions(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c := p.Client()
	keys := []string{"mail", "mail"}
	for _, key := range c.Do("XPARTITIONS", "orders", "4").Elems {
		keys = append(keys, string(key.Text))
	}
	for _, key := range keys {
		c.Do("XGROUP", "CREATE", key, "g", "0", "MKSTREAM")
		c.Do("XADD", key, "1-*", "n", "1")
	}
	for flags, want := range map[string]string{
		"":                         "TROUBLE orders:* (4 partitions) g 4 0 0 0 0 - - - mail g 2 0 0 0 0 - - -",
		"--count 1":                "TROUBLE orders:* (4 partitions) g 4 0 0 0 0 - - -",
		"--count 1 --match m*":     "TROUBLE mail g 2 0 0 0 0 - - -",
		"--count 2 --partitions":   "TROUBLE mail g 2 0 0 0 0 - - - orders:0:{48576} g 1 0 0 0 0 - - -",
		"--json --match *s:[01]:*": `"partitions": 2 } ]`,
	} {
		_, out := kit.RunStreamd(t, append([]string{"queues", "--addr", p.Addr}, strings.Fields(flags)...)...)
		if !strings.HasSuffix(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("queues %s:\n%s", flags, out)
		}
	}
}
