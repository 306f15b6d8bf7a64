package shell

import (
	"context"
	"runtime/debug"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/stream"
)

// A batch keeps the server busy for a millisecond or two.
const (
	batchEntries = 1000
	batchBytes   = 256 << 10
)

// isHuge reports whether the process has room for only a few copies of an entry.
func (o *AddOptions) isHuge(e *entryfile.Entry) bool {
	return o.File.MemoryBytes > 0 && int64(len(e.Data)) > o.File.MemoryBytes/32
}

// batch holds the next entries of one input.
type batch struct {
	input string
	items []item
	wire  []byte // memory of the items' fields

	written chan struct{} // with a huge entry: closed when the server has added it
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

// sendHuge hands over a batch with one huge entry, and waits until it is written. It frees memory
// before and after, because the garbage collector does not keep up with such allocations.
func sendHuge(ctx context.Context, input string, e *entryfile.Entry, to chan<- *batch) {
	const framingBytes = 16 // around a word
	debug.FreeOSMemory()
	b := &batch{input: input, wire: make([]byte, 0, len(e.Data)+framingBytes*e.Words()), written: make(chan struct{})}
	b.add(e)
	select {
	case to <- b:
	case <-ctx.Done():
	}
	select {
	case <-b.written:
		*b = batch{}
		debug.FreeOSMemory()
	case <-ctx.Done():
	}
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
