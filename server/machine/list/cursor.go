package list

import "github.com/streamd/streamd/server/machine/packed"

// Cursor walks the elements of a list. The list must not change meanwhile.
type Cursor struct {
	l    *List
	at   position
	b    []byte // the node's elements
	next int    // the position in b
	back bool
}

// Cursor returns a cursor whose first Next returns the i-th element. The cursor walks towards the
// last element, or towards the first if `back` is set.
func (l *List) Cursor(i int, back bool) Cursor {
	c := Cursor{l: l, back: back}
	if i < 0 || i >= l.Len() {
		return c
	}
	c.at = l.locate(i)
	nd := l.node(c.at)
	if back {
		c.at.i++
	}
	c.b, c.next = nd.b[nd.from:], nd.place(c.at.i)-int(nd.from)
	return c
}

// Detach makes the cursor walk an image from now on, so that the list may change.
func (c *Cursor) Detach() { c.l = c.l.Freeze() }

// Next returns the next element, which is valid until the list changes. ok is false if there is
// none.
func (c *Cursor) Next() (text []byte, ok bool) {
	if c.back {
		if c.next == 0 && !c.before() {
			return nil, false
		}
		text, c.next = packed.Prev(c.b, c.next)
		return text, true
	}
	if c.next == len(c.b) && !c.behind() {
		return nil, false
	}
	text, c.next = packed.Next(c.b, c.next)
	return text, true
}

// behind moves to the next node, and reports whether there is one.
func (c *Cursor) behind() bool {
	if c.b == nil {
		return false
	}
	at := position{part: c.at.part, node: c.at.node + 1}
	nd := c.l.node(at)
	if nd == nil {
		at = position{part: at.part + 1}
		nd = c.l.node(at)
	}
	if nd == nil {
		return false
	}
	c.at, c.b, c.next = at, nd.b[nd.from:], 0
	return true
}

// before moves to the previous node, and reports whether there is one.
func (c *Cursor) before() bool {
	at := position{part: c.at.part, node: c.at.node - 1}
	if at.node < 0 {
		at.part--
		if at.part < 0 || c.b == nil {
			return false
		}
		at.node = len(c.l.rest.parts[at.part].nodes) - 1
	}
	nd := c.l.node(at)
	c.at, c.b = at, nd.b[nd.from:]
	c.next = len(c.b)
	return true
}
