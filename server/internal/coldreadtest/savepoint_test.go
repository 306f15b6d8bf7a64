package coldreadtest

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/streamd/streamd/server/machine"
)

// withFleet returns a stream with room for n tokens. n consumers hold its entries, from 1-0 on.
func withFleet(t *testing.T, n, entries int, options string) *rig {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM %s", options)
	r.do("XCFGSET s IDMP-MAXSIZE %d", n)
	for i := range entries {
		r.do("XADD s 1-* f %s", payload)
		r.do("XREADGROUP GROUP g c%d STREAMS s >", i%n)
	}
	return r
}

// script applies ops to m under a savepoint, which it leaves open.
func (r *rig) script(m *machine.Machine, ops ...*machine.Op) {
	m.Savepoint()
	for _, op := range ops {
		op.Stamp(r.nowMS, r.nowMS, r.level)
		m.Apply(op, nil)
	}
}

// bytesOfScript returns what a command allocates under a savepoint. format takes a running number.
func (r *rig) bytesOfScript(format string) uint64 {
	const runs = 100
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range runs {
		op := r.parse(format, i^1)
		r.script(r.m, op)
		r.m.Release()
		r.replica.Apply(op, nil)
	}
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) / runs
}

func TestSavepointsCopyLittle(t *testing.T) {
	for _, n := range []int{100, 5000} {
		r := withFleet(t, n, max(n, 300), "")
		check := func(format string, limit uint64) {
			got := r.bytesOfScript(format)
			t.Logf("size %d: %s allocates %d bytes", n, format, got)
			if got > limit {
				t.Errorf("that is above %d", limit)
			}
		}
		check("XACK s g 1-%d", 2<<10)
		check("XDEL s 1-1%02d", 12<<10)
		r.do("XGROUP CFGSET s g RETRY yes")
		check("XACK s g 1-2%02d", 16<<10)
		for i := range n {
			r.do("XADD s IDMP p old%d * f v", i)
		}
		check("XADD s IDMP p new%d * f v", 16<<10)
	}
}

func TestRollbackInAFleet(t *testing.T) {
	const entries = 600
	commands := []string{
		"XACK s g 1-%d", "XACK s g 1-%d", "XACK s g 1-%d", "XDEL s 1-%d", "XACKDEL s g IDS 1 1-%d",
		"XCLAIM s g c%d 0 1-%[1]d", "XGROUP DELCONSUMER s g c%d", "XREADGROUP GROUP g c%d STREAMS s >",
		"XNACK s g FAIL IDS 1 1-%d", "XADD s * f %d", "XADD s IDMP p %d * f v",
	}
	for _, options := range []string{"", "RETRY yes"} {
		r, random := withFleet(t, 200, entries, options), rand.New(rand.NewPCG(1, 1))
		for round := range 300 {
			kinds := len(commands)
			if round < 150 {
				kinds-- // with tokens, each XACK saves an image
			}
			var ops []*machine.Op
			for range 1 + random.IntN(5) {
				ops = append(ops, r.parse(commands[random.IntN(kinds)], random.IntN(entries)))
			}
			r.nowMS++
			if random.IntN(2) == 0 {
				last := []string{"XTRIM s MAXLEN 9", "RENAME s t", "COPY s t", "DEL s", "SET t v"}[random.IntN(5)]
				r.script(r.m, append(ops, r.parse("%s", last), r.parse("XDEL t 1-%d", round))...)
				r.m.Rollback()
			} else {
				r.script(r.m, ops...)
				r.m.Release()
				for _, op := range ops {
					r.replica.Apply(op, nil)
				}
			}
			r.must(r.stream().Stream.Check())
			r.must(r.stream().Groups.Check())
			if round%5 == 0 && r.m.Digest() != r.replica.Digest() { // a digest takes an image
				t.Fatalf("%q, round %d: the state differs", options, round)
			}
		}
	}
}

// The rig fails if a read without a savepoint misses a block.
func TestFlowBeyondItsBundlesNeedsNoSavepoint(t *testing.T) {
	for _, options := range []string{"KEYORDER yes RETRY yes", "KEYTURNS yes"} {
		r, random := newRig(t), rand.New(rand.NewPCG(1, 1))
		r.do("XGROUP CREATE s g 0 MKSTREAM KEYFIELD k %s", options)
		read, spared := r.parse("XREADGROUP GROUP g c STREAMS s >"), 0
		var held []string
		for i := range 1000 {
			r.do("XADD s 1-* k %d", random.IntN(4))
			if i%40 == 0 {
				r.spill("s")
			} else if random.IntN(4) == 0 {
				r.do("XDEL s 1-%d", max(i-random.IntN(4), 1))
			}
			r.emptyCache()
			if r.m.NeedsOf(read, r.nowMS) == machine.NeedsNothing {
				spared++
			}
			held = append(held, r.read(1+random.IntN(3))...)
			done := random.IntN(len(held) + 1)
			r.ack(held[:done])
			held = held[done:]
		}
		if spared < 500 {
			t.Errorf("%s: only %d of 1000 reads need no savepoint", options, spared)
		}
	}
}

func TestClaimAfterATrim(t *testing.T) {
	r := withFleet(t, 3, 600, "")
	r.do("XTRIM s MAXLEN 2")
	claim := func() string { return r.do("XREADGROUP GROUP g d COUNT 1 CLAIM 5 STREAMS s >") }
	r.nowMS += 5
	for i := range 2 {
		r.contains(claim(), fmt.Sprint("1-", 598+i))
	}
	if reply := claim(); reply != "" {
		t.Errorf("claimed %.50q", reply)
	}
	r.do("XNACK s g FAIL IDS 1 1-599")
	r.contains(claim(), "1-599")
}

// A walk allocates a list of the ids that it has visited.
func TestIdleClaimWalksNoTrimmedEntries(t *testing.T) {
	for _, n := range []int{100, 10_000} {
		r := withFleet(t, 3, n, "")
		r.do("XTRIM s MAXLEN 0")
		r.do("XADD s * f v")
		r.nowMS += 1000
		if got := r.bytesOfScript("XREADGROUP GROUP g d CLAIM 1%02d STREAMS s >"); got > 8<<10 {
			t.Errorf("%d pending entries: a read allocates %d bytes", n, got)
		}
	}
}
