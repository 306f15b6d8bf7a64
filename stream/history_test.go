package stream

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func recordsOf(s *Stream, id ID) (found []string) {
	for search := s.History().Search(id, 0); search.Left() > 0; {
		search.Next(func(r *Record) {
			found = append(found, fmt.Sprintf("%d %d %s %s %d", r.MS, r.Event, r.Group, r.Consumer, r.Deliveries))
		})
	}
	return found
}

// A history finds what a list of all records has, also after restarts. Images keep their content.
func TestHistoryModel(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	s, restarted, want := New(), New(), map[ID][]string{}
	s.BeginHistory(1)
	restarted.BeginHistory(1)
	var image *Stream
	var imageBytes []byte
	for i := range 20_000 {
		x := Record{
			MS:    int64(1000 + i/9 - r.IntN(2)),
			Event: Event(r.IntN(int(numEvents))),
			ID:    ID{uint64(1 + i/100 - r.IntN(2)), uint64(i % 7)},
		}
		if x.Event > Replaced {
			x.Group, x.Consumer, x.Deliveries = []byte{byte('g' + r.IntN(2))}, bytes.Repeat([]byte("c"), r.IntN(50)), r.Int64N(3)
		}
		x.LastID = x.ID
		if x.Event == TrimmedRange {
			x.LastID.Seq += 2
		}
		for id := x.ID; !x.LastID.Less(id); id.Seq++ {
			want[id] = append(want[id], fmt.Sprintf("%d %d %s %s %d", x.MS, x.Event, x.Group, x.Consumer, x.Deliveries))
		}
		s.History().Append(&x)
		restarted.History().Append(&x)
		if i%1999 == 0 {
			var err error
			restarted, _, err = Decode(restarted.Encode(nil))
			if err != nil || image != nil && !bytes.Equal(image.Encode(nil), imageBytes) {
				t.Fatalf("after %d records: %v, or an image has changed", i, err)
			}
			image, imageBytes = s.Freeze(), s.Encode(nil)
		}
	}
	if !bytes.Equal(s.Encode(nil), restarted.Encode(nil)) || len(s.History().sealed) < 3 {
		t.Fatalf("restarts have changed a history of %d chunks", len(s.History().sealed))
	}
	for id, records := range want {
		if id.MS%10 == 0 && !slices.Equal(recordsOf(s, id), records) {
			t.Fatalf("%v: got %q, want %q", id, recordsOf(s, id), records)
		}
	}
}

func TestHistoryIsBounded(t *testing.T) {
	s, long := New(), bytes.Repeat([]byte("n"), 10_000)
	s.BeginHistory(1)
	h, last := s.History(), int64(0)
	for last = 1; h.SinceMS() < 1000; last++ {
		h.Append(&Record{MS: last, Event: Acked, ID: ID{uint64(last), 0}, Group: long, Consumer: fmt.Appendf(nil, "%0200d", last)})
	}
	since := uint64(h.SinceMS())
	if h.DataBytes() > MostHistoryBytes || len(recordsOf(s, ID{since - 1, 0})) != 0 || len(recordsOf(s, ID{since, 0})) != 1 {
		t.Errorf("%d bytes, complete since %d, which has %q", h.DataBytes(), since, recordsOf(s, ID{since, 0}))
	}
	if !h.ForgetUpTo(last) || h.DataBytes() != 0 || h.SinceMS() != last {
		t.Errorf("%d bytes are left, complete since %d", h.DataBytes(), h.SinceMS())
	}
}
