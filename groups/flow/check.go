package flow

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// Check returns an error if the trees and counters of s differ from those that Decode builds from
// its content. It reads everything; it is for tests.
func (s *State) Check(statusOf StatusFunc) error {
	encoded, _ := s.Encode(nil, nil) // fails only with a writer
	decoded, _, err := Decode(encoded, statusOf)
	if err != nil {
		return err
	}
	if again, _ := decoded.Encode(nil, nil); !bytes.Equal(again, encoded) {
		return errors.New("the flow changes when it is decoded")
	}
	if is, want := s.derived(), decoded.derived(); !slices.Equal(is, want) {
		return fmt.Errorf("the flow has %q, its content makes %q", is, want)
	}
	var size, n, deleted int64
	btrees.MapOf(&s.unread.pages).Scan(func(_ uint64, p *page) bool {
		size, n, deleted = size+p.sizeBytes(), n+int64(p.n), deleted+int64(p.deleted)
		return true
	})
	if u := &s.unread; size != u.bytes || n != u.n || deleted != u.deleted || n == 0 && size != 0 {
		return fmt.Errorf("pages have %d bytes, %d entries, %d deleted; counted %d, %d, %d", size, n, deleted, u.bytes, u.n, u.deleted)
	}
	return nil
}

// derived describes the parts of s that are not encoded, in a form that does not depend on the
// layout.
func (s *State) derived() (lines []string) {
	add := func(all ...any) bool {
		lines = append(lines, fmt.Sprintln(all...))
		return true
	}
	add(s.held, s.unlinked, btrees.Of(s.returned).Len())
	s.keys.eachInOrder(func(n keyNumber, k *record) {
		first, hasBack := s.firstReturned(n)
		if !hasBack {
			first = tracked{}
		}
		add(k.key, s.keys.find(k.key) == n, k.held, k.waiting, s.appendChain(nil, k, math.MaxInt64), first.id, first.stage, first.dueMS)
	})
	btrees.MapOf(&s.ready).Scan(func(rank uint64, _ struct{}) bool {
		return add("ready", s.keys.get(s.keyAt(rank)).key)
	})
	btrees.Of(s.retries).Scan(func(r retry) bool { return add("retry", r) })
	btrees.Of(s.asleep).Scan(func(r retry) bool { return add("asleep", r) })
	btrees.MapOf(&s.keyRates.totals).Scan(func(key Key, n int64) bool { return add("rate", key, n) })
	add(s.rate.total(NoKey))
	return lines
}
