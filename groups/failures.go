package groups

import (
	"fmt"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// MaxErrorBytes bounds the error of a pending entry.
const MaxErrorBytes = 4096

// failures has the errors that workers have reported for pending entries. It is never empty.
type failures struct {
	byID      *btrees.Tree[failure]
	sizeBytes int64
}

type failure struct {
	id   stream.ID
	text string // not empty
}

// failureBytes estimates the memory of a failure without its text.
const failureBytes = 64

func (f failure) sizeBytes() int64 { return failureBytes + int64(len(f.text)) }

func failureLess(a, b failure) bool { return a.id.Less(b.id) }

func (g *Group) hasErrors() bool { return g.ext != nil && g.ext.failures != nil }

// NumErrors counts the pending entries that have an error.
func (g *Group) NumErrors() int {
	if !g.hasErrors() {
		return 0
	}
	return btrees.Of(g.ext.failures.byID).Len()
}

// ErrorBytes estimates the memory of the errors of all pending entries.
func (g *Group) ErrorBytes() int64 {
	if !g.hasErrors() {
		return 0
	}
	return g.ext.failures.sizeBytes
}

// LastError returns the error of the pending entry id, "" if it has none.
func (g *Group) LastError(id stream.ID) string {
	if !g.hasErrors() {
		return ""
	}
	f, _ := btrees.Of(g.ext.failures.byID).Get(failure{id: id})
	return f.text
}

// SetError stores an error text of at most MaxErrorBytes until the entry id leaves the group. An
// empty text removes the error. If id is not pending, the caller must make it pending or remove the
// error again.
func (g *Group) SetError(id stream.ID, text string) {
	g.mustOwn()
	if g.hasErrors() {
		g.forgetError(id)
	}
	if text == "" {
		return
	}
	x, f := g.extend(), failure{id, text}
	if x.failures == nil {
		x.failures = &failures{byID: btrees.New(failureLess)}
	}
	btrees.Of(x.failures.byID).Set(f)
	x.failures.sizeBytes += f.sizeBytes()
	g.charge(f.sizeBytes())
}

// forgetError removes the error of id from a group that has errors.
func (g *Group) forgetError(id stream.ID) {
	all := g.ext.failures
	f, found := btrees.Of(all.byID).Delete(failure{id: id})
	if !found {
		return
	}
	g.charge(-f.sizeBytes())
	all.sizeBytes -= f.sizeBytes()
	if all.sizeBytes == 0 {
		g.ext.failures = nil
	}
}

func (e *encoder) failures(all *failures) {
	e.uint(uint64(btrees.Of(all.byID).Len()))
	before := ""
	btrees.Of(all.byID).Scan(func(f failure) bool {
		e.id(f.id)
		if f.text == before {
			e.uint(0)
		} else {
			e.name([]byte(f.text))
		}
		before = f.text
		e.flush(encodeChunk)
		return true
	})
}

func (d *decoder) failures(g *Group) {
	n := d.count(3)
	if n == 0 {
		d.fail("empty field")
	}
	var last failure
	for i := uint64(0); i < n && d.err == nil; i++ {
		id, text := d.id(), d.name()
		if i > 0 && !last.id.Less(id) || !g.holds(id) || string(text) == last.text || len(text) > MaxErrorBytes {
			d.fail("bad error of a pending entry")
			return
		}
		last.id = id
		if len(text) > 0 {
			last.text = string(text)
		}
		g.SetError(id, last.text)
	}
}

// checkErrors is Check for the errors of a group.
func (g *Group) checkErrors() (err error) {
	if g.hasErrors() {
		btrees.Of(g.ext.failures.byID).Scan(func(f failure) bool {
			if !g.holds(f.id) {
				err = fmt.Errorf("%v has an error, but is not pending", f.id)
			}
			return err == nil
		})
	}
	return err
}
