package command

import (
	"bytes"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

// A policy can delete the entries of every stream that it matches, or send them to its DLQ. So a
// user who sets, replaces or deletes one must be allowed to read and write all keys that it can
// match, and to write all keys that its DLQ can stand for.

// maxCheckedPatternBytes bounds the patterns whose keys are compared with a user's. A longer
// pattern counts as one that matches every key.
const maxCheckedPatternBytes = 4096

func elementsOf(pattern string) [][]byte {
	if len(pattern) > maxCheckedPatternBytes {
		pattern = "*"
	}
	return resp.PatternElements([]byte(pattern))
}

// policyKeys returns the keys that the policy of an XPOLICY SET reaches.
func policyKeys(args [][]byte) []acl.KeySet {
	var op machine.Op
	if _, err := parseXPolicySet(args, &op); err != nil {
		return nil
	}
	p := streams.PolicyOf(&op)
	return keysOfPolicy(&p)
}

func keysOfPolicy(p *policy.Policy) []acl.KeySet {
	match := elementsOf(p.Match)
	sets := []acl.KeySet{{Elements: match, Reads: true, Writes: true}}
	if dlq, named := p.Values.Get(policy.DeadLetters); named {
		for _, tagged := range taggedForms(match) {
			sets = append(sets, acl.KeySet{Elements: deadLetterPattern(dlq, match, tagged), Writes: true})
		}
	}
	return sets
}

// taggedForms returns patterns for the results of policy.Tagged with all keys that match.
func taggedForms(match [][]byte) [][][]byte {
	open, end := []byte("{"), []byte("}")
	braced := slices.Concat([][]byte{open}, match, [][]byte{end})
	at := slices.IndexFunc(match, func(e []byte) bool { return resp.Match(e, open) })
	switch {
	case at < 0: // no key has a hash tag
		return [][][]byte{braced}
	case bytes.Equal(match[at], open) && slices.ContainsFunc(match[at:], func(e []byte) bool { return bytes.Equal(e, end) }) &&
		!resp.Match(match[at+1], end): // every key has one
		return [][][]byte{match}
	}
	return [][][]byte{match, braced}
}

// deadLetterPattern is policy.DeadLetterKey for a pattern of keys.
func deadLetterPattern(dlq string, match, tagged [][]byte) (elements [][]byte) {
	for ; dlq != ""; dlq = dlq[1:] {
		switch {
		case len(elements) > maxCheckedPatternBytes:
			return append(elements, []byte("*"))
		case strings.HasPrefix(dlq, "{*}"):
			elements, dlq = append(elements, tagged...), dlq[2:]
		case dlq[0] == '*':
			elements = append(elements, match...)
		case strings.ContainsAny(dlq[:1], `?[\`):
			elements = append(elements, []byte{'\\', dlq[0]})
		default:
			elements = append(elements, []byte{dlq[0]})
		}
	}
	return elements
}

// PolicyDeniedTo returns the permission that u lacks to replace or delete a policy with this
// command, nil if there is none.
func (s *Spec) PolicyDeniedTo(u *acl.User, p *policy.Policy) *acl.Denial {
	return u.Denies(&acl.Need{Command: s.ID, KeySets: keysOfPolicy(p)})
}

// PoliciesShownTo returns the policies that match only keys which u may read with this command. If
// u is nil, it returns all.
func (s *Spec) PoliciesShownTo(u *acl.User, all policy.List) []policy.Policy {
	return slices.DeleteFunc(slices.Clone(all.All()), func(p policy.Policy) bool {
		return u != nil && !u.MayUseAll(s.ID, &acl.KeySet{Elements: elementsOf(p.Match), Reads: true})
	})
}
