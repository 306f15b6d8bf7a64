package combinations

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/suite"
)

// overtaken ends a run without a finding. While the timed work of one stream waits for the disk,
// that of others goes on, so their dead letters and results may arrive in another order.
const overtaken = "timed work ran in another order"

// twins are two servers that get the same steps. One keeps its entries in tiny bundles.
type twins struct{ memory, disk *run }

func newTwins(s setup) twins {
	s.bundles = false
	memory := newRun(s)
	s.bundles = true
	return twins{memory, newRun(s)}
}

// do carries out a step on both servers, and compares the replies to stream commands, and the
// views.
func (x twins) do(s step) resp.Value {
	x.memory.node.timed, x.disk.node.timed = nil, nil
	reply, onDisk := x.memory.do(s), x.disk.do(s)
	if !slices.ContainsFunc(s.commands, mayDiffer) {
		x.same("a reply differs on disk", wordsOf(reply), wordsOf(onDisk))
	}
	x.same("a stream differs on disk", x.memory.view.words(), x.disk.view.words())
	return reply
}

// reordered reports whether the timed work of two streams began in another order on disk.
func (x twins) reordered() bool {
	var order []int
	for _, at := range x.memory.node.timed {
		if i := slices.Index(x.disk.node.timed, at); i >= 0 {
			order = append(order, i)
		}
	}
	return !slices.IsSorted(order)
}

// mayDiffer reports whether a reply may be random, or be about memory.
func mayDiffer(args []string) bool {
	spec := specOf(args)
	return spec == nil || spec.Group != "stream" || spec.Name == "xqueues"
}

func (x twins) same(kind string, memory, disk []string) {
	// Timed work marks blocked consumers as seen, and a stream on disk has more timed work.
	free := func(at int) bool { return at > 0 && memory[at-1] == "seen-time" && len(x.memory.blocked) > 0 }
	at := 0
	for at < min(len(memory), len(disk)) && (memory[at] == disk[at] || free(at)) {
		at++
	}
	from := max(at-6, 0)
	if at < max(len(memory), len(disk)) {
		if x.reordered() {
			kind = overtaken
		}
		fail(kind, "in memory: %q\non disk: %q", memory[from:min(at+3, len(memory))], disk[from:min(at+3, len(disk))])
	}
}

// local names the parts of replies that say how entries are stored, or come from a node's samples.
var local = []string{"bytes-memory", "bytes-disk", "bytes-disk-delayed", "trace-bytes", "without-field", "warning"}

// wordsOf returns the words of a reply, without its local parts.
func wordsOf(v resp.Value) []string {
	words := []string{receiptText.ReplaceAllString(text(v), "receipt")} // it counts ops, also those of bundles
	for i := 0; i < len(v.Elems); i++ {
		if slices.Contains(local, text(v.Elems[i])) {
			i++
		} else {
			words = append(words, wordsOf(v.Elems[i])...)
		}
	}
	return words
}

func (v view) words() (words []string) {
	for _, at := range sortedDBKeys(v) {
		words = append(append(words, at.String()), wordsOf(resp.Value(v[at].config))...)
		for _, g := range v[at].groups {
			words = append(words, wordsOf(resp.Value(g.config))...)
		}
		for _, m := range v[at].messages {
			words = append(words, fmt.Sprint(m, m.deadlineMS, m.expired, m.owed))
		}
	}
	return words
}

func playBothWays(s setup, steps []step) *finding {
	defer closeDisks()
	return catch(func() {
		x := newTwins(s)
		for _, next := range steps {
			x.do(next)
		}
	})
}

// exploreBothWays draws the run of a seed. It returns a short transcript if there is a finding.
func exploreBothWays(seed uint64) string {
	defer closeDisks()
	g := newGenerator(seed)
	g.setup.shards, g.setup.level = max(g.setup.shards, 1), machine.NewestLevel
	var steps []step
	found := catch(func() {
		x := newTwins(g.setup)
		for g.run = x.memory; len(steps) < maxSteps && g.run.view.size() < maxMessages; {
			s := g.step()
			if strings.Contains(s.String(), "MAXBYTES") { // it must be set first, see TestBothWaysWithMaxBytes
				continue
			}
			steps = append(steps, s)
			if reply := x.do(s); s.kind == plain && s.commands[0][0] == "DUMP" && reply.Err() == nil {
				g.payload = text(reply)
			}
		}
	})
	if found == nil || found.kind == overtaken {
		return ""
	}
	for size := len(steps) / 2; size > 0; size /= 2 {
		for from := len(steps) - size; from >= 0; from -= size {
			if f := playBothWays(g.setup, without(steps, from, size)); f != nil && f.kind == found.kind {
				found, steps = f, without(steps, from, size)
			}
		}
	}
	lines := []string{g.setup.String()}
	for _, s := range steps {
		lines = append(lines, s.String())
	}
	return strings.Join(append(lines, found.kind, found.detail), "\n")
}

// TestBothWays checks that stream-memory changes no reply.
func TestBothWays(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	count := *runs
	if count == 0 && *duration == 0 {
		count = suite.Scale[uint64](2, 8, 500)
	}
	wantDelayedOps(t, count)
	for seed, end := *firstSeed, time.Now().Add(*duration/4); seed < *firstSeed+count || time.Now().Before(end); seed++ {
		t.Run(itoa(int64(seed)), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				if transcript := exploreBothWays(seed); transcript != "" {
					t.Errorf("\n%s", transcript)
				}
			})
		})
	}
}

// TestBothWaysWithMaxBytes: the limit cuts at the same entries, also after the head was trimmed.
func TestBothWaysWithMaxBytes(t *testing.T) {
	for _, overflow := range []string{"TRIM", "REJECT"} {
		inBubble(t, func(t *testing.T) {
			defer closeDisks()
			r, x := rand.New(rand.NewPCG(1, 0)), newTwins(setup{shards: 1, level: machine.NewestLevel})
			x.memory.unwatched, x.disk.unwatched = true, true
			found := catch(func() {
				x.do(send("XPOLICY", "SET", "p", "MATCH", "q", "MAXBYTES", "5000", "OVERFLOW", overflow))
				for i := range int64(600) {
					x.do(send("XADD", "q", itoa(1+i/3)+"-*", "field"+itoa(r.Int64N(3)), strings.Repeat("x", r.IntN(100))))
					x.do(send("XLEN", "q"))
					if r.IntN(100) == 0 {
						x.do(send("XTRIM", "q", "MAXLEN", "50"))
					}
				}
			})
			if found != nil || x.disk.node.disk.reads() == 0 {
				t.Errorf("%s: %v after %d reads", overflow, found, x.disk.node.disk.reads())
			}
		})
	}
}

// TestBothWaysWithDelays has many more delayed entries than the generator draws.
func TestBothWaysWithDelays(t *testing.T) {
	suite.Long(t, "TestBothWays has a few delayed entries too")
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	clear(delayedOps)
	for seed := range max(*runs, suite.Scale[uint64](1, 2, 100)) {
		inBubble(t, func(t *testing.T) {
			defer closeDisks()
			r := rand.New(rand.NewPCG(seed, 0))
			var lines []string
			found := catch(func() {
				x := newTwins(setup{shards: 1, level: machine.NewestLevel})
				lines = []string{"> XGROUP CREATE q g 0 MKSTREAM VISIBILITY 200ms", "> XCFGSET q TRACE 1m"}
				for n := range 150 {
					if n == len(lines) {
						lines = append(lines, delayStep(r, n, x.memory.view[dbKey{0, "q"}]))
					}
					x.do(parseStep(lines[n]))
				}
			})
			if found != nil {
				t.Errorf("seed %d:\n%s\n%s\n%s", seed, strings.Join(lines, "\n"), found.kind, found.detail)
			}
		})
	}
	if len(delayedOps) < 2 {
		t.Errorf("ops on delayed entries: %v", delayedOps)
	}
}

// delayStep draws step n for the stream q, whose view may be nil.
func delayStep(r *rand.Rand, n int, q *queue) string {
	id := "1-1"
	if q != nil && len(q.messages) > 0 {
		id = q.messages[r.IntN(len(q.messages))].id.String()
	}
	delay := itoa(1+r.Int64N(3000)) + "ms"
	add := func(options string) string { return fmt.Sprintf("XADD q %s * msg m%d", options, n) }
	commands := []string{
		add("DELAY " + delay), add("DELAY " + delay), add("DELAY " + delay), add("DELAY " + delay + " TTL 300ms"),
		add("DELAY " + delay + " UNIQUE n" + delay[:1] + " REPLACE"), add("DELAY " + delay + " MAXLEN 9"), add("NOMKSTREAM"),
		"XDEL q " + id, "XDELAY q " + id + " " + delay, "XTRACE q " + id, "XDELAYED q", "COPY q {q}copy REPLACE",
		"XREADGROUP GROUP g c COUNT 3 STREAMS q >", "XACK q g " + id, "XSCHEDULE SET q s EVERY 1s * run yes",
	}
	command := commands[r.IntN(len(commands))]
	steps := []string{
		"> " + command, "> " + command, "> " + command, "> " + command, "> " + command, "> " + command,
		"@multi " + command + " ; XDELAYED q", "@script 1 " + command, "@wait 150",
		[]string{"@stall 300", "@snapshot", "@restart 100"}[r.IntN(3)],
	}
	return steps[r.IntN(len(steps))]
}

// TestBothWaysAgain plays runs that once differed. Empty lines divide them.
func TestBothWaysAgain(t *testing.T) {
	content, err := os.ReadFile("testdata/bothways")
	if err != nil {
		t.Fatal(err)
	}
	for i, transcript := range strings.Split(string(content), "\n\n") {
		s, steps, err := parseTranscript(transcript)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(itoa(int64(i)), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				if found := playBothWays(s, steps); found != nil {
					t.Errorf("\n%s\n%s\n%s", transcript, found.kind, found.detail)
				}
			})
		})
	}
}

// replyAfter plays lines of a transcript without reads in between, and returns the last reply.
func replyAfter(t *testing.T, s setup, lines ...string) (reply resp.Value) {
	inBubble(t, func(t *testing.T) {
		defer closeDisks()
		if found := catch(func() {
			r := newRun(s)
			r.unwatched = true
			for _, line := range lines {
				reply = r.do(parseStep(line))
			}
			r.node.checkReplicas()
		}); found != nil {
			t.Errorf("%v: %v", s, found)
		}
	})
	return reply
}

// TestExpiredKeyLeavesItsLetters: whatever finds the key first, its timed work comes before.
func TestExpiredKeyLeavesItsLetters(t *testing.T) {
	for _, bundles := range []bool{false, true} {
		for _, finder := range []struct{ before, first string }{
			{"> PING", "@wait 1"},
			{"> PING", "> DBSIZE"},
			{"> PING", "> EXISTS q"},
			{"> PING", "> XADD q NOMKSTREAM * msg m2"},
			{"> PING", "@script 0 EXISTS q"},
			{"> PING", "@script 0 XRANGE q - +"},
			{"> WATCH q", "@multi PING"},
			{"@select 1", "@multi SET q 1 PX 1 ; MOVE q 0"},
			{"@select 1", "@multi SET q 1 PX 1 ; COPY q q DB 0"},
			{"@select 1", "@multi SELECT 0 ; XRANGE q - +"},
		} {
			got := replyAfter(t, setup{shards: 1, level: machine.NewestLevel, bundles: bundles},
				"> XGROUP CREATE q g $ MKSTREAM EXPIRED DLQ", "> XADD q TTL 1s * msg m1", "> PEXPIRE q 2000",
				"@wait 1", finder.before, "@stall 3000", finder.first, "@wait 200",
				"@select 0", "@multi XLEN {q}:dead ; DBSIZE")
			if got.String() != "*2[:1, :1]" {
				t.Errorf("bundles %t, %s: letters and keys are %v", bundles, finder.first, got)
			}
		}
	}
}

// TestLeftoverFlowWaitsForLevel5: below level 5 the flow stays as in 0.4.0, and the server rests.
func TestLeftoverFlowWaitsForLevel5(t *testing.T) {
	for level, want := range map[int]string{4: "1", 5: ""} {
		got := replyAfter(t, setup{shards: 1, level: level, bundles: true},
			"> XADD q 1 msg m1", "> XGROUP CREATE q g 0 KEYORDER yes", "@wait 1",
			"> XGROUP CFGSET q g KEYORDER default", "@snapshot", "@restart 1", "@wait 200",
			"> XGROUP SETID q g 3", "> XINFO GROUPS q")
		if read := after(wordsOf(got), "entries-read"); read != want {
			t.Errorf("level %d: entries-read is %q, want %q", level, read, want)
		}
	}
}

// TestDelayedMoveAtLevel7: the programs of lower levels cannot read bundles of delayed entries.
func TestDelayedMoveAtLevel7(t *testing.T) {
	lines := []string{"> XADD q DELAY 5s * msg m1", "> XADD q * msg m2", "@wait 200", "@snapshot"}
	for moved, last := range []string{"> PING", "@upgrade"} {
		clear(delayedOps)
		got := replyAfter(t, setup{shards: 1, level: machine.DelayedBundleLevel - 1, bundles: true},
			append(lines, last, "@wait 5000", "> XLEN q")...)
		if got.String() != ":2" || delayedOps[machine.StreamBundle] != moved {
			t.Errorf("after %s: length %v, ops %v", last, got, delayedOps)
		}
	}
}
