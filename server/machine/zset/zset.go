package zset

import (
	"iter"
	"math"

	"github.com/zeebo/xxh3"
)

// T is a sorted set. Texts that a method returns are valid until the set changes. Texts from an
// image stay valid.
type T struct {
	small  []byte // nil if the set has the form large
	large  *large
	n      int
	shared bool // another set uses the bytes of small, too, so they must not change
	many   bool // OBJECT ENCODING answers skiplist
}

// large is the form for many members.
type large struct {
	texts   texts
	byScore *node
	byHash  *node
}

// Limits has the sizes up to which OBJECT ENCODING answers listpack: zset-max-listpack-entries and
// zset-max-listpack-value.
type Limits struct{ Entries, Value int }

func (l Limits) fit(n, longest int) bool { return n <= l.Entries && longest <= l.Value }

// Thresholds at which a set switches between the small and the large form. Between the thresholds,
// a set keeps its current form.
const (
	maxSmall      = 128 // maximum number of members in the small form
	maxSmallBytes = 16 << 10
	minLarge      = 32 // below this many members, a large set may become small
)

// New returns an empty set.
func New() *T { return &T{} }

// Len returns how many members there are.
func (t *T) Len() int { return t.n }

// Encoding returns the answer of OBJECT ENCODING.
func (t *T) Encoding() string {
	if t.many {
		return "skiplist"
	}
	return "listpack"
}

// SizeBytes estimates the memory that the set takes.
func (t *T) SizeBytes() int64 {
	const head, largeHead = 48, 512
	if t.large == nil {
		return head + int64(cap(t.small))
	}
	const perMember = 2 * itemBytes * 4 / 3 // nodes are three quarters full
	return head + largeHead + t.large.texts.sizeBytes() + int64(t.n)*perMember
}

// Freeze returns an image, which never changes. Another goroutine may read it without a lock.
func (t *T) Freeze() *T { return t.Clone() }

// Clone returns a copy that can change, too.
func (t *T) Clone() *T {
	t.shared = true
	c := *t
	if t.large != nil {
		t.large.texts.epoch++
		t.large.texts.shared = true
		x := *t.large
		c.large = &x
	}
	return &c
}

// Place is the result of Find: where a member is or belongs. It is valid until the set changes.
type Place struct {
	Found bool
	Score float64
	hash  uint64
	at    int // position in small, or slot in large
}

// Find looks for a member and returns its Place.
func (t *T) Find(member []byte) Place {
	if t.large == nil {
		return t.findSmall(member)
	}
	x := t.large
	p := Place{hash: xxh3.Hash(member)}
	if id, ok := x.texts.find(x.byHash, p.hash, member); ok {
		p.Found, p.at, p.Score = true, int(id), x.texts.score(id)
	}
	return p
}

// Expect prepares a set for about n new members. size is the length of the first member. Redis uses
// these two numbers to choose the encoding.
func (t *T) Expect(n, size int, limits Limits) { t.many = t.many || !limits.fit(n, size) }

// Set gives a member a score, which must not be NaN. p is what Find has returned for the member.
func (t *T) Set(p Place, member []byte, score float64, limits Limits) {
	if !p.Found {
		t.many = t.many || !limits.fit(t.n+1, len(member))
	}
	if score == 0 && !t.many {
		score = 0 // a listpack has no -0
	}
	if t.large == nil && !p.Found && !t.fitsSmall(member) {
		t.enlarge()
		p.hash = xxh3.Hash(member)
	}
	switch {
	case t.large == nil:
		t.setSmall(p, member, score)
	case p.Found:
		t.large.move(uint32(p.at), member, p.Score, score)
	default:
		t.large.add(p.hash, member, score)
	}
	if !p.Found {
		t.n++
	}
}

// Delete removes a member. p is what Find has returned for it.
func (t *T) Delete(p Place, member []byte) {
	t.n--
	if t.large == nil {
		t.deleteSmall(p.at)
		return
	}
	t.large.remove(uint32(p.at), p.hash, member, p.Score)
	t.mayShrink()
}

// DeleteRange removes the members whose ranks are in [from, to).
func (t *T) DeleteRange(from, to int) {
	if from == 0 && to == t.n {
		*t = T{many: t.many}
		return
	}
	if t.large == nil {
		t.deleteSmallRange(from, to)
		t.n -= to - from
		return
	}
	x := t.large
	for ; from < to; to-- {
		id := x.byScore.at(from)
		member := x.texts.text(id)
		x.remove(id, xxh3.Hash(member), member, x.texts.score(id))
		t.n--
	}
	t.mayShrink()
}

// Rank returns how many members come before a member that Find has found.
func (t *T) Rank(p Place, member []byte) int {
	if t.large == nil {
		return t.smallRank(p.at)
	}
	return t.large.texts.rank(t.large.byScore, keyOf(p.Score), member, false)
}

// Below returns how many members have a lower score. With `or`, members with an equal score count,
// too.
func (t *T) Below(score float64, or bool) int {
	if t.large == nil {
		return t.smallBelow(score, or)
	}
	key := keyOf(score)
	if or {
		key++ // cannot overflow: even the key of +inf is below the maximum
	}
	return t.large.texts.rank(t.large.byScore, key, nil, false)
}

// Before returns how many members come before a text. With `or`, the text itself counts, too. All
// members must have the same score.
func (t *T) Before(text []byte, or bool) int {
	if t.n == 0 {
		return 0
	}
	if t.large == nil {
		return t.smallBefore(text, or)
	}
	x := t.large
	return x.texts.rank(x.byScore, keyOf(x.texts.score(x.byScore.at(0))), text, or)
}

// cursorShift shortens a hash to a cursor. Many clients keep that in a float, or in a signed number.
const cursorShift = 24

// Scan calls visit for about count members that the scan has not visited yet. A scan starts with
// cursor 0. Scan returns the next cursor, or 0 after the last member. A member that exists
// throughout the scan is always visited. Small sets are visited whole.
func (t *T) Scan(cursor uint64, count int, visit func(member []byte, score float64)) (next uint64) {
	if t.large == nil || !t.many {
		for c := t.From(0); c.Next(); {
			visit(c.Member, c.Score)
		}
		return 0
	}
	x := t.large
	if cursor>>(64-cursorShift) != 0 {
		cursor = 0 // it is from an earlier release
	}
	at, hash := x.texts.rank(x.byHash, cursor<<cursorShift, nil, false), uint64(0)
	for w := (walker{root: x.byHash, at: at, left: t.n - at}); w.next(); count-- {
		next = w.item.key() >> cursorShift
		if next != hash && count <= 0 {
			return next
		}
		hash = next
		visit(x.texts.text(w.item.id), x.texts.score(w.item.id))
	}
	return 0
}

// keyOf maps a score to an integer key that sorts in the same order as the scores. 0 and -0 have
// the same key.
func keyOf(score float64) uint64 {
	if score == 0 {
		return 1 << 63
	}
	if bits := math.Float64bits(score); bits>>63 == 0 {
		return bits | 1<<63
	} else {
		return ^bits
	}
}

func (x *large) add(hash uint64, member []byte, score float64) {
	id := x.texts.add(score, member)
	x.texts.insert(&x.byScore, newItem(keyOf(score), id), member)
	x.texts.insert(&x.byHash, newItem(hash, id), member)
}

func (x *large) remove(id uint32, hash uint64, member []byte, score float64) {
	x.texts.delete(&x.byScore, keyOf(score), member)
	x.texts.delete(&x.byHash, hash, member)
	x.texts.remove(id)
}

// move gives a member another score.
func (x *large) move(id uint32, member []byte, old, score float64) {
	if from, to := keyOf(old), keyOf(score); from != to {
		x.texts.delete(&x.byScore, from, member)
		x.texts.insert(&x.byScore, newItem(to, id), member)
	}
	x.texts.setScore(id, score)
}

// enlarge gives the set the large form.
func (t *T) enlarge() {
	x := &large{}
	for c := t.From(0); c.Next(); {
		x.add(xxh3.Hash(c.Member), c.Member, c.Score)
	}
	t.small, t.large = nil, x
}

// mayShrink converts a large set to the small form if it has become small enough.
func (t *T) mayShrink() {
	if t.n >= minLarge || t.large.texts.used > maxSmallBytes/2 {
		return
	}
	var small []byte
	for c := t.From(0); c.Next(); {
		small = appendSmall(small, c.Score, c.Member)
	}
	t.small, t.large, t.shared = small, nil, false
}

// Add adds a member, which must be new.
func (t *T) Add(member []byte, score float64, limits Limits) {
	p := Place{}
	if t.large != nil {
		p.hash = xxh3.Hash(member)
	}
	t.Set(p, member, score, limits)
}

// Packed returns t in the encoding that Redis chooses for a set that it builds in one go: a
// listpack if the limits allow it.
func (t *T) Packed(limits Limits) *T {
	if t.n > limits.Entries {
		return t
	}
	few := New()
	for c := t.From(0); c.Next(); {
		if len(c.Member) > limits.Value {
			return t
		}
		few.Add(c.Member, c.Score, limits)
	}
	return few
}

// ScoreOf returns the score of a member.
func (t *T) ScoreOf(member []byte) (score float64, found bool) {
	p := t.Find(member)
	return p.Score, p.Found
}

// All iterates over the members with their scores, in descending order.
func (t *T) All() iter.Seq2[[]byte, float64] {
	return func(yield func([]byte, float64) bool) {
		for c := t.BackFrom(t.n - 1); c.Next() && yield(c.Member, c.Score); {
		}
	}
}
