package queue

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
)

// trail lets the keys of a batch follow its messages through one middleware. A field for the keys
// would be signed or encrypted with the others. It describes the batch as that middleware got it.
type trail struct {
	keys     []messageKeys
	payloads []string
	places   map[any]int // by the address of the message
}

func addressOf(fields Fields) any { return reflect.ValueOf(fields).UnsafePointer() }

func newTrail(messages []Fields, keys []messageKeys) *trail {
	t := &trail{keys: keys, places: map[any]int{}}
	for place, fields := range messages {
		t.payloads = append(t.payloads, fields[jsonField])
		t.places[addressOf(fields)] = place
	}
	return t
}

// follow returns the trail of the messages that the middleware has passed on. A message keeps its
// keys. Copies get those of their payloads if these are unchanged, or else the rest in their order.
func (t *trail) follow(messages []Fields) *trail {
	if len(messages) != len(t.keys) {
		return t // a later middleware may restore the number
	}
	next := newTrail(messages, make([]messageKeys, len(messages)))
	found := make([]bool, len(messages))
	var copies, missing []int
	for place, fields := range messages {
		if from, ok := t.places[addressOf(fields)]; ok && !found[from] {
			next.keys[place] = t.keys[from]
			found[from] = true
		} else {
			copies = append(copies, place)
		}
	}
	for from := range found {
		if !found[from] {
			missing = append(missing, from)
		}
	}
	after := next.byPayload(copies)
	before := t.byPayload(missing)
	if slices.EqualFunc(after, before, func(place, from int) bool { return next.payloads[place] == t.payloads[from] }) {
		copies, missing = after, before
	}
	for i, place := range copies {
		next.keys[place] = t.keys[missing[i]]
	}
	return next
}

func (t *trail) byPayload(places []int) []int {
	return slices.SortedStableFunc(slices.Values(places), func(a, b int) int {
		return strings.Compare(t.payloads[a], t.payloads[b])
	})
}

// trails has a trail for each middleware of a call. It is empty if no keys can change places.
type trails []atomic.Pointer[trail]

func newTrails(messages []Fields, keys *[]messageKeys, middleware int) trails {
	if keys == nil || len(messages) < 2 {
		return nil
	}
	all := make(trails, middleware)
	first := newTrail(messages, *keys)
	for i := range all {
		all[i].Store(first)
	}
	return all
}

// behind wraps the function that the middleware at an index calls, if another middleware follows.
func (all trails) behind(index int, next AddFunc) AddFunc {
	if index+1 >= len(all) {
		return next
	}
	return func(ctx context.Context, a *Addition) ([]string, error) {
		if a != nil {
			all[index+1].Store(all[index].Load().follow(a.Messages))
		}
		return next(ctx, a)
	}
}

// options returns o with the keys of the messages that the last middleware has passed on.
func (all trails) options(o addOptions, messages []Fields) addOptions {
	if len(all) > 0 {
		o.own = &all[len(all)-1].Load().follow(messages).keys
	}
	return o
}
