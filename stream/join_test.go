package stream

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestJoin: streams that were joined are the same as one that got all entries, deleted ones
// included.
func TestJoin(t *testing.T) {
	suite.Long(t, "it joins many large streams")
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 2))
		whole, parts := New(), New()
		lim := Limits{NodeMaxEntries: int64(1 + r.IntN(9))}
		for id := uint64(1); id < 60; {
			part := New()
			var gone []ID
			for n := r.IntN(20) * int(lim.NodeMaxEntries); n >= 0; n-- { // whole nodes but for the last
				fields := [][]byte{fmt.Append(nil, "f", r.IntN(2)), fmt.Append(nil, id)}
				if seed%4 == 0 { // some parts are so large that their blocks are shared
					fields[1] = bytes.Repeat(fields[1], r.IntN(12_000))
				}
				if err := part.Append(ID{MS: id}, fields, lim); err != nil {
					t.Fatal(err)
				}
				first := Limits{NodeMaxEntries: 1 << 30}
				if int64(part.nodes.newest().total) == 1 {
					first.NodeMaxEntries = 1
				}
				if err := whole.Append(ID{MS: id}, fields, first); err != nil {
					t.Fatal(err)
				}
				if r.IntN(3) == 0 {
					gone = append(gone, ID{MS: id})
				}
				id++
			}
			for _, id := range gone {
				part.Delete(id)
				whole.Delete(id)
			}
			added := whole.EntriesAdded()
			part.SetID(whole.LastID(), whole.MaxDeletedID(), added)
			image := parts.Freeze()
			before := image.Encode(nil)
			given := part.Encode(nil)
			if !parts.Join(part) {
				t.Fatalf("%d: entries up to %v do not join those up to %v", seed, part.LastID(), image.LastID())
			}
			if !bytes.Equal(image.Encode(nil), before) {
				t.Fatalf("%d: the image has changed", seed)
			}
			if part.Len() > 0 && parts.Join(part) {
				t.Fatalf("%d: the same entries twice", seed)
			}
			last := parts.LastEntryID()
			if part.Len() > 1 && r.IntN(2) == 0 {
				for _, id := range []ID{part.FirstID(), last} {
					parts.Delete(id)
					whole.Delete(id)
				}
			}
			if !bytes.Equal(part.Encode(nil), given) {
				t.Fatalf("%d: the part has changed", seed)
			}
			if err := parts.Check(); err != nil {
				t.Fatalf("%d: %v", seed, err)
			}
		}
		if was, is := describe(whole), describe(parts); was != is {
			t.Fatalf("%d: joined, it is\n%s\nwhole\n%s", seed, is, was)
		}
	}
}

// TestJoinDeleted: the nodes of both streams may have deleted entries where the other one has live
// ones.
func TestJoinDeleted(t *testing.T) {
	of := func(ids, gone []uint64) *Stream {
		s := New()
		for _, id := range ids {
			if err := s.Append(ID{MS: id}, [][]byte{[]byte("f"), []byte("v")}, Limits{}); err != nil {
				t.Fatal(err)
			}
		}
		for _, id := range gone {
			s.Delete(ID{MS: id})
		}
		return s
	}
	for _, c := range []struct{ own, ownGone, added, addedGone []uint64 }{
		{[]uint64{5}, nil, []uint64{1, 10}, []uint64{1}},
		{[]uint64{5}, nil, []uint64{5, 10, 20}, []uint64{5, 20}},
		{[]uint64{5, 9}, []uint64{9}, []uint64{7, 10}, []uint64{7}},
		{[]uint64{5, 9}, []uint64{9}, []uint64{8}, nil},
		{[]uint64{5, 9}, []uint64{9}, []uint64{6, 8}, []uint64{6}},
	} {
		s := of(c.own, c.ownGone)
		if !s.Join(of(c.added, c.addedGone)) {
			t.Fatalf("%v: not joined", c)
		}
		if err := s.Check(); err != nil {
			t.Errorf("%v: %v", c, err)
		}
	}
}

// describe returns the counters, nodes and entries of a stream.
func describe(s *Stream) string {
	text := fmt.Sprintln(s.Len(), s.FirstID(), s.LastEntryID(), s.LastID(), s.MaxDeletedID(), s.EntriesAdded(), s.Nodes())
	s.nodes.each(func(n *node) bool {
		text += fmt.Sprintln(n.first, n.last, n.bytes, n.live, n.total, string(n.master.names))
		return true
	})
	for c := s.Scan(MinID, MaxID); c.Next(); {
		text += fmt.Sprintf("%v %q\n", c.ID(), c.Fields(nil))
	}
	return text
}
