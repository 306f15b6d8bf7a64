package filter

import (
	"bytes"

	"github.com/streamd/streamd/internal/decimal"
	"github.com/streamd/streamd/internal/field"
)

// maxTags bounds the tags of one filter in an Index.
const maxTags = 64

// Index finds the filters that an entry matches. Most filters need a field to have one of a few
// values, their tags: `.type == "paid" and .amount > 100` has the tag "paid". An Index evaluates
// only the filters with a tag of the entry, and those without tags. The zero value is empty.
type Index[T any] struct {
	paths    map[pathName]*tagged[T]
	untagged bucket[T]
	round    uint64 // counts the calls of Match
	digits   []byte // scratch of Match
}

type pathName struct {
	text    string
	grammar field.Grammar
}

// tagged has the filters with tags for one path.
type tagged[T any] struct {
	path    field.Path
	buckets map[string]*bucket[T]
	numbers bool // a tag may be a number
}

// tag is a value of a path. A number is in its shortest form.
type tag struct {
	path   field.Path
	value  string
	number bool
}

// bucket lists the filters with one tag.
type bucket[T any] struct {
	path  pathName
	value string
	links []*link[T]
}

// link is the position of a filter in a bucket.
type link[T any] struct {
	item   *Item[T]
	bucket *bucket[T]
	at     int
}

// Item is a filter in an Index.
type Item[T any] struct {
	owner  T
	filter *Filter
	links  []link[T]
	round  uint64 // Index.round of the last evaluation
}

// SizeBytes estimates the memory of the item, without its filter.
func (it *Item[T]) SizeBytes() int { return 64 + 160*len(it.links) }

// Add adds a filter, for which Match reports owner.
func (x *Index[T]) Add(f *Filter, owner T) *Item[T] {
	tags, _ := x.tagsOf(f.root, f.grammar)
	it := &Item[T]{owner: owner, filter: f, links: make([]link[T], max(len(tags), 1))}
	for i := range it.links {
		b := &x.untagged
		if len(tags) > 0 {
			b = x.bucketFor(tags[i], f.grammar)
		}
		it.links[i] = link[T]{it, b, len(b.links)}
		b.links = append(b.links, &it.links[i])
	}
	return it
}

func (x *Index[T]) bucketFor(t tag, g field.Grammar) *bucket[T] {
	name := pathName{t.path.Text, g}
	if x.paths == nil {
		x.paths = map[pathName]*tagged[T]{}
	}
	if x.paths[name] == nil {
		x.paths[name] = &tagged[T]{path: t.path, buckets: map[string]*bucket[T]{}}
	}
	p := x.paths[name]
	p.numbers = p.numbers || t.number
	if p.buckets[t.value] == nil {
		p.buckets[t.value] = &bucket[T]{path: name, value: t.value}
	}
	return p.buckets[t.value]
}

// Remove removes an item that Add has returned.
func (x *Index[T]) Remove(it *Item[T]) {
	for i := range it.links {
		b, at := it.links[i].bucket, it.links[i].at
		last := len(b.links) - 1
		b.links[last].at = at
		b.links[at], b.links[last] = b.links[last], nil
		b.links = b.links[:last]
		if last > 0 || b == &x.untagged {
			continue
		}
		p := x.paths[b.path]
		delete(p.buckets, b.value)
		if len(p.buckets) == 0 {
			delete(x.paths, b.path)
		}
	}
}

// Match appends the owners of the filters that e matches, in no particular order.
func (x *Index[T]) Match(owners []T, m *Matcher, e field.Entry) []T {
	x.round++
	for _, p := range x.paths {
		m.entry, m.memo = e, m.Memo
		text, ok := m.value(p.path, &m.left)
		if !ok {
			continue
		}
		var byNumber *bucket[T]
		if p.numbers {
			if n, isNumber := decimal.Parse(text); isNumber {
				x.digits = shortest(x.digits, n)
				byNumber = p.buckets[string(x.digits)]
			}
		}
		owners = x.evaluate(owners, p.buckets[string(text)], m, e)
		owners = x.evaluate(owners, byNumber, m, e)
	}
	return x.evaluate(owners, &x.untagged, m, e)
}

func (x *Index[T]) evaluate(owners []T, b *bucket[T], m *Matcher, e field.Entry) []T {
	if b == nil {
		return owners
	}
	for _, l := range b.links {
		if it := l.item; it.round != x.round {
			it.round = x.round
			if m.Match(it.filter, e) {
				owners = append(owners, it.owner)
			}
		}
	}
	return owners
}

// shortest writes n into buf, so that equal numbers have the same text.
func shortest(buf []byte, n decimal.Number) []byte {
	text := n.Append(buf[:0])
	if bytes.IndexByte(text, '.') < 0 {
		return text
	}
	return bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte("."))
}

// tagsOf returns the tags of which an entry must have one to match n, or nil if it finds none.
// shared counts the filters that have these tags already. For `and`, it takes the side with the
// rarer tags.
func (x *Index[T]) tagsOf(n *node, g field.Grammar) (tags []tag, shared int) {
	if n.kind != and && n.kind != or {
		tags = n.tags()
		for _, t := range tags {
			if p := x.paths[pathName{t.path.Text, g}]; p != nil && p.buckets[t.value] != nil {
				shared += len(p.buckets[t.value].links)
			}
		}
		return tags, shared
	}
	tags, shared = x.tagsOf(n.left, g)
	right, rightShared := x.tagsOf(n.right, g)
	switch {
	case n.kind == or && (tags == nil || right == nil || len(tags)+len(right) > maxTags):
		return nil, 0
	case n.kind == or:
		return append(tags, right...), shared + rightShared
	case tags == nil || right != nil && rightShared < shared:
		return right, rightShared
	}
	return tags, shared
}

// tags is tagsOf for a comparison.
func (n *node) tags() (tags []tag) {
	if n.kind != equal && n.kind != in {
		return nil
	}
	of, to := n.left, n.right
	if n.kind == equal && to.kind == fieldValue {
		of, to = to, of
	}
	var values list
	switch {
	case to.kind == listValue:
		values = *to.list
	case n.kind == equal && to.kind == textValue:
		values.texts = [][]byte{to.text}
	case to.kind == numberValue:
		values.numbers = []decimal.Number{to.number}
	}
	if of.kind != fieldValue || len(values.times) > 0 || len(values.texts)+len(values.numbers) > maxTags {
		return nil
	}
	for _, text := range values.texts {
		tags = append(tags, tag{of.path, string(text), false})
	}
	for _, number := range values.numbers {
		tags = append(tags, tag{of.path, string(shortest(nil, number)), true})
	}
	return tags
}
