package streams

import (
	"testing"

	"github.com/streamd/streamd/server/machine"
)

func TestTrimLimitDefault(t *testing.T) {
	for _, c := range []struct{ perNode, want int64 }{{100, 10000}, {0, 10000}, {1, 100}, {20000, 1000000}, {1 << 60, 1000000}} {
		m := machine.New(1)
		m.Apply(&machine.Op{Logged: machine.Logged{Kind: machine.SetParams, N: [4]int64{4096, c.perNode, 100, 100}}}, nil)
		if got := trimLimit(m, &machine.Op{Logged: machine.Logged{Flags: machine.TrimApprox}}); got != c.want {
			t.Errorf("nodes of %d: limit %d, want %d", c.perNode, got, c.want)
		}
	}
	if got := trimLimit(machine.New(1), &machine.Op{
		Logged: machine.Logged{Flags: machine.TrimApprox | machine.TrimLimit, N: [4]int64{0, 7}},
	}); got != 7 {
		t.Errorf("LIMIT 7: %d", got)
	}
}
