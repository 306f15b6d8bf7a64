package stream

import (
	"strconv"

	"github.com/streamd/streamd/internal/field"
)

// Field returns the value of a field of the entry. If several fields have the name, the last one
// counts. The value refers to the stream or to room, and must not be written to.
func (c *Cursor) Field(name string, room *field.Room) (value []byte, ok bool) {
	buf, p := c.b.buf, c.readForm()
	if c.askedAt == 0 || name != c.asked {
		c.asked, c.askedAt = name, c.fieldNumber(name)
	}
	if c.askedAt < 0 {
		return nil, false
	}
	for range c.askedAt - 1 {
		if isInt(buf[p]) {
			_, p = intAt(buf, p)
		} else {
			_, p = textAt(buf, p)
		}
	}
	if isInt(buf[p]) {
		n, _ := intAt(buf, p)
		return strconv.AppendInt(room[:0], n, 10), true
	}
	from, to := textAt(buf, p)
	return buf[from:to:to], true
}

// fieldNumber returns the position, counted from 1, of the last field with this name in the form
// that was read last. It returns -1 if the form has no such field.
func (c *Cursor) fieldNumber(name string) (place int) {
	buf, form := c.b.buf, c.names
	place = -1
	for i := range c.pairs {
		size, q := uvarint(buf, form)
		at := q + 3 + sizeDigits(int(size))
		form = q + bulkSize(int(size))
		if string(buf[at:at+int(size)]) == name {
			place = i + 1
		}
	}
	return place
}

// HasField reports whether the entry has a field with this name.
func (c *Cursor) HasField(name string) bool {
	c.readForm()
	return c.fieldNumber(name) > 0
}

// hasField reports whether any entry of the block, deleted or not, has a field with this name.
func (b *block) hasField(name string) bool {
	for c := (Cursor{b: b}); c.end < len(b.buf); {
		c.flags, c.body, c.end = b.head(c.end)
		if c.flags&flagForm == 0 {
			continue
		}
		_, c.body = b.idAt(c.flags, c.body, ID{})
		if c.HasField(name) {
			return true
		}
	}
	return false
}
