package policy

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/streamd/streamd/resp"
)

// Policy has options for all streams whose key matches, and for their groups.
type Policy struct {
	Name   string
	Match  string // pattern for keys
	Group  string // pattern for groups; "": any group, and Values may include options of streams
	Whole  bool   // the policy was set in a keyspace with one shard, where a DLQ may have any name
	Values Values
}

// List has the policies of a keyspace, sorted by name. It never changes: With and Without return
// changed copies. The zero value has no policies.
//
// It caches resolved rules. So a List and its copies may only be used under the lock of the
// keyspace.
type List struct {
	// Revision is the revision of the cluster's policies, if the cluster keeps them for all its
	// shards. It is 0 if a shard has its own policies. With and Without do not keep it.
	Revision uint64

	policies []Policy
	rules    *rulesByPolicies
}

// MaxPolicies bounds the number of policies, because each new stream is compared with all of them.
const MaxPolicies = 1000

// rulesByPolicies caches the rules that streams and groups without options of their own share. The
// key is the list of policies that apply.
type rulesByPolicies struct {
	streams map[string]*StreamRules
	groups  map[string]*GroupRules
}

func newList(policies []Policy) List {
	if len(policies) == 0 {
		return List{}
	}
	return List{policies: policies, rules: &rulesByPolicies{map[string]*StreamRules{}, map[string]*GroupRules{}}}
}

// Len counts the policies.
func (l List) Len() int { return len(l.policies) }

// IsZero reports whether l has neither policies nor a cluster revision.
func (l List) IsZero() bool { return len(l.policies) == 0 && l.Revision == 0 }

// All returns the policies, sorted by name. The caller must not change them.
func (l List) All() []Policy { return l.policies }

func (l List) find(name string) (int, bool) {
	return slices.BinarySearchFunc(l.policies, name, func(p Policy, name string) int { return cmp.Compare(p.Name, name) })
}

// Get returns the policy with a name.
func (l List) Get(name string) (p Policy, ok bool) {
	if i, found := l.find(name); found {
		return l.policies[i], true
	}
	return Policy{}, false
}

// With returns a copy of l with p, which replaces a policy with the same name.
func (l List) With(p Policy) List {
	i, found := l.find(p.Name)
	all := slices.Clone(l.policies)
	if found {
		all[i] = p
	} else {
		all = slices.Insert(all, i, p)
	}
	return newList(all)
}

// Without returns a copy of l without the policy with this name.
func (l List) Without(name string) List {
	i, found := l.find(name)
	if !found {
		return l
	}
	return newList(slices.Delete(slices.Clone(l.policies), i, i+1))
}

// Missing returns the policies of l that are absent in other, or different there.
func (l List) Missing(other List) (list []Policy) {
	for i := range l.policies {
		p := &l.policies[i]
		if same, found := other.Get(p.Name); !found || !same.Equal(p) {
			list = append(list, *p)
		}
	}
	return list
}

// Equal reports whether p and other are the same.
func (p *Policy) Equal(other *Policy) bool {
	return p.Name == other.Name && p.Match == other.Match && p.Group == other.Group &&
		p.Whole == other.Whole && p.Values.Equal(other.Values)
}

// Applies reports whether p may affect the stream at key or its groups.
func (p *Policy) Applies(key string) bool { return resp.Match([]byte(p.Match), []byte(key)) }

// applying returns the policies that have options of scope s for the stream at key, or for a group
// of it. id identifies this selection of policies.
func (l List) applying(s Scope, key, group string) (chosen []*Policy, id []byte) {
	if len(l.policies) == 0 {
		return nil, nil
	}
	k, g := []byte(key), []byte(group)
	for i := range l.policies {
		p := &l.policies[i]
		if !p.Values.has(s) || !resp.Match([]byte(p.Match), k) || p.Group != "" && (s == OfStreams || !resp.Match([]byte(p.Group), g)) {
			continue
		}
		chosen = append(chosen, p)
		id = binary.AppendUvarint(id, uint64(i))
	}
	return chosen, id
}

// StreamRules returns the rules in force for the stream at key, nil if there are none. own has the
// stream's own options.
func (l List) StreamRules(key string, own Values) *StreamRules {
	chosen, id := l.applying(OfStreams, key, "")
	r := resolver{own, chosen}
	switch {
	case own.Len() > 0:
		return r.streamRules()
	case len(chosen) == 0:
		return nil
	}
	return remembered(l.rules.streams, id, r.streamRules)
}

// GroupRules returns the rules in force for a group of the stream at key, nil if there are none.
// own has the group's own options.
func (l List) GroupRules(key, group string, own Values) *GroupRules {
	chosen, id := l.applying(OfGroups, key, group)
	r := resolver{own, chosen}
	switch {
	case own.Len() > 0:
		return r.groupRules()
	case len(chosen) == 0:
		return nil
	}
	return remembered(l.rules.groups, id, r.groupRules)
}

// SetsRetry reports whether a policy switches RETRY on for a group that the stream at key may get.
func (l List) SetsRetry(key string) bool {
	for i := range l.policies {
		p := &l.policies[i]
		if v, ok := p.Values.value(Retry); ok && (v.Text == yes || p.Group == "") && p.Applies(key) {
			return v.Text == yes
		}
	}
	return false
}

func remembered[R any](known map[string]*R, id []byte, resolve func() *R) *R {
	r, ok := known[string(id)]
	if !ok {
		r = resolve()
		known[string(id)] = r
	}
	return r
}

// Explain returns all options of scope s with the values in force, in the order of the table. The
// values are those of the stream at key or, if s is OfGroups, those of the named group. own has the
// options set on that stream or group itself. Options that came after 0.4.0 are left out unless
// they are set, so that replies about other streams and groups stay as they were.
func (l List) Explain(s Scope, key, group string, own Values) []Setting {
	chosen, _ := l.applying(s, key, group)
	r := resolver{own, chosen}
	options := Options(s)
	all := make([]Setting, 0, len(options))
	for _, o := range options {
		if setting := r.resolve(o); table[o].Since < 5 || setting.set || setting.from != nil {
			all = append(all, setting)
		}
	}
	return all
}
