package capacity

import (
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestMaxMemory fills a server to its maxmemory and empties it, again and again: what was deleted is free at once, and what takes memory until
// it is collected is little.
func TestMaxMemory(t *testing.T) {
	suite.Long(t, "it fills 96 MiB several times")
	const limit = 96 << 20
	p := kit.StartStreamd(t, kit.PlainBinary, "--appendonly", "no", "--maxmemory", "96mb")
	w, err := kit.DialWire(p)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	value := strings.Repeat("x", 16<<10)
	fill := func(mib int) (refused int) {
		for range mib {
			for range 64 {
				w.Queue("XADD", "s", "*", "f", value)
			}
			if err := w.Flush(); err != nil {
				t.Fatal(err)
			}
			for range 64 {
				switch v, err := w.Read(); {
				case err != nil:
					t.Fatal(err)
				case strings.HasPrefix(string(v.Text), "OOM "):
					refused++
				case v.Kind != '$':
					t.Fatalf("XADD: %s", v)
				}
			}
		}
		return refused
	}
	used := func() int64 {
		n, err := strconv.ParseInt(kit.InfoField(p.Client(), "memory", "used_memory"), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	for turn := range 6 {
		if refused := fill(80); refused > 0 {
			t.Errorf("turn %d: %d entries were refused at 80 of 96 MiB", turn, refused)
		}
		if n := used(); n < 80<<20 || n > limit {
			t.Errorf("turn %d: used_memory is %d with 80 MiB of entries", turn, n)
		}
		p.Client().Want(":1", "DEL", "s")
		if n := used(); n > 16<<20 {
			t.Errorf("turn %d: used_memory is %d when all is deleted", turn, n)
		}
	}
	if refused := fill(112); refused < 10*64 {
		t.Errorf("%d entries were refused of 112 MiB", refused)
	}
	if peak := p.Status("VmHWM") << 10; peak > limit+limit/8+96<<20 {
		t.Errorf("the process took %d MiB", peak>>20)
	}
}
