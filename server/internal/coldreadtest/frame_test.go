package coldreadtest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// replay applies a frame as a follower does.
func (r *rig) replay(frame []byte) {
	r.must(r.replica.Replay(frame))
	undo := func() { r.m.Aborted(); r.m.Rollback() }
	for j := r.reader.NewJob(); ; j.Load(r.t.Context()) {
		r.attempts++
		r.m.Savepoint()
		if err := r.reader.Try(j, r.m, func() { r.must(r.m.Replay(frame)) }); !errors.Is(err, coldread.ErrNotLoaded) {
			r.m.Release()
			r.must(err)
			return
		}
		undo()
		j.ProbeFrame(r.m, frame, func(work func()) { r.m.Savepoint(); work(); undo() })
	}
}

func TestFrameOfManyStreamsLoadsTogether(t *testing.T) {
	const streams, bundles = 40, 2
	r := newRig(t)
	var reads, deletions, rewrites []byte
	add := func(frame *[]byte, op *machine.Op) {
		op.Stamp(r.nowMS, r.nowMS, r.level)
		*frame = machine.AppendOp(*frame, op)
	}
	for i := range streams {
		key := fmt.Sprint("s", i)
		for n := range 3 * bundles {
			r.do("XADD %s 1-* k %d of %d", key, n, i)
			if n%3 == 2 {
				r.spill(key)
			}
		}
		r.do("XGROUP CREATE %s g 0 %s", key, []string{"", "KEYFIELD k KEYORDER yes"}[i%2])
		add(&reads, r.parse("XREADGROUP GROUP g c COUNT 5 STREAMS %s >", key))
		add(&deletions, r.parse("XDEL %s 1-1", key))
		add(&deletions, r.parse("XGROUP CREATE %s new 0", key))
		add(&deletions, r.parse("XREADGROUP GROUP new c COUNT 1 STREAMS %s >", key)) // refused alone
		add(&rewrites, &machine.Op{Logged: machine.Logged{Kind: machine.StreamRewrite, Key: []byte(key),
			IDs: []stream.ID{stream.MinID, stream.MaxID}}})
	}
	for _, frame := range [][]byte{reads, deletions, rewrites} {
		r.within(cost{8, 2 * streams * bundles, 1 << 20}, func() { r.replay(frame) })
	}
}
