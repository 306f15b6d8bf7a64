package queue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// jobField has the name of a job, also in the libraries for Python and Node.
const jobField = "job"

// Name returns the name of the message's [Job], or "" if it has none.
func (m *Message) Name() string { return m.Fields[jobField] }

// Job is a kind of work with a name and a payload of type T. Define it once, and share it between
// producers and workers. It is not bound to a queue.
//
// Its messages have the name in the field "job", and the payload as JSON in the field "data".
//
// The With methods give a job its own key, attempts, backoff and time limit.
type Job[T any] struct {
	name   string
	keys   *jobKeys[T] // may be nil; never changes
	limits *jobLimits  // likewise
}

// NewJob defines a job. It panics if the name is empty.
func NewJob[T any](name string) Job[T] {
	if name == "" {
		panic("queue: the name of a job is empty")
	}
	return Job[T]{name: name}
}

func (j Job[T]) require(holds bool, complaint string) {
	if !holds {
		panic(fmt.Sprintf("queue: the job %q %s", j.name, complaint))
	}
}

// copyOf returns a copy of *p, or a zero value if p is nil.
func copyOf[T any](p *T) *T {
	if p == nil {
		return new(T)
	}
	return new(*p)
}

// Name returns the name of the job.
func (j Job[T]) Name() string { return j.name }

var errZeroJob = errors.New("the job has no name: define it with NewJob")

// Encode returns the fields of a message of this job, for a result, an outbox or a test. It refuses
// a payload that [Job.Decode] could not read.
func (j Job[T]) Encode(payload T) (Fields, error) {
	if j.name == "" {
		return nil, errZeroJob
	}
	fields, err := JSON(&payload) // a method MarshalJSON may have a pointer receiver
	if err != nil {
		return nil, fmt.Errorf("job %q: %w", j.name, err)
	}
	if fields[jsonField] == "{}" && hidesAllFields(reflect.TypeOf(payload)) {
		return nil, fmt.Errorf("job %q: %T has no exported field, so JSON would lose the payload", j.name, payload)
	}
	if err := json.Unmarshal([]byte(fields[jsonField]), new(T)); err != nil {
		return nil, fmt.Errorf("job %q: a worker could not read the payload: %w", j.name, err)
	}
	fields[jobField] = j.name
	return fields, nil
}

// hidesAllFields reports whether t is, or points to, a struct with only unexported fields.
func hidesAllFields(t reflect.Type) bool {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()) {
		return false
	}
	return t.NumField() > 0 && !slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}

// Decode returns the payload in the fields of a message. Its error is [Permanent].
func (Job[T]) Decode(fields Fields) (payload T, err error) {
	err = decodeJSON(fields, &payload)
	return payload, err
}

// Add is [Queue.Add] for a message of this job.
func (j Job[T]) Add(ctx context.Context, q *Queue, payload T, options ...AddOption) (id string, err error) {
	fields, err := j.Encode(payload)
	if err != nil {
		return "", q.addError(err)
	}
	return q.Add(ctx, fields, append(slices.Clip(options), j.keysOf(payload))...)
}

// AddMany is [Queue.AddMany] for messages of this job. It adds none if it cannot encode all.
func (j Job[T]) AddMany(ctx context.Context, q *Queue, payloads []T, options ...AddOption) (ids []string, err error) {
	messages := make([]Fields, len(payloads))
	for i, payload := range payloads {
		if messages[i], err = j.Encode(payload); err != nil {
			return make([]string, len(payloads)), q.addError(fmt.Errorf("index %d: %w", i, err))
		}
	}
	return q.AddMany(ctx, messages, append(slices.Clip(options), j.keysOf(payloads...))...)
}

// Schedule is [Queue.Schedule] for a message of this job. name is that of the schedule. Its
// messages have no key.
func (j Job[T]) Schedule(
	ctx context.Context, q *Queue, name string, rule Rule, payload T, options ...ScheduleOption,
) (next time.Time, err error) {
	fields, err := j.Encode(payload)
	if err != nil {
		return next, fmt.Errorf("schedule %q in %s: %w", name, q.stream, err)
	}
	return q.Schedule(ctx, name, rule, fields, options...)
}

// Handle returns the route that gives the messages of this job to handle. A message whose payload
// does not decode becomes a dead letter at once. Handle panics if handle is nil.
func (j Job[T]) Handle(handle func(ctx context.Context, m *Message, payload T) error) Route {
	if handle == nil {
		panic(fmt.Sprintf("queue: the handler of the job %q is nil", j.name))
	}
	return Route{j.name, j.limits.around(j.name, Typed(handle)), copyOf(j.limits).timeout}
}
