package rdb

import (
	"slices"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// TestConvertStream: each release gets a type that it knows, with all pending entries.
func TestConvertStream(t *testing.T) {
	s, x, id := stream.New(), groups.New(), stream.ID{MS: 1}
	if err := s.Append(id, [][]byte{[]byte("f"), []byte("v")}, stream.Limits{}); err != nil {
		t.Fatal(err)
	}
	s.Idmp().SetConfig(100, 100)
	s.Idmp().Record([]byte("producer"), []byte("one"), id)
	x.Create([]byte("g"), id, 1).Nack(id, 3)
	for release, want := range map[Release][2]int{
		{false, 5, 0}: {typeStream, 2}, {false, 7, 0}: {typeStream70, 2}, {false, 8, 4}: {typeStream72, 2}, {true, 9, 1}: {typeStream72, 2},
		{false, 8, 6}: {typeStream86, 1}, {false, 8, 10}: {typeStream88, 0},
	} {
		payload, losses, err := release.Convert(AppendStream(nil, s, x, true))
		if err != nil || [2]int{int(payload[0]), len(losses)} != want {
			t.Fatalf("%v: %x, %q, %v", release, payload, losses, err)
		}
		v, err := Decode(payload)
		if err != nil {
			t.Fatalf("%v: %v", release, err)
		}
		if p, ok := v.Groups.Get([]byte("g")).Get(id); !ok || p.Count != 3 || !v.Stream.Has(id) {
			t.Errorf("%v: %+v", release, p)
		}
	}
}

// TestConvertHash: a deadline arrives, or is named as lost.
func TestConvertHash(t *testing.T) {
	timed := AppendHash(nil, 1, 5000, func() (field, value []byte, deadlineMS int64) { return []byte("f"), []byte("v"), 5000 })
	for release, keeps := range map[Release]bool{{false, 7, 2}: false, {false, 7, 4}: true, {true, 8, 1}: false, {true, 9, 0}: true} {
		payload, losses, _ := release.Convert(timed)
		v, err := Decode(payload)
		if err != nil || len(v.Texts) != 2 || slices.Contains(v.DeadlinesMS, 5000) != keeps || (losses == nil) != keeps {
			t.Errorf("%v: %+v, %q, %v", release, v, losses, err)
		}
	}
}
