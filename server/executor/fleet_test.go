package executor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
)

// fleet is a leader whose log is measured.
type fleet struct {
	*rig
	group *group
}

func newFleet(t *testing.T, level int, setup string) fleet {
	r, g := newLeaderAt(t, level, level)
	r.playLines("XGROUP CREATE s g $ MKSTREAM\n" + setup)
	return fleet{r, g}
}

func workerName(n int) string { return fmt.Sprintf("worker-%030d", n) }

func (f fleet) block(group string, n int) {
	f.say(workerName(n), "XREADGROUP GROUP "+group+" "+workerName(n)+" COUNT 1 BLOCK 0 STREAMS s >")
}

// loggedBy returns the bytes that work adds to the log.
func (f fleet) loggedBy(work func()) (size int) {
	f.round()
	before := len(f.group.frames)
	work()
	f.round()
	for _, frame := range f.group.frames[before:] {
		size += len(frame)
	}
	return size
}

// follower returns a node that has replayed the log. It must have the leader's state.
func (f fleet) follower(t *testing.T) *rig {
	t.Helper()
	f.round()
	other, _ := newReplica(t)
	other.now = f.now
	other.follow(f.group)
	if other.node.Machine.Digest() != f.node.Machine.Digest() {
		t.Fatal("the follower differs from its leader")
	}
	return other
}

func TestLogOfAJobIgnoresOtherWorkers(t *testing.T) {
	for name, c := range map[string]struct{ setup, add string }{
		"DELAY":     {"", "DELAY 5ms"},
		"MAXAGE":    {"XCFGSET s MAXAGE 5ms", ""},
		"GROUPIDLE": {"XCFGSET s GROUPIDLE 1d DELETEACKED yes", "DELAY 5ms"},
		"SINGLE":    {"XGROUP CFGSET s g SINGLE 10s", "DELAY 5ms"},
	} {
		logged := func(workers int) int {
			f := newFleet(t, 7, "XGROUP CFGSET s g RETRY yes\n"+c.setup)
			for n := range workers {
				f.block("g", n)
			}
			defer f.follower(t)
			return f.loggedBy(func() {
				for range 4 {
					f.playLines("XADD s " + c.add + " * job " + strings.Repeat("j", 100) + "\ntick 1100")
				}
			})
		}
		if few, many := logged(5), logged(500); many > few+few/5 {
			t.Errorf("%s: %d bytes with 5 workers, and %d with 500", name, few, many)
		}
	}
}

func TestBlockedWorkersOutlastTheirRules(t *testing.T) {
	for name, steps := range map[string]string{
		"hours":         strings.Repeat("tick 420000\n", 30),
		"one long step": "tick 36000000",
		"a shorter TTL": "tick 400000\nXGROUP CFGSET s g CONSUMERTTL 1s\ntick 1000",
		"an older copy": "COPY s {s}old\nXGROUP CFGSET {s}old g CONSUMERTTL 0\ntick 7200000\n" +
			"XADD s DELAY 1ms TTL 1ms * f v\ntick 10\nRENAME {s}old s\nXGROUP CFGSET s g CONSUMERTTL 1h\n" +
			"XADD s DELAY 1ms TTL 1ms * f v\ntick 10",
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t, machine.NewestLevel, "XGROUP CFGSET s g RETRY yes\nXGROUP CREATECONSUMER s g gone")
			for n := range 3 {
				f.block("g", n)
			}
			f.playLines("XADD s DELAY 1ms TTL 1ms * f v\ntick 10\n" + steps)
			got := f.answerTo("XINFO CONSUMERS s g")
			if strings.Count(got, "worker-") != 3 || strings.Contains(got, "gone") {
				t.Errorf("the consumers are %s", got)
			}
			f.follower(t)
		})
	}
}

func TestNewGroupIdleSparesALiveGroup(t *testing.T) {
	const poll = "tick 100\nXREADGROUP GROUP g c STREAMS s >\n"
	for name, read := range map[string]func(fleet){
		"polls": func(f fleet) { f.playLines(strings.Repeat(poll, 40)) },
		"blocks": func(f fleet) {
			f.say("b", "XREADGROUP GROUP g c BLOCK 12000 STREAMS s >")
			f.playLines(strings.Repeat("XADD s DELAY 1ms TTL 1ms * f v\ntick 1000\n", 12))
		},
	} {
		for _, rule := range []string{"XCFGSET s GROUPIDLE 3s", "XPOLICY SET p MATCH s GROUPIDLE 3s"} {
			t.Run(name, func(t *testing.T) {
				f := newFleet(t, machine.NewestLevel, `XGROUP CFGSET s g RETRY yes MAXPENDING 1
					XCFGSET s DELETEACKED yes
					XGROUP CREATE s other 0
					XADD s * f v
					XADD s * f v
					XREADGROUP GROUP g c STREAMS s >
					XREADGROUP GROUP other c NOACK STREAMS s >`)
				read(f)
				const other = "\nXREADGROUP GROUP other c STREAMS s >\n"
				f.playLines(rule + other + "tick 100\nXLEN s => :2\ntick 2000" + other + "tick 2000\ntick 100\nXLEN s => :0")
				f.follower(t)
			})
		}
	}
}

func TestLogOfAJobIgnoresOtherStreams(t *testing.T) {
	logged := func(streams int) (job, empty int) {
		f := newFleet(t, machine.NewestLevel, "")
		f.client("a").repeat(streams, "XGROUP", "CREATE", "{s}#", "g", "$", "MKSTREAM")
		read := "XREADGROUP GROUP g c BLOCK 0 STREAMS"
		for n := range streams {
			read += fmt.Sprint(" {s}", n)
		}
		read += strings.Repeat(" >", streams)
		f.say("worker", read)
		job = f.loggedBy(func() { f.playLines("tick 10\nXADD {s}3 1-1 f v\ntick 10") })
		empty = f.loggedBy(func() { f.say("worker", read) })
		f.playLines("XADD {s}1 2-2 f v")
		if got := f.client("worker").heard(); !strings.Contains(got, "1-1") || !strings.Contains(got, "2-2") {
			t.Errorf("the worker got %s", got)
		}
		f.follower(t)
		return job, empty
	}
	few, _ := logged(5)
	if many, empty := logged(500); many > few+few/5 || empty > 0 {
		t.Errorf("a job takes %d bytes among 5 streams, and %d among 500; an empty read %d", few, many, empty)
	}
}

func TestWhichEmptyReadsAreLogged(t *testing.T) {
	for _, c := range []struct {
		level  int
		setup  string
		logged int
	}{
		{8, "", 2},
		{8, "XGROUP CFGSET s g RETRY yes KEYFIELD k KEYORDER yes", 2},
		{8, "XGROUP CFGSET s g CONSUMERTTL 60s", 2},
		{8, "XGROUP CFGSET s g CONSUMERTTL 59s", 20},
		{8, "XGROUP CFGSET s g SINGLE 1h", 20},
		{8, "XCFGSET s GROUPIDLE 1d", 20},
		{7, "", 20},
	} {
		f, logged := newFleet(t, c.level, c.setup), 0
		for range 20 {
			f.tick(500)
			f.round()
			confirms := f.group.confirms
			if f.loggedBy(func() { f.answerTo("XREADGROUP GROUP g c STREAMS s >") }) > 0 {
				logged++
			} else if f.group.confirms == confirms {
				t.Errorf("%+v: a read may be stale", c)
			}
			f.playLines(fmt.Sprintf("XINFO CONSUMERS s g => …idle\", :0, …\nXINFO STREAM s FULL => …:%d, …", f.now.UnixMilli()))
		}
		if logged != c.logged {
			t.Errorf("%+v: %d of 20 reads are logged", c, logged)
		}
		f.follower(t)
	}
}

func TestUnloggedTimeOutlastsPacking(t *testing.T) {
	f := newFleet(t, machine.NewestLevel, "XGROUP CREATECONSUMER s g b\nXGROUP CREATECONSUMER s g c\nXGROUP CREATECONSUMER s g d")
	f.playLines("tick 3000\nXREADGROUP GROUP g c STREAMS s >\ntick 20000")
	f.client("a").repeat(9000, "XADD", "other#", "1-1", "f", "v")
	f.follower(t)
	f.playLines("XINFO CONSUMERS s g => …:23000, …:20000, …:23000, …")
}

func TestAckTriesOnlyTheReadersOfItsGroup(t *testing.T) {
	steps := func(groups int) int64 {
		f := newFleet(t, machine.NewestLevel, fleetGroups(groups)+"XADD s 1-1 k a\nXADD s 1-2 k a")
		for n := range groups {
			f.block(fmt.Sprint("g", n), n)
			f.block(fmt.Sprint("g", n), n)
		}
		before := f.node.Machine.Spent()
		f.playLines("XACK s g0 1-1 => :1")
		if got := f.client(workerName(0)).heard(); !strings.Contains(got, "1-2") {
			t.Errorf("the reader got %s", got)
		}
		return f.node.Machine.Spent() - before
	}
	if few, many := steps(5), steps(500); many > 2*few {
		t.Errorf("%d steps with 5 groups, and %d with 500", few, many)
	}
}

func TestWaitIsConfirmedWhenItEnds(t *testing.T) {
	f := newFleet(t, machine.NewestLevel, "XGROUP CREATECONSUMER s g c")
	f.round()
	for _, c := range []struct {
		talk  string
		waits bool
	}{
		{"b: XREADGROUP GROUP g c BLOCK 100 STREAMS s >", false},
		{"tick 100\nb< *-1", true},
		{"a: XLEN s\nb: BLPOP list 0", true},
		{"c: XREAD BLOCK 0 STREAMS s $\na: XLEN s", true},
	} {
		f.talk(c.talk)
		if waits := f.round() > 0; waits != c.waits {
			t.Errorf("%q: the round waits: %v", c.talk, waits)
		}
	}
}

func TestManyTimeoutsEndTogether(t *testing.T) {
	f := newFleet(t, machine.NewestLevel, "")
	for n := range 32 {
		f.block("g", n)
	}
	moments := map[int]bool{}
	for ms := range 700 {
		if ms < 100 {
			f.say(fmt.Sprint(ms), "BLPOP list 0.5")
		}
		for began := range min(ms, 100) {
			if f.client(fmt.Sprint(began)).s.W.Len() == 0 {
				continue
			}
			f.client(fmt.Sprint(began)).heard()
			moments[ms] = true
			if waited := ms - began; waited < 500 || waited >= 520 {
				t.Errorf("a timeout after %d ms", waited)
			}
		}
		f.tick(1)
	}
	if len(moments) < 5 || len(moments) > 6 {
		t.Errorf("the timeouts end at %v", moments)
	}
}
