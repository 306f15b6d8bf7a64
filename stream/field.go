package stream

import (
	"strconv"

	"github.com/streamd/streamd/field"
)

// Field returns the value of a field of the entry. If several fields have the name, the last one
// counts. The value refers to the stream or to room, and must not be written to.
func (c *Cursor) Field(name string, room *field.Room) (value []byte, ok bool) {
	buf, p := c.b.buf, c.readForm()
	found, form := -1, c.names
	for range c.pairs {
		size, q := uvarint(buf, form)
		at := q + 3 + sizeDigits(int(size))
		form = q + bulkSize(int(size))
		if string(buf[at:at+int(size)]) == name {
			found = p
		}
		if isInt(buf[p]) {
			_, p = intAt(buf, p)
		} else {
			_, p = textAt(buf, p)
		}
	}
	switch {
	case found < 0:
		return nil, false
	case isInt(buf[found]):
		n, _ := intAt(buf, found)
		return strconv.AppendInt(room[:0], n, 10), true
	}
	from, to := textAt(buf, found)
	return buf[from:to:to], true
}
