package queue

import "sync"

// origins lets the keys of a batch follow their payloads through middleware. A field for the keys
// would be signed or encrypted with the others.
type origins struct {
	messages []Fields // as the caller gave them
	keys     []messageKeys

	mu   sync.Mutex
	sent map[string]keyOrder // by stream; middleware may pass a batch on several times
}

// keyOrder has the keys that a stream has got last.
type keyOrder struct {
	keys []messageKeys
	// fixed is set once a payload was new. A message may then be built from another one, so the keys
	// stay in their places. Other keys in a later attempt would lose jobs.
	fixed bool
}

func newOrigins(messages []Fields, keys []messageKeys) *origins {
	return &origins{messages: messages, keys: keys, sent: map[string]keyOrder{}}
}

// keysOf returns the keys of the messages that middleware has passed on.
func (o *origins) keysOf(a *Addition) []messageKeys {
	o.mu.Lock()
	defer o.mu.Unlock()
	order, repeated := o.sent[a.Stream]
	if !repeated {
		order.keys = o.keys
	}
	if moved := o.byPayload(a.Messages); moved != nil && !order.fixed {
		order.keys = moved
	} else {
		order.fixed = true
	}
	o.sent[a.Stream] = order
	return order.keys
}

// byPayload returns the keys that the payloads had in the call, or nil if any payload is new.
func (o *origins) byPayload(messages []Fields) []messageKeys {
	waiting := map[string][]messageKeys{}
	for i, fields := range o.messages {
		waiting[fields[jsonField]] = append(waiting[fields[jsonField]], o.keys[i])
	}
	moved := make([]messageKeys, len(messages))
	for i, fields := range messages {
		same := waiting[fields[jsonField]]
		if len(same) == 0 {
			return nil
		}
		moved[i] = same[0]
		waiting[fields[jsonField]] = same[1:]
	}
	return moved
}
