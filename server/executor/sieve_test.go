package executor_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/server/internal/budget"
)

// stepsOf returns the steps of work that do takes.
func (r *rig) stepsOf(do func()) int {
	before := r.node.Machine.Spent()
	do()
	return int(r.node.Machine.Spent() - before)
}

// TestStepsOfAnAdd: the work of an XADD is counted, and filters with other tags add little to it.
func TestStepsOfAnAdd(t *testing.T) {
	large := `data '{"t":"t7","pad":"` + strings.Repeat("x", 50_000) + `"}'`
	const once = 50_000 / field.StepBytes
	const create, read = "XGROUP CREATE s g# $ MKSTREAM ", "XREAD BLOCK 0 FILTER "
	for _, c := range []struct {
		n            int
		each, fields string
		least, most  int
	}{
		{1000, create + `FILTER '.t == "t#"'`, "t t7", 30, 60},
		{1000, create + `FILTER '.k == 1 and .t in ["t#", "u#"]'`, "k 1 t t7", 30, 60},
		{1000, create + "FILTER .t==#\r\nXREADGROUP GROUP g# c BLOCK 0 STREAMS s >", "t 7", 80, 130},
		{1000, create + "FILTER .t<#", "t 998", 250, 500},
		{2000, read + ".k==# STREAMS s $", "k 7", 1, 4},
		{2000, read + ".k<# STREAMS s $", "k 2000", 500, 1000},
		{100, create + `KEYFIELD data.t KEYORDER yes FILTER '.data.t == "t#"'`, large, once, once * 3 / 2},
		{10, create + `FILTER '.data.t > "t#"'` + "\r\nXTOTAL SET s n# WINDOW 1m BY data.t TO out", large, once, once * 3 / 2},
		{100, create + "FILTER .data.t#", large, once, once * 4},
		{100, read + ".data.t==# STREAMS s $", large, once, once * 3 / 2},
	} {
		r := newRig(t)
		for i := range c.n {
			name := fmt.Sprint(i)
			r.say(name, strings.ReplaceAll(c.each, "#", name))
			if got := r.client(name).heard(); strings.Contains(got, "-ERR") {
				t.Fatal(got)
			}
		}
		add := func() { r.say("writer", "XADD s * "+c.fields) }
		add()
		if steps := r.stepsOf(add); steps < c.least || steps > c.most {
			t.Errorf("%d times %s: %d steps, want %d to %d", c.n, c.each, steps, c.least, c.most)
		}
		r.checkReplay()
	}
}

// tickUntilHeard ticks until a client gets a reply. No tick may take much more than a turn.
func (r *rig) tickUntilHeard(name string) (reply string, ticks int) {
	r.t.Helper()
	for reply = r.client(name).heard(); reply == ""; reply = r.client(name).heard() {
		ticks++
		if ticks > 1000 {
			r.t.Fatalf("%s hears nothing", name)
		}
		if steps := r.stepsOf(func() { r.tick(0) }); steps > 3*budget.TurnSteps {
			r.t.Fatalf("a tick takes %d steps", steps)
		}
	}
	return reply, ticks
}

func TestArithmeticIsDivided(t *testing.T) {
	r := newRig(t)
	r.say("writer", strings.Repeat("XADD s * a 7\r\n", 300))
	r.say("a", "XRANGE s - + FILTER '"+strings.Repeat(".a/9**600>1 or ", 10)+".z'")
	if reply, ticks := r.tickUntilHeard("a"); !strings.HasPrefix(reply, "*0") || ticks < 10 {
		t.Errorf("%s after %d ticks", reply, ticks)
	}
}

// TestBurstForBlockedFilters: the work for many entries is spread over ticks, and the next command
// of the writer does not overtake it.
func TestBurstForBlockedFilters(t *testing.T) {
	const n = 400
	r, burst := newRig(t), "MULTI\r\n"
	for i := 1; i <= n; i++ {
		r.say(fmt.Sprint(i), fmt.Sprintf("XREAD BLOCK 0 FILTER .k+0==%d STREAMS s $", i))
		burst += fmt.Sprintf("XADD s %d-0 k %[1]d\r\n", i)
	}
	if steps := r.stepsOf(func() { r.say("writer", burst+"EXEC\r\nDEL s") }); steps > 2*budget.TurnSteps {
		t.Errorf("EXEC takes %d steps", steps)
	}
	r.client("writer").heard()
	r.talk("other: XLEN s\nother< :400")
	if _, wait := r.nextTick(); wait != 0 {
		t.Errorf("the loop sleeps for %v", wait)
	}
	r.tickUntilHeard("writer")
	for i := 1; i <= n; i++ {
		r.talk(fmt.Sprintf(`%d< *1[*2["s", *1[*2["%[1]d-0", *2["k", "%[1]d"]]]]]`, i))
	}
}

// TestBlockedFiltersAgreeWithPolling: a blocked read is answered as soon as the same read without
// BLOCK has an answer, and with that answer.
func TestBlockedFiltersAgreeWithPolling(t *testing.T) {
	r, random := newRig(t), rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	var reads [12]string
	for id := 10; id < 3000; id += 2 {
		if i := random.IntN(len(reads)); reads[i] == "" {
			filter := fmt.Sprintf(pick(".k==%d", ".k+1==%d", ".k==%d||.k==3"), 1+random.IntN(19))
			reads[i] = fmt.Sprintf("FILTER %s STREAMS %s %d %d", filter, pick("s t", "t s", "s s", "s none"), id-9+random.IntN(30), id)
			r.say(fmt.Sprint(i), "XREAD BLOCK 0 "+reads[i])
		} else {
			add := func(id int) string {
				return fmt.Sprintf("XADD %s MAXLEN 50 %d k %d\r\n", pick("s", "t"), id, random.IntN(20))
			}
			r.say("writer", pick(add(id), add(id), add(id), "MULTI\r\n"+add(id)+add(id+1)+"EXEC", "DEL s"))
		}
		for i, read := range reads {
			if read == "" {
				continue
			}
			r.say("poller", "XREAD "+read)
			got, want := r.client(fmt.Sprint(i)).heard(), strings.TrimPrefix(r.client("poller").heard(), "*-1")
			if got != want {
				t.Fatalf("at %d, %s: got %q, want %q", id, read, got, want)
			}
			if got != "" {
				reads[i] = ""
			}
		}
	}
}

func TestBlockedReadersOfRoutedGroups(t *testing.T) {
	r := newRig(t)
	for i := range 40 {
		r.say("a", fmt.Sprintf("XGROUP CREATE s g%d $ MKSTREAM VISIBILITY 1s FILTER .t==%[1]d", i))
		r.say(fmt.Sprint(i), fmt.Sprintf("XREADGROUP GROUP g%d c BLOCK 0 STREAMS s >", i))
	}
	r.talk(`
		a: XADD s 1-0 t 99
		a: XADD s 2-0 t 7.0
		7< *1[*2["s", *1[*2["2-0", *2["t", "7.0"]]]]]
		7: XREADGROUP GROUP g7 c BLOCK 0 STREAMS s >
		a: XADD s 3-0 t 99
		7<
		tick 60000
		tick 60000
		7< *1[*2["s", *1[*2["2-0", *2["t", "7.0"]]]]]
		a: XGROUP DESTROY s g8
		8< -NOGROUP No such key 's' or consumer group 'g8' in XREADGROUP with GROUP option
		9<`)
}

// TestScriptCopiesFewGroups: the savepoint of a script shares all groups, and its XADD copies only
// those that the entry concerns.
func TestScriptCopiesFewGroups(t *testing.T) {
	r := newAllocRig(t)
	for i := range 1000 {
		r.say("a", fmt.Sprintf("XGROUP CREATE s g%d $ MKSTREAM FILTER .t==%[1]d", i))
	}
	add := func() { r.say("a", `EVAL "return redis.call('XADD', KEYS[1], '*', 't', 7)" 1 s`) }
	if allocations := testing.AllocsPerRun(5, add); allocations > 300 {
		t.Errorf("%v allocations", allocations)
	}
	r.checkReplay()
}
