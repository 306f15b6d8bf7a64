package backup

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/streamd/streamd/internal/slots"
)

// Plan describes a point-in-time recovery. The restored state has the frames whose time is before
// UntilMS.
type Plan struct {
	UntilMS int64
	Cluster string   // id of the cluster; "" for a single server
	Tracks  []*Track // the tracks that have a base, by group
}

// Span is a time in which every moment can be restored, both ends included.
type Span struct {
	FromMS  int64  `json:"from_ms"`
	UntilMS int64  `json:"until_ms"`
	Cluster string `json:"cluster"`
}

// GapError refuses a moment that a history does not have.
type GapError struct {
	MS                int64
	BeforeMS, AfterMS int64 // the nearest moments that can be restored; 0: none
}

func (e *GapError) Error() string {
	show := func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }
	switch {
	case e.BeforeMS == 0 && e.AfterMS == 0:
		return "the continuous backup has no moment that can be restored: no snapshot of all shards is complete"
	case e.BeforeMS == 0:
		return fmt.Sprintf("%s is before the oldest moment of the backup, %s", show(e.MS), show(e.AfterMS))
	case e.AfterMS == 0:
		return fmt.Sprintf("%s is after the newest moment of the backup, %s", show(e.MS), show(e.BeforeMS))
	}
	return fmt.Sprintf("%s is in a gap of the backup: the nearest moments are %s and %s",
		show(e.MS), show(e.BeforeMS), show(e.AfterMS))
}

// errUncovered means that an era lacks a moment although none of its objects is at fault.
var errUncovered = errors.New("the era does not have this moment")

// Plan plans the restore of a moment. If two eras have it, the newer one counts.
func (h *History) Plan(untilMS int64) (*Plan, error) {
	for _, e := range slices.Backward(h.eras) {
		if p, err := h.plan(e, untilMS); err != errUncovered {
			return p, err
		}
	}
	gap := &GapError{MS: untilMS}
	for _, s := range h.Spans() {
		if s.UntilMS < untilMS {
			gap.BeforeMS = max(gap.BeforeMS, s.UntilMS)
		} else if gap.AfterMS == 0 {
			gap.AfterMS = s.FromMS
		}
	}
	return nil, gap
}

// plan plans the restore of a moment from one era. It begins with the children, because a child
// without a base needs its parent from before the split.
func (h *History) plan(e era, ms int64) (*Plan, error) {
	p, children, lacking, count := &Plan{UntilMS: ms}, map[uint16]*Track{}, slots.All(), 0
	var fault *ObjectError
	for _, sh := range slices.Backward(e) {
		t := &Track{Group: sh.Group, history: h, shard: sh, untilMS: ms, lastIndex: math.MaxUint64, children: children}
		before := uint64(math.MaxUint64)
		for _, s := range sh.splits {
			if children[s.Child] != nil {
				before = min(before, s.Index)
			}
		}
		base, bad := sh.baseFor(ms, before)
		fault = cmp.Or(fault, bad)
		if base != nil {
			t.Base, t.Slots, t.after = base, base.Slots, base.Index
			p.Tracks, p.Cluster = append(p.Tracks, t), base.Cluster
		} else if birth := e.birth(sh.Group); birth != nil && birth.AtMS < ms {
			t.Slots, children[sh.Group] = birth.Give, t
		} else {
			continue // the shard did not exist yet, or its slots will be missing
		}
		if ok, bad := t.resolve(); !ok {
			fault, count = cmp.Or(bad, fault), -1
			break
		}
		for _, r := range t.Slots {
			lacking, count = lacking.Without(r), count+r.Len()
		}
	}
	switch {
	case count == slots.Count && len(lacking) == 0:
		slices.Reverse(p.Tracks)
		return p, nil
	case fault != nil && ms <= e.endMS():
		return nil, fault
	}
	return nil, errUncovered
}

// birth returns the split that made a shard, or nil.
func (e era) birth(group uint16) *split {
	for _, sh := range e {
		for _, s := range sh.splits {
			if s.Child == group {
				return s
			}
		}
	}
	return nil
}

// endMS returns the moment up to which all shards were uploaded. A shard that has lost its head may
// have been idle for days, so its objects count only if no shard has a head.
func (e era) endMS() int64 {
	end, headless := int64(math.MaxInt64), int64(0)
	for _, sh := range e {
		until := sh.head.UntilMS
		if sh.headFault != nil {
			headless = max(headless, until)
			for _, b := range sh.bases {
				headless = max(headless, b.AtMS)
			}
			continue
		}
		if s := e.birth(sh.Group); s != nil {
			until = max(until, s.AtMS)
		}
		end = min(end, until)
	}
	if end == math.MaxInt64 {
		return headless
	}
	return end
}

// baseFor returns the newest good base for a moment, below an index, and the fault of a newer one.
func (sh *shardHistory) baseFor(ms int64, before uint64) (_ *Base, fault *ObjectError) {
	for _, b := range slices.Backward(sh.bases) {
		if b.AtMS > ms || b.Index >= before {
			continue
		}
		if b.fault == nil {
			return b, fault
		}
		fault = cmp.Or(fault, b.fault)
	}
	return nil, fault
}

// resolve finds the stretches and splits of a track, and reports whether they reach its end.
func (t *Track) resolve() (ok bool, fault *ObjectError) {
	t.needed = t.after
	for _, s := range t.shard.splits {
		if s.Index > t.after && s.Index <= t.lastIndex && s.AtMS < t.untilMS {
			t.Slots, t.needed = s.Keep, s.Index
		}
	}
	all, at := t.shard.stretches, t.after
	all = all[sort.Search(len(all), func(i int) bool { return all[i].to.index > at }):]
	reached := func(ms int64) bool { return at >= t.lastIndex || at >= t.needed && ms >= t.untilMS }
	for i, s := range all {
		if reached(s.from.untilMS) || s.gap && reached(s.to.untilMS) {
			return true, nil
		}
		if s.gap || s.fault != nil {
			return false, s.fault
		}
		t.stretches, at = all[:i+1], s.to.index
	}
	if !reached(t.shard.head.UntilMS) {
		return false, t.shard.headFault
	}
	return true, nil
}

// Spans returns the times that can be restored, by their beginnings.
func (h *History) Spans() (list []Span) {
	for _, e := range h.eras {
		list = append(list, h.spans(e)...)
	}
	slices.SortStableFunc(list, func(a, b Span) int { return cmp.Compare(a.FromMS, b.FromMS) })
	return list
}

// spans tries each moment at which the outcome of a plan can change.
func (h *History) spans(e era) (list []Span) {
	var turns []int64
	for _, sh := range e {
		turns = append(turns, sh.head.UntilMS+1)
		for _, b := range sh.bases {
			turns = append(turns, b.AtMS)
		}
		for _, s := range sh.splits {
			turns = append(turns, s.AtMS+1)
		}
		for _, s := range sh.stretches {
			if s.gap || s.fault != nil {
				turns = append(turns, s.from.untilMS+1, s.to.untilMS+1)
			}
		}
	}
	slices.Sort(turns)
	turns = slices.Compact(turns)
	for i, ms := range turns[:len(turns)-1] {
		p, err := h.plan(e, ms)
		switch n := len(list); {
		case err != nil:
		case n > 0 && list[n-1].UntilMS == ms-1:
			list[n-1].UntilMS = turns[i+1] - 1
		default:
			list = append(list, Span{ms, turns[i+1] - 1, p.Cluster})
		}
	}
	return list
}

// NewestMS returns the newest moment that was uploaded, 0 if there is none. Its plan fails if an
// object is missing.
func (h *History) NewestMS() int64 {
	for _, e := range slices.Backward(h.eras) {
		if _, err := h.plan(e, e.endMS()); err != errUncovered {
			return e.endMS()
		}
		if spans := h.spans(e); len(spans) > 0 {
			return spans[len(spans)-1].UntilMS
		}
	}
	return 0
}

// WholeBefore returns the newest moment up to ms that needs no object with a known fault.
func (h *History) WholeBefore(ms int64) (whole int64, ok bool) {
	for _, s := range h.Spans() {
		if s.FromMS <= ms {
			whole, ok = max(whole, min(s.UntilMS, ms)), true
		}
	}
	return whole, ok
}

// Proof is a track from one base to the next. Its replay must end in the state of that next base.
type Proof struct {
	Track *Track
	Next  *Base
}

// Proofs returns a proof for each pair of bases that stored changes connect.
func (h *History) Proofs() (list []Proof) {
	bases := h.Bases()
	for i := 1; i < len(bases); i++ {
		b, next := bases[i-1], bases[i]
		t := &Track{
			Group: b.Group, Slots: b.Slots, Base: b,
			history: h, shard: h.lines[b.Line], after: b.Index, untilMS: math.MaxInt64, lastIndex: next.Index,
		}
		if ok, _ := t.resolve(); ok && b.Line == next.Line {
			list = append(list, Proof{t, next})
		}
	}
	return list
}
