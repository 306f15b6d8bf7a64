package shell

import (
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/stream"
)

// A batch keeps the server busy for a millisecond or two.
const (
	batchEntries = 1000
	batchBytes   = 256 << 10
)

// batch holds the next entries of one input.
type batch struct {
	input string
	items []item
	wire  []byte // memory of the items' fields
}

// item is an entry that is being sent.
type item struct {
	id     stream.ID // from the file
	line   int64
	words  int
	fields []byte // as bulk strings
}

func (b *batch) hasRoom(e *entryfile.Entry) bool {
	return len(b.items) < batchEntries && len(b.wire)+len(e.Data) <= batchBytes
}

func (b *batch) add(e *entryfile.Entry) {
	from := len(b.wire)
	b.wire = appendFields(b.wire, e)
	b.items = append(b.items, item{id: e.ID, line: e.Line, words: e.Words(), fields: b.wire[from:]})
}

func appendFields(b []byte, e *entryfile.Entry) []byte {
	for i := range e.Words() {
		b = appendBulk(b, e.Word(i))
	}
	return b
}

func appendBulk[Word string | []byte](b []byte, word Word) []byte {
	return append(append(appendLength(b, '$', len(word)), word...), '\r', '\n')
}

func appendLength(b []byte, kind byte, n int) []byte {
	if n < 10 {
		return append(b, kind, '0'+byte(n), '\r', '\n')
	}
	return append(strconv.AppendInt(append(b, kind), int64(n), 10), '\r', '\n')
}
