package executor_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
)

// TestCPUTimeInTheSlowLog: a command during which the process stood still has computed for a small
// part of its duration.
func TestCPUTimeInTheSlowLog(t *testing.T) {
	for _, test := range []struct {
		tracking string
		lasts    time.Duration
		measured bool
	}{{"yes", time.Hour, true}, {"yes", time.Millisecond, false}, {"no", time.Hour, false}} {
		r := newRig(t, "slowlog-log-slower-than", "1", "off-cpu-tracking", test.tracking)
		r.passAtEachReading(test.lasts)
		r.talk("a: KEYS *\nb: SLOWLOG GET 1")
		v, err := resp.ParseReply(r.client("b").heard())
		if err != nil || len(v.Elems) != 1 || len(v.Elems[0].Elems) != 8 {
			t.Fatalf("the slow log has %s: %v", v, err)
		}
		number := func(i int) int64 {
			n, _ := strconv.ParseInt(v.Elems[0].Elems[i].String()[1:], 10, 64)
			return n
		}
		if took, cpu := number(2), number(7); (cpu > 0) != test.measured || cpu > took/2 {
			t.Errorf("%+v: %d µs of %d", test, cpu, took)
		}
	}
}
