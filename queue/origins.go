package queue

import (
	"reflect"
	"slices"
)

// origins lets the keys of a batch follow its messages through middleware. A field for the keys
// would be signed or encrypted with the others.
type origins struct {
	keys      []messageKeys
	addresses []any
	payloads  []string
}

// originsOf notes a batch before middleware gets it.
func originsOf(messages []Fields, keys []messageKeys) *origins {
	o := &origins{keys: keys}
	for _, fields := range messages {
		o.addresses = append(o.addresses, reflect.ValueOf(fields).UnsafePointer())
		o.payloads = append(o.payloads, fields[jsonField])
	}
	return o
}

// follow returns the keys in the order of the messages that middleware has passed on. They move only
// if the batch still has all its messages, or all its payloads: anything less may be a message that
// was built from another one.
func (o *origins) follow(messages []Fields) []messageKeys {
	now := originsOf(messages, nil)
	if slices.Equal(now.payloads, o.payloads) {
		return o.keys
	}
	if keys, ok := rearrange(o.keys, o.addresses, now.addresses); ok {
		return keys
	}
	if keys, ok := rearrange(o.keys, o.payloads, now.payloads); ok {
		return keys
	}
	return o.keys
}

// rearrange moves the keys as their marks have moved. It fails if a mark is new.
func rearrange[M comparable](keys []messageKeys, before, after []M) (moved []messageKeys, ok bool) {
	waiting := map[M][]messageKeys{}
	for i, mark := range before {
		waiting[mark] = append(waiting[mark], keys[i])
	}
	for _, mark := range after {
		if len(waiting[mark]) == 0 {
			return nil, false
		}
		moved = append(moved, waiting[mark][0])
		waiting[mark] = waiting[mark][1:]
	}
	return moved, true
}
