package zset

import (
	"bytes"
	"encoding/binary"
	"math"
)

// Same reports whether t is unchanged since `image` was taken from it. It takes constant time.
func (t *T) Same(image *T) bool {
	switch {
	case t.n != image.n || t.many != image.many || (t.large == nil) != (image.large == nil):
		return false
	case t.large == nil:
		return bytes.Equal(t.small, image.small)
	}
	a, b := t.large, image.large
	return a.byScore == b.byScore && a.byHash == b.byHash && len(a.texts.pages) == len(b.texts.pages) &&
		(len(a.texts.pages) == 0 || &a.texts.pages[0] == &b.texts.pages[0])
}

// Changes returns the members that were added, were removed or got another score since `image` was
// taken from t. It may also return some unchanged members. It looks only at pages that have
// changed. ok is false if there are more than limit such members, or if the two sets differ and
// either is small.
func (t *T) Changes(image *T, limit int) (members [][]byte, ok bool) {
	if t.Same(image) {
		return nil, true
	}
	if t.large == nil || image.large == nil {
		return nil, false
	}
	now, then := t.large.texts.pages, image.large.texts.pages
	for i := range max(len(now), len(then)) {
		var a, b *page
		if i < len(now) {
			a = now[i]
		}
		if i < len(then) {
			b = then[i]
		}
		if a == b {
			continue
		}
		members = a.others(b, b.others(a, members))
		if len(members) > limit {
			return nil, false
		}
	}
	return members, true
}

// others appends the members of p whose slots have different contents in `than`, another version of
// the same page. Either page may be nil.
func (p *page) others(than *page, members [][]byte) [][]byte {
	if p == nil || p.live == 0 {
		return members
	}
	free, others := p.freeSlots(), than.freeSlots()
	alike := than != nil && than.live > 0 && than.size == p.size
	for slot := range int(p.cut) {
		if free.has(slot) {
			continue
		}
		b := p.b[slot*p.size : (slot+1)*p.size]
		if alike && slot < int(than.cut) && !others.has(slot) && bytes.Equal(b, than.b[slot*p.size:(slot+1)*p.size]) {
			continue
		}
		n, size := binary.Uvarint(b[scoreBytes:])
		members = append(members, b[scoreBytes+size:][:n:n])
	}
	return members
}

// slotSet is a set of slots of a page, with a bit for each.
type slotSet [1 << slotBits / 64]uint64

func (s *slotSet) has(slot int) bool { return s[slot/64]>>(slot%64)&1 != 0 }

// freeSlots returns the slots that were used before and are free now.
func (p *page) freeSlots() (free slotSet) {
	if p == nil {
		return free
	}
	for next := p.free; next != 0; {
		slot := int(next) - 1
		free[slot/64] |= 1 << (slot % 64)
		next = binary.LittleEndian.Uint16(p.b[slot*p.size:])
	}
	return free
}

// AsAdded changes -0 to 0 wherever adding the members one by one would have done so. A new set
// starts as a listpack, which cannot store -0, and becomes a skiplist once it exceeds the limits.
// AsAdded assumes that members are added in the order of the set, or in reverse order if `back` is
// set.
func (t *T) AsAdded(back bool, limits Limits) {
	few := min(t.n, limits.Entries)
	zeros := [][]byte{}
	c := t.From(0)
	if back {
		c = t.BackFrom(t.n - 1)
	}
	for i := 0; i < few && c.Next() && len(c.Member) <= limits.Value; i++ {
		if c.Score == 0 && math.Signbit(c.Score) {
			zeros = append(zeros, bytes.Clone(c.Member))
		}
	}
	for _, member := range zeros {
		t.Set(t.Find(member), member, 0, limits)
	}
}

// Put gives a member a score. If `has` is false, it removes the member.
func (t *T) Put(member []byte, score float64, has bool, limits Limits) {
	if is := t.Find(member); has {
		t.Set(is, member, score, limits)
	} else if is.Found {
		t.Delete(is, member)
	}
}
