package policy

import (
	"slices"
)

// LetterTTL returns the TTL that policies give to a dead letter of the stream `queue` in the stream
// dlq, 0 for none. Policies that also match the queue are ignored. spared reports whether the TTL
// in force for dlq comes from such an ignored policy.
func (l List) LetterTTL(dlq, queue string) (ms int64, spared bool) {
	chosen, _ := l.applying(OfStreams, dlq, "")
	spared = resolver{policies: chosen}.resolve(TTL).AlsoFor(queue)
	chosen = slices.DeleteFunc(chosen, func(p *Policy) bool { return p.Applies(queue) })
	return resolver{policies: chosen}.number(TTL), spared
}

// AlsoFor reports whether the value comes from a policy that also matches another key.
func (s Setting) AlsoFor(key string) bool { return s.from != nil && s.from.Applies(key) }
