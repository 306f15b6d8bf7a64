package group

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// listHost notes what it is given to carry out.
type listHost struct{ done []string }

func (h *listHost) Commit(ops []byte) error {
	h.done = append(h.done, string(ops))
	return nil
}
func (*listHost) Lead(bool)                               {}
func (*listHost) Freeze(func()) (journal.Image, error)    { return nil, errLost }
func (*listHost) Restore(func(journal.State) error) error { return errLost }

// TestVoidEntries: an entry that was made on a state that never was is carried out by nobody.
func TestVoidEntries(t *testing.T) {
	h := &listHost{}
	g := &Group{host: h, proposals: newProposals(func() {}), proposer: 99, started: make(chan struct{})}
	close(g.started)
	g.failure = store.NewFailure(func(err error) { t.Error(err) })
	const one, two = 7, 8
	frames := func(proposer, prev, last uint64, ops string) store.Entry {
		return store.Entry{Kind: store.EntryFrames, Proposer: proposer, Prev: prev, Last: last, Ops: append(make([]byte, store.EntryHeader), ops...)}
	}
	var logs []*raft.Log
	for _, e := range []store.Entry{
		{Kind: store.EntryStart, Proposer: one, Last: 1},
		frames(one, 1, 2, "a"),
		frames(one, 3, 4, "the one before it was not taken"),
		frames(two, 2, 3, "of another, who never began"),
		frames(one, 2, 5, "b"),
		{Kind: store.EntryStart, Proposer: two, Last: 1},
		frames(one, 5, 6, "after the end of its term"),
		frames(two, 1, 2, "c"),
		frames(two, 1, 3, "on the state before c"),
	} {
		logs = append(logs, &raft.Log{Index: uint64(len(logs) + 1), Term: 1, Type: raft.LogCommand, Data: e.Encode()})
	}
	fsm{g}.ApplyBatch(logs)
	if want := []string{"a", "b", "c"}; !slices.Equal(h.done, want) {
		t.Errorf("carried out: %q, want %q", h.done, want)
	}
	if g.applied.index != uint64(len(logs)) {
		t.Errorf("applied up to %d of %d", g.applied.index, len(logs))
	}
}
