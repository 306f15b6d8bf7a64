package queue

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// jobKeys has the functions that give the keys of a payload. Each may be nil.
type jobKeys[T any] struct {
	idempotency, unique func(T) string
	quiet               time.Duration // if positive, unique is for Debounce
}

// WithIdempotencyKey returns a copy of the job that adds each payload with an [IdempotencyKey]. The
// key counts only among jobs of this name, and must not be empty. An IdempotencyKey in a call wins.
//
// Like all With methods of a Job, it panics for an argument that cannot work.
func (j Job[T]) WithIdempotencyKey(key func(payload T) string) Job[T] {
	j.require(key != nil, "needs a function for its key")
	j.keys = copyOf(j.keys)
	j.keys.idempotency = key
	return j
}

// WithUnique is like [Job.WithIdempotencyKey], for [Unique].
func (j Job[T]) WithUnique(key func(payload T) string) Job[T] { return j.withName(key, 0) }

// WithDebounce is like [Job.WithIdempotencyKey], for [Debounce].
func (j Job[T]) WithDebounce(key func(payload T) string, d time.Duration) Job[T] {
	j.require(d > 0, "needs a positive wait for WithDebounce")
	return j.withName(key, d)
}

func (j Job[T]) withName(key func(T) string, quiet time.Duration) Job[T] {
	j.require(key != nil, "needs a function for its key")
	j.keys = copyOf(j.keys)
	j.require(j.keys.unique == nil || (j.keys.quiet > 0) == (quiet > 0), "cannot have both WithUnique and WithDebounce")
	j.keys.unique = key
	j.keys.quiet = quiet
	return j
}

// messageKeys has the keys of one message. An empty one has no effect.
type messageKeys struct{ idempotency, unique string }

// keysOf returns an option with the keys of these payloads. It has to follow the options of the
// call, which win.
func (j Job[T]) keysOf(payloads ...T) AddOption {
	return func(o *addOptions) {
		if j.keys == nil {
			return
		}
		keys := *j.keys
		if o.key != "" {
			keys.idempotency = nil
		}
		if o.unique || o.debounce {
			keys.unique = nil
		} else {
			o.quiet = keys.quiet
		}
		list := make([]messageKeys, len(payloads))
		o.own = &list
		for i, payload := range payloads {
			idempotency, err1 := j.spell(keys.idempotency, payload)
			unique, err2 := j.spell(keys.unique, payload)
			o.err = cmp.Or(err1, err2)
			if o.err != nil {
				return
			}
			list[i] = messageKeys{idempotency, unique}
		}
	}
}

// spell returns a key as the libraries for Python and Node spell it too. The length keeps the job
// "a" with the key "b:c" apart from "a:b" with "c".
func (j Job[T]) spell(key func(T) string, payload T) (string, error) {
	if key == nil {
		return "", nil
	}
	text := key(payload)
	if text == "" {
		return "", fmt.Errorf("job %q: the key of a payload is empty", j.name)
	}
	return fmt.Sprintf("job:%d:%s:%s", len(j.name), j.name, text), nil
}

// followKeys returns the keys of a batch of debounced jobs in the order in which middleware has
// passed it on. They move only if those are the very maps that it was handed, with their payloads.
//
// Other keys stay in their places, because they refuse a message: if a repetition of the batch gave
// them to other messages, it would lose jobs.
func followKeys(keys []messageKeys, originals, handed, passed []Fields) []messageKeys {
	if slices.ContainsFunc(keys, func(k messageKeys) bool { return k.idempotency != "" }) {
		return keys
	}
	places := make(map[uintptr]int, len(handed))
	for i, fields := range handed {
		places[reflect.ValueOf(fields).Pointer()] = i
	}
	moved := make([]messageKeys, len(passed))
	for i, fields := range passed {
		address := reflect.ValueOf(fields).Pointer()
		from, ok := places[address]
		if !ok || fields[jsonField] != originals[from][jsonField] {
			return keys
		}
		delete(places, address)
		moved[i] = keys[from]
	}
	return moved
}
