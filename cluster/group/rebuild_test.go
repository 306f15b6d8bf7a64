package group

import (
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster/store"
)

// wordsState is a state that keeps the words that it is given.
type wordsState struct{ words []string }

func (s *wordsState) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	s.words = []string{string(b)}
	return err
}

func (s *wordsState) Commit(ops []byte) error {
	s.words = append(s.words, string(ops))
	return nil
}

// TestStateBehindAnInstalledSnapshot: a snapshot may end with an entry of Raft's own, such as a
// change of members. Its state is then that of the entry before, and after the snapshot is
// installed the log begins behind both entries.
func TestStateBehindAnInstalledSnapshot(t *testing.T) {
	fs, fatal := crashfs.New(), func(err error) { t.Error(err) }
	logs, _, err := store.OpenNodeLog(aof.Options{Dir: "/data/log", FS: fs}, fatal)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = logs.Close() }()
	snapshots, err := store.OpenSnapshots(fs, "/data/group-1", fatal)
	if err != nil {
		t.Fatal(err)
	}
	log := logs.Group(1)
	log.Behind(snapshots, 0)
	at := store.Position{Index: 9, Chain: store.Chain{Proposer: 5, Last: 2}}
	sink, err := snapshots.Create(1, 10, 3, raft.Configuration{}, 2, nil)
	if err == nil {
		_, err = sink.Write(append(at.Encode(), "state"...))
	}
	if err := errors.Join(err, sink.Close()); err != nil {
		t.Fatal(err)
	}
	for i, word := range []string{"one", "two"} {
		e := store.Entry{
			Kind:     store.EntryFrames,
			Proposer: 5,
			Prev:     uint64(2 + i),
			Last:     uint64(3 + i),
			Ops:      append(make([]byte, store.EntryHeader), word...),
		}
		if err := log.StoreLog(&raft.Log{Index: uint64(11 + i), Term: 3, Type: raft.LogCommand, Data: e.Encode()}); err != nil {
			t.Fatal(err)
		}
	}
	g := &Group{logs: log, snapshots: snapshots}
	g.applied.index = 12
	var got wordsState
	if err := g.load(&got); err != nil || !slices.Equal(got.words, []string{"state", "one", "two"}) {
		t.Errorf("built %q, %v", got.words, err)
	}
}
