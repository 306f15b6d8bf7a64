package queue

import (
	"errors"
	"reflect"
	"strings"
)

// origins lets the keys of jobs follow their messages through middleware. A field for the keys
// would be signed or encrypted with the others. So a message is known by its marks, which map to
// its index in the call.
type origins map[any]int

// marks returns the addresses of a message, its payload and its name. A copy shares the last two.
func marks(fields Fields) []any {
	address := func(v any) any { return reflect.ValueOf(v).UnsafePointer() }
	return []any{address(fields), address(fields[jsonField]), address(fields[jobField])}
}

// markOrigins gives the name in each message its own address, and notes all marks.
func markOrigins(messages []Fields) origins {
	o := origins{}
	for i, fields := range messages {
		fields[jobField] = strings.Clone(fields[jobField])
		for _, mark := range marks(fields) {
			o[mark] = i
		}
	}
	return o
}

// indexOf returns the index that a message had in the call, or -1 if it is built anew.
func (o origins) indexOf(fields Fields) int {
	for _, mark := range marks(fields) {
		if i, ok := o[mark]; ok {
			return i
		}
	}
	return -1
}

// follow returns the options of the call with their keys in the order of messages.
func (o origins) follow(messages []Fields, options addOptions) (addOptions, error) {
	if options.own == nil {
		return options, nil
	}
	keys := make([]messageKeys, len(messages))
	claims := map[int]int{}
	for _, fields := range messages {
		claims[o.indexOf(fields)]++
	}
	found := map[int]bool{}
	for place, fields := range messages {
		i := o.indexOf(fields)
		if i < 0 || claims[i] > 1 { // one message may be the template of others
			i = place
		}
		keys[place] = (*options.own)[i]
		found[i] = true
	}
	if len(found) < len(messages) {
		return options, errors.New("middleware must pass on each job with a key once, and a rebuilt one in its place")
	}
	options.own = &keys
	return options, nil
}
