package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// entryForm says what follows the id and the fields of a delivered entry in a reply.
type entryForm struct {
	claimed bool           // CLAIM: the idle time and the number of earlier deliveries
	receipt groups.Receipt // WITHRECEIPTS: the attempt and this receipt
}

// maxReceiptSize bounds a receipt in RESP. MAXSIZE counts the bound, so that the digits of a
// receipt never decide what is delivered.
const maxReceiptSize = 46

func (f *entryForm) hasReceipt() bool { return f.receipt.Serial != 0 }

func (f *entryForm) plain() bool { return !f.claimed && !f.hasReceipt() }

// extraSize returns the bytes that the form adds to an entry.
func (f *entryForm) extraSize(idleMS, count int64) (size int64) {
	if f.claimed {
		size = intSize(idleMS) + intSize(count)
	}
	if f.hasReceipt() {
		size += intSize(oneMore(count)) + maxReceiptSize
	}
	return size
}

// put writes the entry under c, which was delivered count times before.
func (f *entryForm) put(w *resp.Writer, c *stream.Cursor, idleMS, count int64) {
	switch {
	case w == nil || f.plain():
		appendEntry(w, c)
		return
	case f.claimed && f.hasReceipt():
		w.Array(6)
	default:
		w.Array(4)
	}
	appendID(w, c.ID())
	if isLarge(w, c) {
		appendLargeFields(w, c)
	} else {
		w.Buf = c.AppendFields(w.Buf)
	}
	if f.claimed {
		w.Int(idleMS)
		w.Int(count)
	}
	if f.hasReceipt() {
		var buf [maxReceiptSize]byte
		w.Int(oneMore(count))
		w.Bulk(f.receipt.Append(buf[:0]))
	}
}
