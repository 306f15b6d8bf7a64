package history

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// element is one element of a collection. Its value is unique, so it is added once and taken once.
type element struct {
	Element
	sent  int64 // the element was added after this time; never: nobody added it
	known int64 // the element was there at this time
	proof int   // index of the operation that returned at the time `known`
	shown int64 // latest time at which the element was still there
	taker int   // operation whose answer says that it took the element, or -1
	out   int64 // the element may be gone from this time on
	gone  int64 // the element is certainly gone from this time on
	put   doubt // set if it is in doubt whether the element was added
	taken doubt // set if a command in doubt has named the element for removal
}

// collection is a list, set or sorted set.
type collection struct {
	key      string
	order    order
	served   *served
	elements map[string]*element // elements by value
	views    []view
	takes    []doubt     // commands in doubt that took one element or none
	last     *Op         // the newest read that returned the whole collection
	source   *collection // collection whose elements are moved to this one
	into     *collection // collection to which elements of this one are moved
}

type order uint8

const (
	byArrival order = iota
	byScore
	fromHighest
	anyOrder
)

// view is the part of a collection that an operation saw at one moment between from and to.
type view struct {
	op       int
	from, to int64
	shown    []Element
	limited  bool   // there may be more elements after the shown ones
	missed   string // the single element that the operation looked for and did not find
}

// collections checks lists, sets and sorted sets. Q1: an element that appears was added before. Q2:
// an element is given to one client only, and is gone then. Q3: an added element is there until it
// is taken. Q4: lists and sorted sets keep their order.
func (j *judge) collections() {
	all := map[string]*collection{}
	for i := range j.run.Ops {
		if o := &j.run.Ops[i]; o.Class != Refused && !o.Malformed {
			j.gather(all, i, o)
		}
	}
	for _, c := range all {
		c.putInDoubt()
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		j.moved(all[key])
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		j.vanished(all[key])
		j.views(all[key])
	}
}

func (j *judge) collection(all map[string]*collection, key string, o *Op) *collection {
	c := all[key]
	if c == nil {
		c = &collection{key: key, served: j.served[key], elements: map[string]*element{}}
		all[key] = c
	}
	switch verb := strings.TrimPrefix(o.Verb, "B"); {
	case verb[0] == 'S':
		c.order = anyOrder
	case verb[0] == 'Z' && o.Back:
		c.order = fromHighest
	case verb[0] == 'Z':
		c.order = byScore
	}
	return c
}

func (c *collection) element(value string) *element {
	e := c.elements[value]
	if e == nil {
		e = &element{Element: Element{Value: value}, sent: never, known: never, proof: -1, taker: -1, out: never, gone: never}
		c.elements[value] = e
	}
	return e
}

// seen notes that o has found or added the element.
func (e *element) seen(i int, o *Op) {
	if o.Return < e.known {
		e.known, e.proof = o.Return, i
	}
	e.shown = max(e.shown, o.Invoke)
}

// gather records the changes that o made to collections, and the elements that it saw.
func (j *judge) gather(all map[string]*collection, i int, o *Op) {
	switch o.Kind {
	case Put:
		j.put(j.collection(all, o.Key, o), i, o)
	case Take:
		j.take(all, i, o)
	case Remove:
		c := j.collection(all, o.Key, o)
		switch {
		case o.Class != Done:
			e, d := c.element(o.Value), c.served.doubt(o)
			e.taken = doubt{cmp.Or(e.taken.from, d.from), max(e.taken.until, d.until)}
		case o.N > 0:
			j.given(c, i, o, o.Value)
		default:
			c.views = append(c.views, view{op: i, from: o.Invoke, to: o.Return, missed: o.Value})
		}
	case Peek:
		if o.Class == Done {
			j.collection(all, o.Key, o).peek(i, o)
		}
	}
}

func (j *judge) take(all map[string]*collection, i int, o *Op) {
	from := []*collection{j.collection(all, o.Key, o)}
	if o.Also != "" {
		from = append(from, j.collection(all, o.Also, o))
	}
	if o.Into != "" {
		from[0].into = j.collection(all, o.Into, o)
		from[0].into.source = from[0]
	}
	if o.Class != Done {
		for _, c := range from { // one of several keys
			c.takes = append(c.takes, from[0].served.doubt(o))
		}
		return
	}
	for n, c := range from {
		switch {
		case len(o.Elements) == 0: // the wait ended without an element
			c.views = append(c.views, view{op: i, from: o.Invoke + j.atLeast(o), to: o.Return})
		case o.Other == (n == 1):
			for _, x := range o.Elements {
				j.given(c, i, o, x.Value)
			}
			c.views = append(c.views, view{op: i, from: o.Invoke, to: o.Return, shown: o.Elements, limited: true})
		case n == 0: // the first key was empty, or its element would have been taken
			c.views = append(c.views, view{op: i, from: o.Invoke, to: o.Return})
		}
	}
}

func (j *judge) put(c *collection, i int, o *Op) {
	e := c.element(o.Value)
	e.sent, e.Score = o.Invoke, o.Score
	if o.Class != Done {
		e.put = c.served.doubt(o)
		return
	}
	e.seen(i, o)
	if !strings.HasSuffix(o.Verb, "PUSH") && o.N != 1 {
		j.fail("Q2", []int{i}, "%s: %s is new, and was there already", c.key, o.Value)
	}
}

// given notes that a client got the element.
func (j *judge) given(c *collection, i int, o *Op, value string) {
	e := c.element(value)
	e.seen(i, o)
	j.saw("Q2", 1)
	if e.taker >= 0 {
		j.fail("Q2", []int{e.taker, i}, "%s: %s was given away twice", c.key, value)
		return
	}
	e.taker, e.out, e.gone = i, o.Invoke, o.Return
	if o.Into != "" {
		there := c.into.element(value)
		there.sent = o.Invoke
		there.seen(i, o)
	}
}

func (c *collection) peek(i int, o *Op) {
	for _, x := range o.Elements {
		c.element(x.Value).seen(i, o)
	}
	c.views = append(c.views, view{
		op:      i,
		from:    o.Invoke,
		to:      o.Return,
		shown:   o.Elements,
		limited: o.Count > 0 && int64(len(o.Elements)) >= o.Count,
	})
	if o.Count == 0 {
		c.last = o
	}
}

// putInDoubt handles elements that were seen although their Put is in doubt. Such an element was
// added before the period of doubt ended.
func (c *collection) putInDoubt() {
	for _, e := range c.elements {
		if e.put.until != 0 && e.known != never {
			e.known = min(e.known, e.put.until)
		}
	}
}

// moved handles elements that are in c although no confirmed command has moved them. It assigns
// each of them to a move in doubt.
func (j *judge) moved(c *collection) {
	if c.source == nil {
		return
	}
	left := len(c.source.takes)
	for _, value := range slices.Sorted(maps.Keys(c.elements)) {
		e, was := c.elements[value], c.source.elements[value]
		if e.sent == never && e.known != never && was != nil && was.sent != never && left > 0 {
			left--
			e.sent = max(was.sent, c.source.takes[0].from)
		}
	}
}

// vanished handles elements that are missing in the end although no confirmed command has taken
// them. It assigns each of them to a command in doubt.
func (j *judge) vanished(c *collection) {
	if c.last == nil {
		return
	}
	there := map[string]bool{}
	for _, x := range c.last.Elements {
		there[x.Value] = true
	}
	var missing []*element
	for _, e := range c.elements {
		switch {
		case there[e.Value] || e.taker >= 0 || e.known >= c.last.Invoke:
		case e.taken.until > e.shown:
			e.out = max(e.taken.from, e.shown)
		case c.into == nil || c.into.elements[e.Value] != nil:
			missing = append(missing, e)
		}
	}
	// The element that was seen last is assigned to the command whose period of doubt ended last.
	slices.SortFunc(missing, func(a, b *element) int { return cmp.Or(compareInt(b.shown, a.shown), cmp.Compare(a.Value, b.Value)) })
	takes := slices.SortedFunc(slices.Values(c.takes), func(a, b doubt) int { return compareInt(b.until, a.until) })
	for i, e := range missing {
		if i < len(takes) && takes[i].until > e.shown {
			e.out = max(c.takes[0].from, e.shown)
		}
	}
}

// before reports whether a certainly comes before b.
func (c *collection) before(a, b *element) bool {
	switch c.order {
	case byArrival:
		return a.known < b.sent
	case byScore:
		return cmp.Or(cmp.Compare(a.Score, b.Score), cmp.Compare(a.Value, b.Value)) < 0
	case fromHighest:
		return cmp.Or(cmp.Compare(a.Score, b.Score), cmp.Compare(a.Value, b.Value)) > 0
	}
	return false
}

// views compares each view with the elements that were certainly there at that time.
func (j *judge) views(c *collection) {
	for i := range c.views {
		v := &c.views[i]
		for _, x := range v.shown {
			if sent := c.elements[x.Value].sent; sent < v.to {
				v.from = max(v.from, sent)
			}
		}
	}
	slices.SortStableFunc(c.views, func(a, b view) int { return compareInt(a.from, b.from) })
	coming := slices.SortedFunc(maps.Values(c.elements), func(a, b *element) int {
		return cmp.Or(compareInt(a.known, b.known), cmp.Compare(a.Value, b.Value))
	})
	var there []*element
	for i := range c.views {
		v := &c.views[i]
		for len(coming) > 0 && coming[0].known < v.from {
			there, coming = append(there, coming[0]), coming[1:]
		}
		there = slices.DeleteFunc(there, func(e *element) bool { return e.out <= v.from })
		j.view(c, v, there)
	}
}

func (j *judge) view(c *collection, v *view, there []*element) {
	shown := map[string]bool{}
	var last *element
	for n, x := range v.shown {
		e := c.elements[x.Value]
		j.saw("Q1", 1)
		switch {
		case e.sent == never:
			j.fail("Q1", []int{v.op}, "%s: %.80q is there, and nobody put it there", c.key, x.Value)
		case v.to < e.sent:
			j.fail("Q1", []int{v.op, e.proof}, "%s: %s was there before it was put there", c.key, x.Value)
		case x.Score != e.Score:
			j.fail("Q1", []int{v.op}, "%s: %s has the score %d, and was sent with %d", c.key, x.Value, x.Score, e.Score)
		case shown[x.Value]:
			j.fail("Q2", []int{v.op}, "%s: %s is there twice", c.key, x.Value)
		case e.gone < v.from:
			j.fail("Q2", []int{e.taker, v.op}, "%s: %s was given away, and is there again", c.key, x.Value)
		}
		for _, y := range v.shown[:n] {
			j.saw("Q4", 1)
			if c.before(e, c.elements[y.Value]) {
				j.fail("Q4", []int{v.op, e.proof}, "%s: %s is shown behind %s", c.key, x.Value, y.Value)
				break
			}
		}
		shown[x.Value], last = true, e
	}
	for _, e := range there {
		if e.out <= v.to || shown[e.Value] || v.missed != "" && v.missed != e.Value {
			continue
		}
		j.saw("Q3", 1)
		switch {
		case !v.limited:
			j.fail("Q3", []int{e.proof, v.op}, "%s: %s was put there, not taken, and is not there", c.key, e.Value)
		case c.before(e, last):
			j.fail("Q4", []int{e.proof, v.op}, "%s: %s comes before %s", c.key, e.Value, last.Value)
		}
	}
}
