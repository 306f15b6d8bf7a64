package groups

import (
	"fmt"
	"maps"
	"math"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Check tells which invariant of the set is broken, if any. It reads everything; it is for tests.
func (x *Set) Check() (err error) {
	sizeBytes, atLowest := int64(0), 0
	ruled, watching, stuck, flows := x.ruled, x.watching, x.stuck, x.flows
	x.Ascend(func(g *Group) bool {
		if err = g.check(); err != nil {
			err = fmt.Errorf("group %q: %w", g.name, err)
			return false
		}
		sizeBytes += g.sizeBytes
		stuck -= g.NumStuck()
		if r := g.Rules(); r != nil {
			ruled--
			if r.WatchesConsumers() {
				watching--
			}
		}
		if g.flowing() != nil {
			flows--
		}
		if g.last.Less(x.lowest) && x.atLowest > 0 {
			err = fmt.Errorf("group %q is below the lowest last id %v", g.name, x.lowest)
			return false
		}
		if g.last == x.lowest {
			atLowest++
		}
		return true
	})
	switch {
	case err != nil:
		return err
	case ruled != 0 || watching != 0 || stuck != 0 || flows != 0:
		return fmt.Errorf("too many: %d with rules, %d that watch consumers, %d stuck, %d flows", ruled, watching, stuck, flows)
	case sizeBytes != x.sizeBytes:
		return fmt.Errorf("size is %d, groups have %d", x.sizeBytes, sizeBytes)
	case x.atLowest > 0 && x.atLowest != atLowest:
		return fmt.Errorf("%d groups at the lowest last id, counted %d", x.atLowest, atLowest)
	}
	if x.index != nil {
		return x.index.check(x)
	}
	return nil
}

// check is Check for the index.
func (ix *index) check(x *Set) (err error) {
	ix.settle()
	ix.addGroups(x, math.MaxInt)
	if ix.asked != nil {
		ix.ask(x, math.MaxInt)
	}
	if n := x.Len(); len(ix.places) != n || btrees.Of(ix.read).Len() != n || ix.asked != nil && btrees.Of(ix.asked).Len() != n {
		return fmt.Errorf("the index has %d of %d groups", len(ix.places), n)
	}
	pending, dues := map[stream.ID]int32{}, 0
	x.Ascend(func(g *Group) bool {
		p := ix.places[string(g.name)]
		_, read := btrees.Of(ix.read).Get(readItem{g.Idle(), g.last, p.name})
		_, due := btrees.Of(ix.due).Get(timeItem{p.dueMS, p.name})
		switch {
		case !read:
			err = fmt.Errorf("group %q is not indexed where it has read to", g.name)
		case due != (p.dueMS != noTime) || g.Due(ix.nowMS) < p.dueMS:
			err = fmt.Errorf("group %q is due at %d, indexed %d", g.name, g.Due(ix.nowMS), p.dueMS)
		case ix.watch[p.name] != g.watched() && (!g.watched() || !g.restsUntil(p.dueMS)):
			err = fmt.Errorf("group %q is watched: %v", g.name, ix.watch[p.name])
		}
		if due {
			dues++
		}
		if p.counted {
			for at := g.Pendings(stream.MinID); at.Next(); {
				pending[at.Pending().ID]++
			}
		}
		return err == nil
	})
	switch {
	case err != nil:
		return err
	case dues != btrees.Of(ix.due).Len():
		return fmt.Errorf("%d groups are due, indexed %d", dues, btrees.Of(ix.due).Len())
	case ix.pending != nil && !maps.Equal(pending, ix.pending):
		return fmt.Errorf("%d entries are pending in counted groups, indexed %d", len(pending), len(ix.pending))
	}
	return nil
}

// check is Check for one group.
func (g *Group) check() error {
	c := counts{owned: make([]int64, g.numbers()+1)}
	for seg := g.firstSegment(); seg != nil; seg = g.segmentAfter(seg) {
		if err := g.checkSegment(seg, &c); err != nil {
			return fmt.Errorf("segment at %v: %w", seg.firstID(), err)
		}
	}
	if t := g.tail; t != nil && t.live == 0 {
		c.sizeBytes += t.sizeBytes()
	}
	sealed, aged := 0, [kinds]int{}
	if g.sealed != nil {
		sealed = btrees.Of(g.sealed).Len()
	}
	for k, age := range g.age {
		if age != nil {
			aged[k] = btrees.Of(age).Len()
		}
	}
	switch {
	case c.pending != g.pending:
		return fmt.Errorf("%d pending, counted %d", g.pending, c.pending)
	case c.unowned != g.NumNacked():
		return fmt.Errorf("%d in the zone, counted %d", g.NumNacked(), c.unowned)
	case c.stuck != g.NumStuck():
		return fmt.Errorf("%d stuck, counted %d", g.NumStuck(), c.stuck)
	case c.retries != g.NumRetries():
		return fmt.Errorf("%d retries, counted %d", g.NumRetries(), c.retries)
	case c.sealed != sealed || c.aged != aged:
		return fmt.Errorf("%d sealed and %v aged, counted %d and %v", sealed, aged, c.sealed, c.aged)
	}
	numbers, highest := 0, uint32(0)
	for number := range uint32(g.numbers()) {
		consumer := g.consumer(number)
		if consumer == nil {
			if c.owned[number] != 0 {
				return fmt.Errorf("vacant number %d owns entries", number)
			}
			continue
		}
		numbers++
		highest = number
		if consumer.number != number || g.Consumer(consumer.name) != consumer {
			return fmt.Errorf("consumer %q is not found", consumer.name)
		}
		if consumer.pending != c.owned[number] {
			return fmt.Errorf("consumer %q has %d pending, counted %d", consumer.name, consumer.pending, c.owned[number])
		}
		c.sizeBytes += consumerOverheadBytes + int64(len(consumer.name))
	}
	vacant := 0
	for v := g.vacant; v != nil; v = v.next {
		vacant++
		highest = max(highest, v.number)
	}
	if numbers != g.NumConsumers() || numbers+vacant != int(highest) {
		return fmt.Errorf("%d consumers, counted %d", g.NumConsumers(), numbers)
	}
	c.sizeBytes += groupOverheadBytes + int64(len(g.name)) + zoneBytes*c.unowned
	if g.ext != nil {
		c.sizeBytes += g.ext.sizeBytes()
		if err := g.ext.check(g.last); err != nil {
			return err
		}
	}
	if f := g.flowing(); f != nil {
		if err := f.Check(g.Status); err != nil {
			return err
		}
	}
	if err := g.checkReceipts(); err != nil {
		return err
	}
	if err := g.checkErrors(); err != nil {
		return err
	}
	if c.sizeBytes != g.sizeBytes {
		return fmt.Errorf("size is %d, counted %d", g.sizeBytes, c.sizeBytes)
	}
	return nil
}

// check is Check for an extension of a group that has read up to last.
func (x *extension) check(last stream.ID) error {
	for _, id := range x.passed {
		if !last.Less(id) {
			return fmt.Errorf("%v is passed over, behind %v", id, last)
		}
		last = id
	}
	return nil
}

// counts is what checkSegment adds up.
type counts struct {
	pending, unowned, retries, stuck int64
	owned                            []int64 // by consumer number
	sealed                           int
	aged                             [kinds]int
	sizeBytes                        int64
	last                             stream.ID
}

func (g *Group) checkSegment(seg *segment, c *counts) error {
	if seg.live == 0 || seg.sealed == (seg == g.tail) {
		return fmt.Errorf("live %d, sealed %v", seg.live, seg.sealed)
	}
	if seg.sealed {
		c.sealed++
		if item, ok := btrees.Of(g.sealed).Get(sealedSegment{first: seg.first}); !ok || item.seg != seg || seg.firstID().Less(seg.first) {
			return fmt.Errorf("wrong key %v", seg.first)
		}
		for k, oldest := range seg.oldest {
			if oldest == noSince {
				continue
			}
			c.aged[k]++
			if _, ok := btrees.Of(g.age[k]).Get(agedSegment{oldest, seg.first}); !ok {
				return fmt.Errorf("not filed under %d", oldest)
			}
		}
	}
	var wide [segmentSlots]bool
	wides, unowned := 0, int64(0)
	for i, p := range seg.view() {
		e := seg.load(i)
		if c.pending > 0 && !c.last.Less(e.id) {
			return fmt.Errorf("%v after %v", e.id, c.last)
		}
		if p.isWide() {
			wides++
			if int(p.since) >= len(seg.wide) || wide[p.since] {
				return fmt.Errorf("bad wide index at %v", e.id)
			}
			wide[p.since] = true
		}
		if e.owner != 0 && g.peek(e.owner) != nil && e.id.Less(g.peek(e.owner).low) {
			return fmt.Errorf("%v is below the lowest of its owner", e.id)
		}
		if e.kind == retry {
			c.retries++
		}
		if e.isStuck() {
			c.stuck++
		}
		if e.isNacked() {
			unowned++
			if id, ok := btrees.MapOf(g.zone).Get(uint64(e.since)); !ok || id != e.id {
				return fmt.Errorf("%v is not in the zone", e.id)
			}
		} else if e.owner != 0 && (g.peek(e.owner) == nil || seg.owners&ownerBit(e.owner) == 0) {
			return fmt.Errorf("bad owner at %v", e.id)
		}
		c.owned[e.owner]++
		c.pending++
		c.last = e.id
	}
	c.owned[0] = 0
	c.unowned += unowned
	c.sizeBytes += seg.sizeBytes()
	oldest, _ := seg.exact()
	switch {
	case wides != len(seg.wide):
		return fmt.Errorf("%d wide entries, counted %d", len(seg.wide), wides)
	case unowned != int64(seg.unowned):
		return fmt.Errorf("%d NACKed, counted %d", seg.unowned, unowned)
	}
	for k := range kinds {
		if oldest[k] < seg.oldest[k] || seg.tight[k] && oldest[k] != seg.oldest[k] {
			return fmt.Errorf("oldest is %v, summary has %v", oldest, seg.oldest)
		}
	}
	return nil
}
