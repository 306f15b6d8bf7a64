package restore

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

func TestLimitsOfAState(t *testing.T) {
	const thenMS = 1_500_000_000_000
	m := machine.New(1)
	for _, key := range []string{"aged", "own", "expired", "stays"} {
		var op machine.Op
		op.Kind, op.AtMS, op.Key, op.Args = machine.XAdd, thenMS, []byte(key), [][]byte{{'f'}, {'v'}}
		for seq := range uint64(3) {
			op.IDs = []stream.ID{{MS: thenMS, Seq: seq}}
			must(t, m.Replay(machine.AppendOp(nil, &op)))
		}
	}
	m.Edit(0, []byte("aged"), false, func(s *stream.Stream) { s.SetOptions(s.Options().With(policy.MaxAge, "1h")) })
	m.Edit(0, []byte("own"), false, func(s *stream.Stream) { s.SetTerms(s.LastID(), stream.Terms{DeadlineMS: thenMS + 1}) })
	m.Edit(0, []byte("expired"), false, func(*stream.Stream) { m.SetDeadline(m.Find(0, []byte("expired")), thenMS+1) })
	assess := func(o Options, want Tally) string {
		l := newLimits(o)
		l.assessState(m)
		if l.Tally != want {
			t.Errorf("got %+v, want %+v", l.Tally, want)
		}
		return fmt.Sprint(strings.Join(l.lines, "\n"), l.conclude(Report{}))
	}
	wantMatch(t, "MAXAGE 1h.*key expired.*own TTL.*nothing was restored", assess(Options{Strict: true}, Tally{4, 12, 1, 7}))
	wantMatch(t, `XCFGSET "aged" MAXAGE 1h\nPEXPIREAT "expired"`, assess(Options{KeepAll: true}, Tally{4, 12, 0, 0}))
	var snapshot bytes.Buffer
	must(t, Encode(t.Context(), m.Freeze(), &snapshot))
	m = machine.New(1)
	must(t, m.Restore(&snapshot))
	wantMatch(t, "^<nil>$", assess(Options{Strict: true}, Tally{4, 12, 0, 0}))
}

func TestLimitsKnowKeep(t *testing.T) {
	const thenMS = 1_600_000_000_000
	m, key := machine.New(1), []byte("jobs")
	apply := func(op machine.Logged) {
		op.Key, op.AtMS = key, thenMS
		m.Apply(&machine.Op{Logged: op}, nil)
	}
	for range 3 {
		apply(machine.Logged{Kind: machine.XAdd, Flags: machine.AddAutoID, Args: [][]byte{key, key}})
	}
	apply(machine.Logged{Kind: machine.XGroupCreate, Group: key, IDs: []stream.ID{{MS: thenMS, Seq: 1}}})
	m.Edit(0, key, false, func(s *stream.Stream) { s.SetOptions(s.Options().With(policy.Keep, "1d")) })
	m.StreamAt(0, key).Groups.Marks.Review = stream.ID{MS: thenMS} // KEEP had come this far
	for _, step := range []struct {
		keepAll bool
		want    string
	}{{false, "2 of 3 entries, by KEEP 1d"}, {true, `XCFGSET "jobs" KEEP 1d`}, {false, "^$"}} {
		l := newLimits(Options{KeepAll: step.keepAll})
		l.assessState(m)
		wantMatch(t, step.want, strings.Join(l.lines, "\n"))
	}
	var snapshot bytes.Buffer
	must(t, Encode(t.Context(), m.Freeze(), &snapshot))
	m = machine.New(1)
	must(t, m.Restore(&snapshot))
	apply(machine.Logged{Kind: machine.StreamDue, N: [4]int64{machine.DueLimit: 100}})
	if n := m.StreamAt(0, key).Stream.Len(); n != 3 {
		t.Errorf("%d of 3 entries are left after --keep-all", n)
	}
}
