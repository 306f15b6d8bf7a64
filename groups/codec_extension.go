package groups

import (
	"errors"
	"fmt"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// version returns the lowest version of the encoding that can represent all of x.
func (x *Set) version() byte {
	if x.keeping != nil {
		return 6
	}
	version := byte(1)
	if x.Marks != (Marks{}) || x.askedFrom != 0 && x.Len() > 0 {
		version = 2
	}
	x.Ascend(func(g *Group) bool {
		switch {
		case g.HasReturned():
			version = 5
		case g.hasFields():
			version = 4
		case g.ext != nil && !g.ext.start.IsZero():
			version = max(version, 3)
		case g.ext != nil && g.ext.hasState():
			version = max(version, 2)
		}
		return version < 5
	})
	return version
}

// hasState reports whether x has anything that replicas must know.
func (x *extension) hasState() bool {
	return x.options.Len() > 0 || x.askedMS != 0 || x.idleMS != 0 || !x.began.IsZero() || !x.start.IsZero() ||
		x.counters != (Counters{}) || len(x.restarts) > 0 || len(x.passed) > 0 || x.retries > 0
}

func (e *encoder) extension(x *extension, askedMS int64, n Counters) {
	if x == nil {
		x = &extension{}
	}
	e.buf = x.options.Append(e.buf)
	e.int(askedMS)
	e.int(x.idleMS)
	e.id(x.began)
	e.int(n.Retried)
	e.int(n.Timeouts)
	e.int(n.DeadLetters)
	e.int(n.Lost)
	e.uint(uint64(len(x.restarts)))
	for _, r := range x.restarts {
		e.int(r.atMS)
		e.int(r.extraMS)
	}
	e.uint(uint64(len(x.passed)))
	for _, id := range x.passed {
		e.id(id)
		e.flush(encodeChunk)
	}
	if e.version >= 3 {
		e.id(x.start)
	}
}

func (d *decoder) extension(g *Group) {
	x := extension{options: d.options(), askedMS: d.int(), idleMS: d.int(), began: d.id()}
	x.counters = Counters{Retried: d.int(), Timeouts: d.int(), DeadLetters: d.int(), Lost: d.int()}
	for n := d.count(2); n > 0 && d.err == nil; n-- {
		r := restart{d.int(), d.int()}
		if r.extraMS <= 0 || len(x.restarts) == maxRestarts {
			d.fail("bad restart")
		}
		x.restarts = append(x.restarts, r)
	}
	last := g.last
	for n := d.count(2); n > 0 && d.err == nil; n-- {
		id := d.id()
		if !last.Less(id) {
			d.fail("bad id to pass over")
		}
		x.passed = append(x.passed, id)
		last = id
	}
	if d.version >= 3 {
		x.start = d.id()
	}
	if d.err != nil || !x.hasState() {
		return
	}
	to := g.extend()
	x.retries, x.returned, x.stuck = to.retries, to.returned, to.stuck
	g.home.noted = g.home.noted || x.askedMS != 0 || x.idleMS != 0
	g.charge(x.sizeBytes() - to.sizeBytes())
	*to = x
}

func (d *decoder) options() policy.Values {
	if d.err != nil {
		return policy.Values{}
	}
	v, rest, err := policy.ReadValues(d.src)
	switch {
	case errors.Is(err, policy.ErrUnknownOption):
		d.err = fmt.Errorf("%w: groups with %w", stream.ErrNewer, err)
		return policy.Values{}
	case err != nil:
		d.fail("bad options")
		return policy.Values{}
	}
	d.src = rest
	return v
}
