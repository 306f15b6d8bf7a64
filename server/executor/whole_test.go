package executor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
)

// leaveBelow lets the data seem to be so many bytes smaller than a bound of a full container.
func (r *rig) leaveBelow(bytes int64, bound func(*memwatch.Watch) int64) {
	r.fillContainer(81)
	r.locked(func() {
		w := r.ex.Memory()
		w.CountBundles(0)
		w.CountBundles(bound(w) - w.Used() - bytes)
	})
}

func boundOf(role room.Role) func(*memwatch.Watch) int64 {
	return func(w *memwatch.Watch) int64 { return memwatch.ScriptDataBytes(w, role) }
}

func TestScriptsOfATransactionShareOneSample(t *testing.T) {
	const add = "return redis.call('SET', ARGV[1], string.rep('x', 4096))"
	maxmemory := func(r *rig) { r.say("b", fmt.Sprint("CONFIG SET maxmemory ", r.ex.Memory().Used()+10_000)) }
	for name, c := range map[string]struct {
		script  string
		confine func(*rig)
	}{
		"maxmemory": {add, maxmemory},
		"shebang":   {"#!lua\n" + add, maxmemory},
		"container": {add, func(r *rig) { r.leaveBelow(10_000, (*memwatch.Watch).Most) }},
		"growth":    {"redis.call('DEL', 'k') " + add, func(r *rig) { r.leaveBelow(10_000, boundOf(room.NoJob)) }},
	} {
		r := newRig(t)
		a := r.client("a")
		c.confine(r)
		for round, want := range []string{"+OK", "-OOM"} {
			a.repeat(1, "MULTI")
			for n := range 10 {
				a.send(resp.AppendRequest(nil, "EVAL", c.script, "0", fmt.Sprint(round, ":", n)))
			}
			a.repeat(1, "EVAL", "return redis.call('DEL', ARGV[1])", "0", fmt.Sprint("0:", round))
			if got := a.repeat(1, "EXEC"); strings.Count(got, want) != 10 || !strings.HasSuffix(got, ":1]") {
				t.Errorf("%s, round %d: %s", name, round, got)
			}
		}
	}
}

func TestFullProcessUndoesOnlyScriptsOfLargeTransactions(t *testing.T) {
	const echo = "redis.call('SET', KEYS[1], ARGV[1]:rep(ARGV[2])) return ARGV[1]"
	r := newRig(t)
	a := r.client("a")
	r.fillContainer(10)
	job := strings.Repeat("j", 20_000)
	undone := func(scripts int, copies string) int {
		r.memory = containerBytes
		a.repeat(1, "MULTI")
		for n := range scripts {
			a.repeat(1, "EVAL", echo, "1", fmt.Sprint(scripts, ":", n), job, copies)
		}
		r.memory = 1 << 20 // no tick follows, so the stage stays
		got := a.repeat(1, "EXEC")
		if !strings.Contains(got, job) {
			t.Fatalf("%d scripts: %.200s", scripts, got)
		}
		return strings.Count(got, "use smaller transactions")
	}
	for _, scripts := range []int{1, 10, 20} {
		if n := undone(scripts, "1"); n > 0 {
			t.Fatalf("%d of %d scripts were undone", n, scripts)
		}
	}
	if undone(40, "5") == 0 {
		t.Error("a full process has stored 4 MB")
	}
}

func TestJobThatCannotFinishCannotFail(t *testing.T) {
	r := newRig(t)
	finish := func(key string, bytes int) bool {
		return cellOf(t, r.client("a").sendAs("script", "LREM active 1 1; SET "+key+" "+strings.Repeat("r", bytes))) == "runs"
	}
	r.leaveBelow(1000, boundOf(room.FinishesJob))
	if !finish("first", 5000) {
		t.Error("a result is refused where a failure would fit")
	}
	if finish("second", 5000) || finish("failure", 10) {
		t.Error("a script adds data beyond the bound")
	}
	r.say("b", "DEL first")
	if finish("failure", 10) {
		t.Error("a failure passes right after its result was refused")
	}
	r.leaveBelow(1000, boundOf(room.FinishesJob))
	if !finish("second", 5000) {
		t.Error("the pause does not end")
	}
	r.leaveBelow(1000, boundOf(room.TakesJob))
	for _, want := range []string{"undone", "runs"} {
		if got := cellOf(t, r.client("a").sendAs("script", "RPOPLPUSH wait active; SET lock 1")); got != want {
			t.Errorf("a worker that takes a job: %s, want %s", got, want)
		}
		r.tick(30_000)
		r.leaveBelow(1000, boundOf(room.TakesJob))
	}
}

// The data is small, so only a measurement of the process shows that it is full, as among holes.
// A thousand arguments make the watchdog measure.
func TestFullProcessUndoesOnlyScriptsThatAdd(t *testing.T) {
	words := strings.Repeat(" w", 1000)
	for commands, want := range map[string]string{
		"RPUSH wait" + words:                       "undone",
		"RPOPLPUSH wait active; RPUSH log" + words: "runs",
		"LREM active 1 1; RPUSH completed" + words: "runs",
		"DEL wait" + words:                         "runs",
	} {
		r := newRig(t)
		r.say("b", "RPUSH wait 1 2\r\nRPUSH active 1")
		r.fillContainer(10)
		r.memory = 1 << 20 // no tick follows, so the stage stays
		if got := cellOf(t, r.client("a").sendAs("script", commands)); got != want {
			t.Errorf("%.30s: %s, want %s", commands, got, want)
		}
	}
}

func TestStatusTellsStoppedWorkersWhatToDelete(t *testing.T) {
	r := newRig(t)
	r.say("b", "HSET bull:q:1 returnvalue r")
	for percent, want := range map[int64]bool{85: false, 87: true} {
		r.fillContainer(percent)
		if got := r.client("a").repeat(1, "INFO", "checks"); strings.Contains(got, "queue.clean") != want {
			t.Errorf("at %d %%: %s", percent, got)
		}
	}
}

// execWithin runs commands so many times in one transaction, while `free` bytes fit into the
// process; 0: any number. # stands for the round.
func (r *rig) execWithin(free int64, times int, commands string) resp.Value {
	a := r.client("a")
	a.repeat(1, "MULTI")
	for n := range times {
		r.say("a", strings.NewReplacer("; ", "\r\n", "#", fmt.Sprint(n)).Replace(commands))
	}
	a.heard()
	if free > 0 {
		r.memory = containerBytes // no tick follows, so the stage stays
		r.locked(func() { r.ex.Memory().CountBundles(containerBytes/100*94 - r.ex.Memory().Used() - free) })
	}
	a.s.W.Piece = 48 << 10
	r.say("a", "EXEC")
	r.memory = 0
	var whole resp.Joined
	var w resp.Writer
	whole.Take(&a.s.W, 0)
	whole.WriteTo(&w)
	reply, err := resp.NewReader(strings.NewReader(string(w.Buf))).Read()
	if err != nil {
		r.t.Fatal(err)
	}
	return reply
}

func TestWritingTransactionIsWholeOrRefused(t *testing.T) {
	const times, free = 800, 1 << 20
	for _, c := range []struct {
		add, commands string
		times         int
		fits          bool
	}{
		{"HSET # f", "HGETALL #; DEL #", times, true},
		{"HSET # f", "HGET # f; HDEL # f", times, true},
		{"SET #", "GET #; DEL #", times, true},
		{"SET #", "DUMP #; DEL #", times, true},
		{"HSET # f", "DUMP #; HDEL # f", times, true},
		{"RPUSH #", "DUMP #; DEL #", times, true},
		{"SADD #", "DUMP #; DEL #", times, true},
		{"ZADD # 1", "DUMP #; DEL #", times, true},
		{"SET #", "DUMP #; SETRANGE # 0 new", times, false},
		{"SET #", "GETEX # EX 100", times, true},
		{"SET #", "MGET # none; SET # new GET", times, true},
		{"HSET h #", "HGET h #; HDEL h #", times, false},
		{"HSET h #", "SELECT 1; PERSIST h; SELECT 0; HGETEX h FIELDS 1 #", times, false},
		{"RPUSH l", "LRANGE l 0 0; LTRIM l 1 -1", times, false},
		{"RPUSH l", "LMOVE l l LEFT RIGHT", times, false},
		{"ZADD z 0", "ZUNION 2 z z; DEL z", 1, false},
		{"HSET # f", "HGETALL #; HINCRBY # n 1", times, false},
		{"RPUSH l", "DUMP l; DEL l", 1, false},
		{"RPUSH l", "SORT l ALPHA STORE sorted; DEL l", 1, false},
	} {
		t.Run(c.commands, func(t *testing.T) {
			filled := func() *rig {
				r := newRig(t, "appendonly", "no")
				r.client("a").repeat(times, append(strings.Fields(c.add), "#"+strings.Repeat("v", 3000))...)
				return r
			}
			r := filled()
			before := r.node.Machine.Digest()
			got := r.execWithin(free, c.times, c.commands).String()
			if !c.fits {
				if !strings.HasPrefix(got, "-EXECABORT Transaction discarded because of: OOM") || r.node.Machine.Digest() != before {
					t.Errorf("it has run: %.200s", got)
				}
				return
			}
			roomy := filled()
			if got != roomy.execWithin(0, c.times, c.commands).String() {
				t.Errorf("the reply differs from that of a roomy server: %.200s", got)
			}
			if got, want := r.node.Stats.KeyspaceMisses, roomy.node.Stats.KeyspaceMisses; got != want {
				t.Errorf("%d misses, want %d", got, want)
			}
		})
	}
}

func TestReadOnlyTransactionGivesWay(t *testing.T) {
	r, value := newRig(t), strings.Repeat("v", 3000)
	r.client("a").repeat(1, "SET", "k", value)
	replies := r.execWithin(1<<20, 5000, "GET k").Elems
	if len(replies) != 5000 || string(replies[0].Text) != value || !strings.HasPrefix(replies[4999].String(), "-OOM") {
		t.Errorf("%d replies: %.100v", len(replies), replies[max(len(replies)-1, 0):])
	}
}
