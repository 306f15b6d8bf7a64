package zset

import "github.com/streamd/streamd/server/machine/packed"

// Cursor walks the members in the order of their ranks, or backwards. It is valid until the set
// changes. A cursor of an image stays valid.
type Cursor struct {
	Member []byte
	Score  float64

	t     *T
	at    int // position in small
	large walker
	back  bool
}

// From returns a cursor positioned before the member with the given rank, from 0 to Len.
func (t *T) From(rank int) Cursor {
	if t.large == nil {
		return Cursor{t: t, at: t.smallAt(rank)}
	}
	return Cursor{t: t, large: walker{root: t.large.byScore, at: rank, left: t.n - rank}}
}

// BackFrom returns a cursor that walks backwards, starting at the member with the given rank. If
// rank is -1, the cursor yields nothing.
func (t *T) BackFrom(rank int) Cursor {
	if t.large == nil {
		return Cursor{t: t, at: t.smallAt(rank + 1), back: true}
	}
	return Cursor{t: t, large: walker{root: t.large.byScore, at: rank, left: rank + 1, back: true}, back: true}
}

// Next moves to the next member. It returns false if there is none.
func (c *Cursor) Next() bool {
	if c.t.large != nil {
		if !c.large.next() {
			return false
		}
		c.Score, c.Member = c.t.large.texts.get(c.large.item.id)
		return true
	}
	var text []byte
	switch {
	case c.back && c.at > 0:
		text, c.at = packed.Prev(c.t.small, c.at)
	case !c.back && c.at < len(c.t.small):
		text, c.at = packed.Next(c.t.small, c.at)
	default:
		return false
	}
	c.Score, c.Member = smallPair(text)
	return true
}
