package store

import (
	"bytes"
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof/crashfs"
)

func TestLeanLog(t *testing.T) {
	small := bytes.Repeat([]byte("s"), maxLeanBytes)
	large := bytes.Repeat([]byte("l"), maxLeanBytes+1)
	entries := []*raft.Log{
		{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: large},
		{Index: 2, Term: 1, Data: small, Extensions: []byte("e")},
		{Index: 3, Term: 2, Data: large},
	}
	want := []*raft.Log{entries[0], entries[1], {Index: 3, Term: 2}}
	fs := crashfs.New()
	s := mustOpenLog(t, fs)
	if err := s.Group(1).StoreLogs(entries); err != nil {
		t.Fatal(err)
	}
	inEveryLife(t, fs, s, func(t *testing.T, s *NodeLog) {
		lean := s.Group(1).Lean()
		got := make([]raft.Log, len(want))
		for i := range want {
			if err := lean.GetLog(want[i].Index, &got[i]); err != nil {
				t.Fatal(err)
			}
		}
		for i := range want { // a later read must not have changed an entry
			if !sameEntry(&got[i], want[i]) {
				t.Errorf("got %+v, want %+v", got[i], want[i])
			}
		}
		if err := lean.GetLog(4, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("behind the end: %v", err)
		}
		if _, ok := lean.(raft.MonotonicLogStore); !ok {
			t.Error("Raft would leave gaps in the log")
		}
		wantLog(t, s.Group(1), entries...)
	})
}

func TestLargeEntriesAreReadOnlyForTheirData(t *testing.T) {
	entries := testEntries(1, 5, 3)
	for _, l := range []*raft.Log{entries[1], entries[3]} {
		l.Data = bytes.Repeat(l.Data, 2*largeEntryBytes/len(l.Data))
	}
	fs := crashfs.New()
	s := mustOpenLog(t, fs)
	if err := s.Group(1).StoreLogs(entries); err != nil {
		t.Fatal(err)
	}
	written := s
	inEveryLife(t, fs, s, func(t *testing.T, s *NodeLog) {
		reads := 0
		s.BeforeLargeRead = func(int64) { reads++ }
		var l raft.Log
		if err := s.Group(1).Lean().GetLog(4, &l); err != nil || l.Index != 4 || l.Term != 3 || l.Data != nil || reads > 0 {
			t.Errorf("entry %d of term %d with %d bytes, after %d large reads: %v", l.Index, l.Term, len(l.Data), reads, err)
		}
		wantLog(t, s.Group(1), entries...)
		if s != written && reads != 2 {
			t.Errorf("%d large reads were announced", reads)
		}
	})
}
