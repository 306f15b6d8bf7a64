package follow

import (
	"slices"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/origin"
)

// batch holds copies of items.
type batch struct {
	buf   []byte // bytes that the items refer to
	args  [][]byte
	items []copiedItem
	open  bool // the last item belongs to an unfinished transaction
}

// copiedItem is a copy of an origin.Item.
type copiedItem struct {
	part     rdb.Part
	draft    machine.Draft // draft of the value in part
	isPart   bool
	together bool
	args     [][]byte
	db       int
	at       origin.Position
}

func (b *batch) own(text []byte) []byte {
	from := len(b.buf)
	b.buf = append(b.buf, text...)
	return b.buf[from:len(b.buf):len(b.buf)]
}

func (b *batch) add(item *origin.Item, draft *machine.Draft) {
	if b.buf == nil {
		b.buf = make([]byte, 0, sinkBytes)
	}
	t := copiedItem{together: item.Together, db: item.DB, at: item.At}
	if item.Part != nil {
		t.part, t.isPart = *item.Part, true
		t.part.Key, t.part.Payload = b.own(item.Part.Key), b.own(item.Part.Payload)
		t.part.Rest = slices.Clone(t.part.Rest)
		t.draft = *draft
		t.draft.Keep(t.part.Payload, b.own)
	}
	from := len(b.args)
	for _, arg := range item.Command {
		b.args = append(b.args, b.own(arg))
	}
	t.args = b.args[from:len(b.args):len(b.args)]
	b.items, b.open = append(b.items, t), item.Together
}

func (b *batch) full() bool { return len(b.buf) >= sinkBytes || len(b.items) >= sinkItems }

// reset empties the batch, and keeps its buffer unless that has grown unusually large.
func (b *batch) reset() {
	clear(b.args)
	clear(b.items)
	b.args, b.items, b.open = b.args[:0], b.items[:0], false
	b.buf = b.buf[:0]
	if cap(b.buf) > 8*sinkBytes {
		b.buf = nil
	}
}

// dropOpen drops the unfinished transaction at the end of the batch.
func (b *batch) dropOpen() {
	n := len(b.items)
	for n > 0 && b.items[n-1].together {
		n--
	}
	b.items, b.open = b.items[:n], false
}
