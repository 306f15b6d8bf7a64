package cluster

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/streamd/streamd/internal/policy"
)

// In a cluster with several shards the meta group keeps their policies. Each change raises the
// revision of the policies. A cluster that is made from a backup continues from the old cluster's
// revision. A shard takes over policies whose revision is higher than its own.

const (
	// policiesLevel is the feature level that introduced policies in the meta group.
	policiesLevel = 2
	// maxPolicyBytes bounds all policies together, as policy.List encodes them.
	maxPolicyBytes = 512 << 10
)

// metaPolicies are the policies in the state of the meta group.
type metaPolicies struct{ policy.List }

// metaPolicy is a policy in JSON.
type metaPolicy struct {
	Name    metaText            `json:"name"`
	Match   metaText            `json:"match,omitempty"`
	Group   metaText            `json:"group,omitempty"`
	Options map[string]metaText `json:"options,omitempty"` // values by the names of their options
}

// metaText is a text that comes from a client. JSON cannot represent invalid UTF-8, and escapes
// some other characters with six bytes each. So the text is written as an array with one Base64
// string if it is invalid UTF-8, or if that form is shorter.
type metaText string

// MarshalJSON implements json.Marshaler.
func (t metaText) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(t)) {
		text, err := json.Marshal(string(t))
		if err != nil || len(text) <= len(`[""]`)+base64.StdEncoding.EncodedLen(len(t)) {
			return text, err
		}
	}
	return json.Marshal([1][]byte{[]byte(t)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *metaText) UnmarshalJSON(b []byte) error {
	if !bytes.HasPrefix(b, []byte("[")) {
		return json.Unmarshal(b, (*string)(t))
	}
	var raw [][]byte
	if err := json.Unmarshal(b, &raw); err != nil || len(raw) != 1 {
		return errors.New("a text that is neither a string nor an array with its Base64")
	}
	*t = metaText(raw[0])
	return nil
}

// is reports whether m stands for p.
func (m *metaPolicy) is(p *policy.Policy) bool {
	o := toMeta(p)
	return m.Name == o.Name && m.Match == o.Match && m.Group == o.Group && maps.Equal(m.Options, o.Options)
}

// toMeta returns p as the meta group keeps it.
func toMeta(p *policy.Policy) metaPolicy {
	m := metaPolicy{Name: metaText(p.Name), Match: metaText(p.Match), Group: metaText(p.Group), Options: map[string]metaText{}}
	for _, v := range p.Values.All() {
		m.Options[v.StoredName()] = metaText(v.Text)
	}
	return m
}

// policy decodes m.
func (m *metaPolicy) policy() (p policy.Policy, err error) {
	p = policy.Policy{Name: string(m.Name), Match: string(m.Match), Group: string(m.Group)}
	scope := policy.OfGroups
	if p.Group == "" {
		scope |= policy.OfStreams
	}
	var pairs [][]byte
	for _, name := range slices.Sorted(maps.Keys(m.Options)) {
		pairs = append(pairs, []byte(name), []byte(m.Options[name]))
	}
	p.Values, err = p.Values.Changed(pairs, scope)
	if err == nil && (p.Name == "" || p.Match == "") {
		err = errors.New("it has no name, or matches nothing")
	}
	if err != nil {
		return p, fmt.Errorf("policy %.64q: %w", m.Name, err)
	}
	return p, nil
}

// metaPoliciesJSON is the JSON form of metaPolicies.
type metaPoliciesJSON struct {
	Revision uint64       `json:"revision"`
	List     []metaPolicy `json:"list"`
}

// MarshalJSON implements json.Marshaler.
func (l metaPolicies) MarshalJSON() ([]byte, error) {
	out := metaPoliciesJSON{l.Revision, []metaPolicy{}}
	for _, p := range l.All() {
		out.List = append(out.List, toMeta(&p))
	}
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *metaPolicies) UnmarshalJSON(b []byte) error {
	var in metaPoliciesJSON
	if err := decodeKnown(b, &in); err != nil {
		return err
	}
	all := policy.List{}
	for i := range in.List {
		p, err := in.List[i].policy()
		if err != nil {
			return err
		}
		all = all.With(p)
	}
	all.Revision = in.Revision
	if all.Revision == 0 || all.Len() != len(in.List) {
		return errors.New("policies without a revision, or two of a name")
	}
	l.List = all
	return nil
}

// setPolicy adds a policy, or replaces the one with the same name.
func (s *metaState) setPolicy(m *metaPolicy) (changed bool, err error) {
	p, err := m.policy()
	if err != nil {
		return false, err
	}
	if old, known := s.Policies.Get(p.Name); known && old.Equal(&p) {
		return false, nil
	}
	return true, s.replacePolicies(s.Policies.With(p))
}

// deletePolicy deletes the policy with a name, if there is one.
func (s *metaState) deletePolicy(name string) (changed bool, err error) {
	if _, known := s.Policies.Get(name); !known {
		return false, nil
	}
	return true, s.replacePolicies(s.Policies.Without(name))
}

func (s *metaState) replacePolicies(all policy.List) error {
	switch {
	case len(s.Shards) < 2:
		return errors.New("the only shard of this cluster has its policies itself")
	case s.Level < policiesLevel:
		return fmt.Errorf("the cluster has feature level %d, and its policies need %d", s.Level, policiesLevel)
	}
	all.Revision = s.Policies.Revision + 1
	s.Policies.List = all
	return nil
}

// checkPolicies returns an error if there are too many policies. It is not part of apply, because a
// later release may allow more.
func (s *metaState) checkPolicies() error {
	switch n := s.Policies.Len(); {
	case n > policy.MaxPolicies:
		return fmt.Errorf("there are %d policies: delete one, or have one match more", policy.MaxPolicies)
	case len(s.Policies.Append(nil)) > maxPolicyBytes:
		return fmt.Errorf("the policies would have more than %d bytes: delete one, or have one match more", maxPolicyBytes)
	}
	return nil
}
