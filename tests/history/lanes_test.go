package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
)

// TestLanesFindFaults: each rule of Lanes notices the fault that it is for.
func TestLanesFindFaults(t *testing.T) {
	for want, c := range map[string]struct {
		jobs, lanes   int
		every, heldMS int // ms between deliveries, and until the acknowledgement; -1: there is none
	}{
		"":                           {100, 3, 10, 5},
		"was delivered before job":   {2, 1, 10, 15},
		"were held at one time":      {lanesMaxPending + 1, 100, 10, 500},
		"deliveries within":          {lanesRate + 1, 100, 2, 1},
		"no client has acknowledged": {1, 1, 10, -1},
	} {
		l, all := NewLanes(time.Second, false), resp.Value{}
		for i := range c.jobs {
			at := time.UnixMilli(int64(1000 + i*c.every))
			d := &laneDelivery{given{at, at}, fmt.Sprint(i+1, "-0"), fmt.Sprint(i % c.lanes)}
			l.given = append(l.given, d)
			if c.heldMS >= 0 {
				l.tried[d.id] = at.Add(time.Duration(c.heldMS) * time.Millisecond)
			}
			fields := resp.Value{Elems: []resp.Value{{Text: []byte("lane")}, {Text: []byte(d.lane)}}}
			all.Elems = append(all.Elems, resp.Value{Elems: []resp.Value{{Text: []byte(d.id)}, fields}})
		}
		if err := l.judge(all); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
