package group

import (
	"io"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// text is a state.
type text string

func (s *text) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	*s = text(b)
	return err
}

func (s *text) Commit(ops []byte) error {
	*s += text(ops)
	return nil
}

// passing is a log with one entry, which a snapshot takes the place of while it is read.
type passing struct {
	Logs
	compact func()
}

func (l passing) Entries(_, _ uint64, fn func(*raft.Log) error) error {
	e := store.Entry{Kind: store.EntryFrames, Last: 1, Ops: append(make([]byte, store.EntryHeader), "read once "...)}
	if err := fn(&raft.Log{Type: raft.LogCommand, Data: e.Encode()}); err != nil {
		return err
	}
	l.compact()
	return raft.ErrLogNotFound
}

// TestSnapshotWhileTheStateIsBuilt: one that is finished while the state is built from the last one, and the log behind that, has taken
// the place of what is still to be read.
func TestSnapshotWhileTheStateIsBuilt(t *testing.T) {
	kept := raft.NewInmemSnapshotStore()
	snapshot := func(index uint64, state string) {
		k, err := kept.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, nil)
		if err == nil {
			_, err = k.Write(append(store.Position{Index: index}.Encode(), state...))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	snapshot(2, "old ")
	g := &Group{snapshots: kept, logs: passing{compact: func() { snapshot(9, "new") }}}
	g.applied.index = 9
	var state text
	if err := g.load(&state); err != nil || state != "new" {
		t.Errorf("state %q, %v", state, err)
	}
}

// busy is a host in the middle of a round: what that has carried out is appended before anybody else has the lock.
type busy struct {
	journal.Host
	proposals *proposals
	state     text
	leads     bool
}

func (h *busy) Lead(on bool) {
	if h.leads && !on {
		add(h.proposals, "mine ")
	}
	h.leads = on
}

func (h *busy) Commit(ops []byte) error { return h.state.Commit(ops) }

func (h *busy) Restore(load func(journal.State) error) error {
	h.state = ""
	return load(&h.state)
}

// TestAnotherLeaderDuringARound: what another leader did is not done on top of what was carried out here in advance, though Raft has
// not said yet that this node leads no more. Nor does this node begin to lead then.
func TestAnotherLeaderDuringARound(t *testing.T) {
	l := newProposals(func() {})
	h := &busy{proposals: l, state: "mine ", leads: true}
	g := &Group{host: h, proposals: l, proposer: 1, snapshots: raft.NewInmemSnapshotStore(), logs: passing{}, started: make(chan struct{})}
	close(g.started)
	g.failure = store.NewFailure(func(err error) { t.Error(err) })
	g.raftLeads.Store(true)
	o := leadership{g: g, seq: l.start()}
	start := store.Entry{Kind: store.EntryStart, Proposer: 2, Last: 1}
	frames := store.Entry{Kind: store.EntryFrames, Proposer: 2, Prev: 1, Last: 2, Ops: append(make([]byte, store.EntryHeader), "theirs"...)}
	fsm{g}.ApplyBatch([]*raft.Log{{Index: 1, Data: start.Encode()}, {Index: 2, Data: frames.Encode()}})
	if h.state != "theirs" {
		t.Errorf("state %q", h.state)
	}
	if o.take(event{kind: started, seq: o.seq, term: 1}); h.leads || g.leading.Load() {
		t.Error("it leads after another has begun to")
	}
}
