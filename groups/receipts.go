package groups

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Receipt identifies one delivery of an entry. A group keeps receipts beside its pending entries,
// and only for readers that ask. Every change of a pending entry except Extend invalidates its
// receipt. The zero value is no receipt.
type Receipt struct {
	AtMS   int64 // time of the delivery
	Serial int64 // tells apart the deliveries of one millisecond; at least 1
}

// Append appends the text that clients see. It differs from an id, so that a mix-up is refused.
func (r Receipt) Append(b []byte) []byte {
	return strconv.AppendInt(append(strconv.AppendInt(b, r.AtMS, 10), ':'), r.Serial, 10)
}

// ParseReceipt reads the text of Append.
func ParseReceipt(b []byte) (r Receipt, ok bool) {
	left, right, _ := bytes.Cut(b, []byte(":"))
	ms, errMS := strconv.ParseUint(text(left), 10, 63)
	serial, err := strconv.ParseUint(text(right), 10, 63)
	return Receipt{int64(ms), int64(serial)}, errMS == nil && err == nil && serial > 0
}

// receiptItem is an item of extension.receipts.
type receiptItem struct {
	id stream.ID
	Receipt
}

// receiptBytes estimates the memory of a receiptItem in its tree.
const receiptBytes = 64

func receiptLess(a, b receiptItem) bool { return a.id.Less(b.id) }

func (x *extension) numReceipts() int {
	if x == nil || x.receipts == nil {
		return 0
	}
	return btrees.Of(x.receipts).Len()
}

// Receipt returns the receipt of the running delivery of id, or the zero value.
func (g *Group) Receipt(id stream.ID) Receipt {
	if g.ext.numReceipts() == 0 {
		return Receipt{}
	}
	item, _ := btrees.Of(g.ext.receipts).Get(receiptItem{id: id})
	return item.Receipt
}

// DeliveredMS returns when the running delivery of id began. Without a receipt, that is the time of
// the last claim. ok is false if no consumer owns the entry. Only the group's owner may call it.
func (g *Group) DeliveredMS(id stream.ID) (ms int64, ok bool) {
	if g.ext.numReceipts() > 0 {
		if r := g.Receipt(id); r.Serial != 0 {
			return r.AtMS, true
		}
	}
	seg, i, found := g.locate(id)
	if !found {
		return 0, false
	}
	g.hint = i // the caller changes the entry next
	p := seg.slots[seg.head+i]
	return seg.sinceOf(p), p.kind() == held && seg.owner(p) != 0
}

// sampledReceipts bounds the work of OldestReceiptMS.
const sampledReceipts = 1000

// OldestReceiptMS returns when the oldest running delivery with a receipt began, 0 if there is
// none. It looks only at the lowest ids: a delivery that hangs is soon among them, because the
// entries before it get finished.
func (g *Group) OldestReceiptMS() (ms int64) {
	if g.ext.numReceipts() == 0 {
		return 0
	}
	left := sampledReceipts
	btrees.Of(g.ext.receipts).Scan(func(item receiptItem) bool {
		if ms == 0 || item.AtMS < ms {
			ms = item.AtMS
		}
		left--
		return left > 0
	})
	return ms
}

// SetReceipt gives a receipt to the entry id, which a consumer owns.
func (g *Group) SetReceipt(id stream.ID, r Receipt) {
	g.mustOwn()
	x := g.extend()
	if x.receipts == nil {
		x.receipts = btrees.New(receiptLess)
	}
	if _, replaced := btrees.Of(x.receipts).Load(receiptItem{id, r}); !replaced {
		g.charge(receiptBytes)
	}
}

// Extend sets the delivery time of p, which has the receipt r and keeps it.
func (g *Group) Extend(p Pending, r Receipt, nowMS int64) {
	g.mustOwn()
	e := g.deliver(p.ID, p.Owner, nowMS, p.Count)
	g.put(&e) // the entry keeps its owner, so a flow need not know
	g.SetReceipt(p.ID, r)
}

// forgetReceipt ends the receipt of id. It is small enough to be inlined.
func (g *Group) forgetReceipt(id stream.ID) {
	if g.ext != nil && g.ext.receipts != nil {
		g.deleteReceipt(id)
	}
}

func (g *Group) deleteReceipt(id stream.ID) {
	if _, found := btrees.Of(g.ext.receipts).Delete(receiptItem{id: id}); found {
		g.charge(-receiptBytes)
	}
}

// isHeld reports whether a consumer owns the entry id and is working on it.
func (g *Group) isHeld(id stream.ID) bool {
	p, _ := g.Get(id)
	return p.Owner != nil && !p.Retry
}

func (e *encoder) receipts(x *extension) {
	e.uint(uint64(x.numReceipts()))
	btrees.Of(x.receipts).Scan(func(item receiptItem) bool {
		e.id(item.id)
		e.int(item.AtMS)
		e.int(item.Serial)
		e.flush(encodeChunk)
		return true
	})
}

func (d *decoder) receipts(g *Group) {
	n := d.count(4)
	if n == 0 {
		d.fail("empty field")
	}
	var last stream.ID
	for i := uint64(0); i < n && d.err == nil; i++ {
		id, r := d.id(), Receipt{d.int(), d.int()}
		if i > 0 && !last.Less(id) || !g.isHeld(id) || r.Serial < 1 {
			d.fail("bad receipt")
			return
		}
		g.SetReceipt(id, r)
		last = id
	}
}

// checkReceipts is Check for the receipts of a group.
func (g *Group) checkReceipts() (err error) {
	if g.ext.numReceipts() > 0 {
		btrees.Of(g.ext.receipts).Scan(func(item receiptItem) bool {
			if !g.isHeld(item.id) {
				err = fmt.Errorf("%v has a receipt, but no consumer holds it", item.id)
			}
			return err == nil
		})
	}
	return err
}
