package policy

import (
	"slices"
)

// LetterTTL returns the TTL that policies give to a dead letter of the stream `queue` in the stream
// dlq, 0 for none. Policies that also match the queue are ignored. spared reports whether the TTL
// in force for dlq comes from such an ignored policy.
func (l List) LetterTTL(dlq, queue string) (ms int64, spared bool) {
	r, spared := l.forLetter(TTL, dlq, queue)
	return r.number(TTL), spared
}

// LetterKeep is LetterTTL for KEEP. It returns -1 for forever.
func (l List) LetterKeep(dlq, queue string) (ms int64, spared bool) {
	r, spared := l.forLetter(Keep, dlq, queue)
	if r.resolve(Keep).Text == forever {
		return -1, spared
	}
	return r.number(Keep), spared
}

func (l List) forLetter(o Option, dlq, queue string) (r resolver, spared bool) {
	r.policies, _ = l.applying(OfStreams, dlq, "")
	spared = r.resolve(o).AlsoFor(queue)
	r.policies = slices.DeleteFunc(r.policies, func(p *Policy) bool { return p.Applies(queue) })
	return r, spared
}

// AlsoFor reports whether the value comes from a policy that also matches another key.
func (s Setting) AlsoFor(key string) bool { return s.from != nil && s.from.Applies(key) }
