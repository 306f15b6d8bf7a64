package history

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// fieldValue is a value that a field of a hash had. Every write has a different value, so the field
// had the value for one unbroken period.
type fieldValue struct {
	text  string
	n     int64 // the value as a number, in a counter
	sent  int64 // the field got the value after this time; never: nobody wrote the value
	known int64 // the field had the value at some time before this
	proof int   // index of the operation that returned at the time `known`
	shown int64 // the field had the value at some time after this
	last  int   // index of the operation that began at the time `shown`
	until int64 // for a write in doubt, the latest time it can take effect; else never
}

// field is one field of a hash.
type field struct {
	name   string
	served *served
	ops    []int // operations on the field, without refused ones
	values map[string]*fieldValue
}

// hashes checks the fields of hashes. H1: a field has the value that was written last. H2: a
// counter counts every HINCRBY once.
func (j *judge) hashes() {
	fields, counters := map[string]*field{}, map[string]bool{}
	for i := range j.run.Ops {
		o := &j.run.Ops[i]
		if o.Kind != Hash || o.Class == Refused || o.Malformed {
			continue
		}
		name := o.Key + " " + o.Field
		if fields[name] == nil {
			fields[name] = &field{name: name, served: j.served[o.Key], values: map[string]*fieldValue{}}
		}
		fields[name].ops = append(fields[name].ops, i)
		counters[name] = counters[name] || o.Verb == "HINCRBY"
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		f := fields[name]
		if counters[name] {
			j.counter(f)
		} else {
			j.register(f)
			j.deleted(f)
		}
	}
}

// had records that the field had the value text, because o has written or read it, and returns what
// is known of that value.
func (f *field) had(text string, i int, o *Op) *fieldValue {
	v := f.values[text]
	if v == nil {
		v = &fieldValue{text: text, sent: never, known: never, until: never, proof: -1, last: -1}
		f.values[text] = v
	}
	if o.Verb != "HGET" {
		v.sent = o.Invoke
		if o.uncertain() {
			v.until = f.served.doubt(o).until
		}
	}
	if ret := returned(o); ret < v.known {
		v.known, v.proof = ret, i
	}
	if o.Invoke > v.shown {
		v.shown, v.last = o.Invoke, i
	}
	return v
}

// foundNothing reports whether the field did not exist when o was carried out.
func (o *Op) foundNothing() bool {
	switch {
	case o.Class != Done:
		return false
	case o.Verb == "HSET":
		return o.N == 1
	case o.Verb == "HDEL":
		return o.N == 0
	}
	return len(o.Elements) == 0
}

// register finds values that a field had both before and after another value.
func (j *judge) register(f *field) {
	for _, i := range f.ops {
		switch o := &j.run.Ops[i]; {
		case o.Verb == "HSET":
			f.had(o.Value, i, o)
		case o.Class != Done:
		case len(o.Elements) > 0:
			f.had(o.Elements[0].Value, i, o)
		default:
			f.had(fmt.Sprint("nothing, says op ", i), i, o).sent = o.Invoke
		}
	}
	for _, v := range f.values {
		if v.known != never {
			v.known = min(v.known, v.until)
		}
	}
	values := slices.SortedFunc(maps.Values(f.values), func(a, b *fieldValue) int { return compareInt(a.known, b.known) })
	longest := &fieldValue{known: never}
	for _, v := range values {
		if v.known == never {
			return // neither this value nor the following ones were seen
		}
		j.saw("H1", 1)
		switch {
		case v.sent == never:
			j.fail("H1", []int{v.proof}, "%s is %.80q, which nobody wrote", f.name, v.text)
		case v.known < v.sent:
			j.fail("H1", []int{v.proof}, "%s was %s before that was written", f.name, v.text)
		case longest.known < v.shown && v.known < longest.shown:
			j.fail("H1", []int{longest.proof, v.proof, v.last, longest.last}, "%s was %s, then %s, then %s again",
				f.name, longest.text, v.text, longest.text)
		}
		if v.shown > longest.shown {
			longest = v
		}
	}
}

// deleted checks that there was a HDEL whenever a field existed and later did not.
func (j *judge) deleted(f *field) {
	var there []*Op
	var deletions []doubt
	for _, i := range f.ops {
		switch o := &j.run.Ops[i]; {
		case o.Verb == "HDEL" && o.uncertain():
			deletions = append(deletions, f.served.doubt(o))
		case o.Verb == "HDEL" && o.N > 0:
			deletions = append(deletions, doubt{o.Invoke, o.Return})
		case o.Verb == "HSET" && o.Class == Done || len(o.Elements) > 0:
			there = append(there, o)
		}
	}
	slices.SortFunc(there, func(a, b *Op) int { return compareInt(a.Return, b.Return) })
	since := int64(0) // the field existed at some time after this
	for _, i := range f.ops {
		o := &j.run.Ops[i]
		for ; len(there) > 0 && there[0].Return < o.Invoke; there = there[1:] {
			since = max(since, there[0].Invoke)
		}
		if since == 0 || !o.foundNothing() {
			continue
		}
		j.saw("H1", 1)
		if !slices.ContainsFunc(deletions, func(d doubt) bool { return d.from < o.Return && d.until > since }) {
			j.fail("H1", []int{i}, "%s is gone, and nobody deleted it after %d", f.name, since)
		}
	}
}

// counter finds increments that were counted twice, not at all, or in the wrong order.
func (j *judge) counter(f *field) {
	var sent []int64
	for _, i := range f.ops {
		o := &j.run.Ops[i]
		if o.Verb == "HINCRBY" {
			sent = append(sent, o.Invoke)
		}
		switch text := strconv.FormatInt(o.N, 10); {
		case o.Class != Done:
			continue
		case o.Verb == "HINCRBY" && f.values[text] != nil && f.values[text].sent != never:
			j.fail("H2", []int{f.values[text].proof, i}, "%s: two HINCRBY were answered %s", f.name, text)
		case o.Verb == "HINCRBY":
			f.had(text, i, o).n = o.N
		case len(o.Elements) == 0:
			f.had("0", i, o)
		default:
			n, err := strconv.ParseInt(o.Elements[0].Value, 10, 64)
			f.had(o.Elements[0].Value, i, o).n = n
			if err != nil {
				j.fail("H2", []int{i}, "%s is %.80q", f.name, o.Elements[0].Value)
			}
		}
	}
	values := slices.SortedFunc(maps.Values(f.values), func(a, b *fieldValue) int { return compareInt(b.n, a.n) })
	larger := &fieldValue{known: never} // of the larger numbers, the one that was known first
	for _, v := range values {
		j.saw("H2", 1)
		if larger.known < v.shown {
			j.fail("H2", []int{larger.proof, v.last}, "%s was %d, then %d", f.name, larger.n, v.n)
		}
		if most := before(sent, v.known); v.n > most {
			j.fail("H2", []int{v.proof}, "%s was %d after %d HINCRBY", f.name, v.n, most)
		}
		if v.known < larger.known {
			larger = v
		}
	}
}
