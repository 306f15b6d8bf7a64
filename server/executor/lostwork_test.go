package executor_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
)

func TestJobsThatAreTrimmedUnread(t *testing.T) {
	const retry, capped = "G RETRY yes\n", "XADD s MAXLEN 1 * a 1\n"
	const readTwo = "XREADGROUP GROUP g w COUNT 2 STREAMS s >\n"
	five, others := strings.Repeat("XADD s * a 1\n", 5), ""
	for i := range 20 {
		others += fmt.Sprintf("XGROUP CREATE s a%d 0\n", i)
	}
	for name, c := range map[string]struct {
		script string
		want   int64
	}{
		"a dead worker":     {retry + strings.Repeat(capped, 9), 8},
		"partly read":       {retry + five + readTwo + capped, 3},
		"approximate":       {retry + five + readTwo + strings.Repeat("XADD s MAXLEN ~ 10 * a 1\n", 110), 98},
		"many at once":      {retry + strings.Repeat(five, 60) + readTwo + capped, 298},
		"MINID":             {retry + five + readTwo + "XADD s MINID 1700000000000-4 * a 1", 2},
		"DELREF":            {retry + five + readTwo + "XADD s DELREF MAXLEN 0 * a 1", 4},
		"a delayed XADD":    {retry + five + "XADD s MAXLEN 1 DELAY 1s * a 1\ntick 1000", 5},
		"option MAXLEN":     {retry + "XCFGSET s MAXLEN 2\n" + five, 3},
		"option MAXBYTES":   {retry + "XCFGSET s MAXBYTES 1\n" + five, 4},
		"option MAXAGE":     {retry + "XCFGSET s MAXAGE 1s\n" + five + readTwo + "tick 2000", 3},
		"a policy":          {"G\nXPOLICY SET p MATCH s RETRY yes\n" + five + capped, 5},
		"after a snapshot":  {retry + five + "DEBUG RELOAD\n" + capped, 5},
		"two groups":        {retry + "XGROUP CREATE s h 0 RETRY yes\n" + five + readTwo + capped, 5},
		"many groups":       {retry + others + five + readTwo + capped, 3},
		"a filter":          {"G RETRY yes FILTER .b\n" + five + "XADD s * b 1\n" + five + capped, 1},
		"read out of order": {"G RETRY yes KEYFIELD a KEYORDER yes\n" + five + "XADD s * a 2\nR\n" + capped, 4},

		"a worker keeps up": {retry + strings.Repeat(capped+"R\n", 5), 0},
		"not yet filtered":  {strings.Repeat(five, 1000) + "MULTI\nG RETRY yes FILTER .b\n" + capped + "EXEC", 0},
		"no group":          {five + capped, 0},
		"no RETRY":          {"G VISIBILITY 1m\n" + five + capped, 0},
		"RETRY no more":     {retry + "XGROUP CFGSET s g RETRY no\n" + five + capped, 0},
		"others lag":        {retry + others + five + "R\n" + capped, 0},
		"before the start":  {five + "XGROUP CREATE s g $ RETRY yes\n" + capped, 0},
		"ACKED":             {retry + five + "XADD s ACKED MAXLEN 1 * a 1", 0},
		"XDEL and XTRIM":    {retry + five + "XDEL s 1700000000000-1 => :1\nXTRIM s MAXLEN 0", 0},
		"TTL":               {retry + "XCFGSET s TTL 1s\n" + five + "tick 2000\n" + capped, 0},
		"expired, but held": {"G\nXGROUP CREATE s h 0 RETRY yes\nXCFGSET s TTL 1s\n" + five + "R\ntick 2000\n" + capped, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.play(c.script)
			if got := r.node.Stats.Losses.TrimmedUnread; got != c.want {
				t.Errorf("%d jobs are counted, want %d", got, c.want)
			}
		})
	}
}

func TestTrimmedJobsAreLoggedOnceAMinute(t *testing.T) {
	r := newRig(t)
	r.playLines("G RETRY yes\n" + strings.Repeat("XADD s MAXLEN 0 * a 1\ntick 1000\n", 10) + "tick 60000\ntick 60000")
	log := r.logged.take()
	if strings.Count(log, "trimmed unread") != 2 || !strings.Contains(log, "entries=9 first_key=s") {
		t.Error(log)
	}
}

func TestUndoneScriptTrimsNoJobs(t *testing.T) {
	ballast := make([]byte, 16<<20) // as in TestScriptThatOverfillsIsUndone
	runtime.GC()
	r, _, _ := newRoomyLeader(t)
	r.playLines("G RETRY yes\nXADD s * a 1\nRPUSH jobs 1")
	r.ex.Memory().HeedMajorities(map[*machine.Machine]int64{r.node.Machine: 10 << 20})
	got := r.client("a").repeat(1, "EVAL",
		"redis.call('RPOP', 'jobs') redis.call('XADD', 's', 'MAXLEN', 1, '*', 'a', string.rep('x', 20000))", "0")
	if l := r.node.Stats.Losses; !strings.HasPrefix(got, "-OOM the script was undone") || l.TrimmedUnread+l.Unlogged != 0 {
		t.Errorf("%s, and the node counts %+v", got, l)
	}
	runtime.KeepAlive(ballast)
}

// BenchmarkCappedQueue measures 100 XADDs with MAXLEN, and the read of a worker if there is one.
func BenchmarkCappedQueue(b *testing.B) {
	for _, options := range []string{"VISIBILITY 30s", "RETRY yes"} {
		for _, limit := range []string{"=", "~"} {
			for _, worker := range []bool{true, false} {
				b.Run(fmt.Sprint(options, limit, worker), func(b *testing.B) {
					l := newBacklog(b, 500)
					l.r.say("bench", "XGROUP CFGSET s g "+options)
					var in []byte
					for range 100 {
						in = request(in, "XADD", "s", "MAXLEN", limit, "500", "*", "f", "v")
					}
					if worker {
						in = request(in, "XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "s", ">")
					}
					for b.Loop() {
						l.turn(in)
					}
				})
			}
		}
	}
}
