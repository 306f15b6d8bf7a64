package groups

import (
	"fmt"

	"github.com/streamd/streamd/groups/flow"
	"github.com/streamd/streamd/stream"
)

// From version 4 on, each group ends with tagged fields: a tag and its content for each field that
// the group has, by ascending tags, then tagEnd. A new field needs only a new tag.
const (
	tagEnd = iota
	// v 1 if a consumer is active, then its name · v 1 if it has lapsed
	// z look at ms · v 1 if sweeping · the flow.State
	tagFlow
	tagExpired  // z Counters.Expired
	tagFiltered // z Counters.Filtered
	// v errors · for each, in id order: v ms · v seq · its text, empty if it is the text before
	tagErrors
	tagReceipts // v receipts · for each, in id order: v ms · v seq · z delivery time · z serial
)

// hasFields reports whether the group has a tagged field.
func (g *Group) hasFields() bool {
	return g.flowing() != nil || g.Counted().Expired != 0 || g.Counted().Filtered != 0 || g.hasErrors() ||
		g.ext.numReceipts() > 0
}

func (e *encoder) fields(g *Group, n Counters) {
	if f := g.flowing(); f != nil {
		e.uint(tagFlow)
		e.flow(f)
	}
	e.counter(tagExpired, n.Expired)
	e.counter(tagFiltered, n.Filtered)
	if g.hasErrors() {
		e.uint(tagErrors)
		e.failures(g.ext.failures)
	}
	if g.ext.numReceipts() > 0 {
		e.uint(tagReceipts)
		e.receipts(g.ext)
	}
	e.uint(tagEnd)
}

func (e *encoder) counter(tag uint64, n int64) {
	if n != 0 {
		e.uint(tag)
		e.int(n)
	}
}

func (d *decoder) counter(n *int64) {
	*n = d.int()
	if *n == 0 {
		d.fail("empty field")
	}
}

func (d *decoder) fields(g *Group) {
	for last := uint64(tagEnd); d.err == nil; {
		tag := d.uint()
		switch {
		case tag == tagEnd:
			return
		case tag <= last:
			d.fail("fields out of order")
		case tag == tagFlow:
			d.flow(g)
		case tag == tagExpired:
			d.counter(&g.Counters().Expired)
		case tag == tagFiltered:
			d.counter(&g.Counters().Filtered)
		case tag == tagErrors:
			d.failures(g)
		case tag == tagReceipts:
			d.receipts(g)
		default:
			d.err = fmt.Errorf("%w: groups with field %d", stream.ErrNewer, tag)
		}
		last = tag
	}
}

func (e *encoder) bool(on bool) {
	if on {
		e.uint(1)
	} else {
		e.uint(0)
	}
}

func (d *decoder) bool() bool {
	n := d.uint()
	if n > 1 {
		d.fail("bad flag")
	}
	return n == 1
}

func (e *encoder) flow(f *groupFlow) {
	e.bool(f.active != nil)
	if f.active != nil {
		e.name(f.active)
		e.bool(f.lapsed)
	}
	e.int(f.lookAtMS)
	e.bool(f.sweeping)
	if e.err == nil {
		e.buf, e.err = f.Encode(e.buf, e.w)
	}
}

func (d *decoder) flow(g *Group) {
	f := new(groupFlow)
	if d.bool() {
		c := g.Consumer(d.name())
		if c == nil {
			d.fail("unknown active consumer")
			return
		}
		f.active, f.lapsed = c.name, d.bool()
	}
	f.lookAtMS, f.sweeping = d.int(), d.bool()
	if d.err != nil {
		return
	}
	var err error
	if f.State, d.src, err = flow.Decode(d.src, g.Status); err != nil {
		d.fail(err.Error())
		return
	}
	if f.Looked().Less(g.last) || f.active != nil && f.Rules().SingleMS == 0 {
		d.fail("the flow does not fit its group")
		return
	}
	g.extend().flow = f
	g.home.flows++
	g.noteLeftover()
	g.flowChanged(f)
}
