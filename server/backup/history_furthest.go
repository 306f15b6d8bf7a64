package backup

import (
	"cmp"
	"math"
	"slices"
)

// FollowPastHeads includes the changes after each head in the history. Such changes exist if the
// writer was killed before its next head. They also exist if the heads are older than the rest of
// the target, as in a copy of it.
func (h *History) FollowPastHeads() {
	for _, sh := range slices.Concat(h.eras...) {
		at := mark{sh.head.At.Index, sh.head.UntilMS}
		for _, s := range sh.pastHead {
			if s.to.index <= at.index || s.to.untilMS < at.untilMS {
				continue
			}
			if s.from.index > at.index {
				sh.stretches = append(sh.stretches, h.hole(sh, []*stretch{{to: at}}, s.from))
			} else if s.from.index < at.index { // a second attempt has sent more than the first
				s.from = at
			}
			sh.stretches, at = append(sh.stretches, s), s.to
		}
		sh.head.UntilMS, sh.pastHead = at.untilMS, nil
	}
}

// Furthest returns, for each shard, the track to its newest state at or before limitMS. It uses the
// newest era that has any track. Children come before their parents, and a parent that ends before
// a split still has the slots of its child. The tracks may not cover all slots.
func (h *History) Furthest(limitMS int64) (tracks []*Track) {
	for _, e := range slices.Backward(h.eras) {
		children := map[uint16]*Track{}
		for _, sh := range e {
			t := &Track{Group: sh.Group, history: h, shard: sh, lastIndex: math.MaxUint64, children: children}
			birth := e.birth(sh.Group)
			passesBirth := func(parent *Track) bool {
				return slices.Contains(parent.shard.splits, birth) &&
					parent.after < birth.Index && birth.Index <= parent.needed
			}
			t.Base, _ = sh.baseFor(limitMS, math.MaxUint64)
			switch {
			case t.Base != nil:
				t.Slots, t.after = t.Base.Slots, t.Base.Index
			case slices.ContainsFunc(tracks, passesBirth):
				t.Slots, t.bornMS = birth.Give, birth.AtMS
			default:
				continue
			}
			t.untilMS = min(limitMS, sh.wholeUntilMS(t.after))
			if ok, _ := t.resolve(); !ok {
				continue
			}
			tracks = append(tracks, t)
			if t.Base == nil {
				children[sh.Group] = t
			}
		}
		if tracks != nil {
			break
		}
	}
	slices.Reverse(tracks)
	return tracks
}

// wholeUntilMS returns the moment up to which the changes after an index have no gap or fault.
func (sh *shardHistory) wholeUntilMS(after uint64) int64 {
	for _, s := range sh.stretches {
		switch {
		case s.to.index <= after:
		case s.gap:
			return s.to.untilMS
		case s.fault != nil:
			return s.from.untilMS
		}
	}
	return sh.head.UntilMS
}

// UntilMS returns the moment before which all writes are in the state at the end of the track. If
// only the base is left, that is the time of the base.
func (t *Track) UntilMS() int64 {
	if t.Base == nil {
		return max(t.untilMS, t.bornMS)
	}
	return cmp.Or(t.untilMS, t.Base.AtMS)
}
