package groups

import "github.com/streamd/streamd/stream"

// DueCursor walks the entries that wait for another delivery. It visits the entries with a due
// time, earliest first, and then the stuck entries. The group must not change meanwhile.
type DueCursor struct {
	w  walk
	at int // index of the entry in the batch
}

// Dues returns a cursor before the first entry that waits for another delivery.
func (g *Group) Dues() DueCursor {
	c := DueCursor{w: walk{g: g, max: position{noSince - 1, stream.MaxID}, sorted: true}}
	c.w.begin(retry)
	return c
}

// Next moves to the next entry, and reports whether there is one.
func (c *DueCursor) Next() bool {
	c.at++
	if c.at < len(c.w.batch) {
		return true
	}
	if n := len(c.w.batch); n > 0 {
		last := &c.w.batch[n-1]
		c.w.after, c.w.started = position{last.since, last.id}, true
	}
	c.at = 0
	return c.w.collect()
}

// Pending returns the entry at the cursor.
func (c *DueCursor) Pending() Pending { return c.w.g.unpack(&c.w.batch[c.at]) }
