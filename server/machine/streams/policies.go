package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Options come from two places. A stream or group has its own options, which are part of its value.
// Policies set options for all streams and groups whose names match. The options in force follow
// from both. They are cached in StreamBody.Rules and Group.Rules, and govern recomputes them
// whenever either source changes. A change of the policies reaches each stream before the stream is
// next read (server/machine/rollout.go).

const errManyPolicies resp.Error = "ERR there are 1000 policies: delete one, or have one match more"

// optionsOf returns the options that op sets, and whether they belong to streams or groups.
func optionsOf(op *machine.Op) ([][]byte, policy.Scope) {
	switch op.Kind {
	case machine.XCfgSet:
		return op.Args, policy.OfStreams
	case machine.XGroupCreate, machine.XGroupCfgSet:
		return op.Args, policy.OfGroups
	case machine.XPolicySet:
		if len(op.Args) < 2 {
			return nil, 0
		}
		if len(op.Args[1]) > 0 {
			return op.Args[2:], policy.OfGroups
		}
		return op.Args[2:], policy.OfStreams | policy.OfGroups
	}
	return nil, 0
}

// levelOfOptions returns the feature level that a program needs to understand the options in op.
func levelOfOptions(op *machine.Op) int {
	pairs, _ := optionsOf(op)
	return policy.Level(pairs)
}

// checkOptions returns an error if the options of op are not in the canonical form that the parser
// produces.
func checkOptions(op *machine.Op) error {
	if op.Kind == machine.SetPolicies {
		if len(op.Args) != 1 {
			return policy.ErrDamaged
		}
		_, err := machine.ReadPolicies(op.Args[0])
		return err
	}
	pairs, scope := optionsOf(op)
	if len(pairs) == 0 {
		return nil
	}
	if op.Flags&machine.Corrected != 0 {
		pairs, _ = policy.Revise(pairs)
	}
	_, err := policy.Values{}.Changed(pairs, scope)
	return err
}

func fitsOptions(op *machine.Op) bool { return checkOptions(op) == nil }

func fitsSomeOptions(op *machine.Op) bool { return len(op.Args) > 0 && fitsOptions(op) }

func fitsPolicy(op *machine.Op) bool { return len(op.Key) > 0 && len(op.Args) >= 4 && fitsOptions(op) }

// changeOptions returns old with the changes that op makes. From feature level 4 on, paths and
// filters get the revised grammar, and durations that look like months keep their spelling.
func changeOptions(op *machine.Op, old policy.Values) policy.Values {
	pairs, scope := optionsOf(op)
	if len(pairs) == 0 {
		return old
	}
	for _, x := range op.Minutes {
		for i := 0; i < len(pairs); i += 2 {
			if string(pairs[i]) == x.Option && op.UseLevel4() {
				pairs[i+1] = []byte(x.Given) // in op, so that it is logged
			}
		}
	}
	if revised, differs := policy.Revise(pairs); differs && op.UseLevel4() {
		pairs = revised
	}
	options, err := old.Changed(pairs, scope)
	if err != nil {
		panic("machine: options that do not fit: " + err.Error())
	}
	return options
}

// streamRules returns the rules in force for o. If o is nil, it returns those for a new stream at
// key.
func streamRules(m *machine.Machine, o *machine.Object, key []byte) *policy.StreamRules {
	if o != nil {
		return o.Rules
	}
	return rulesAt(m, key)
}

func rulesAt(m *machine.Machine, key []byte) *policy.StreamRules {
	if m.PoliciesInForce().Len() == 0 {
		return nil
	}
	return m.PoliciesInForce().StreamRules(string(key), policy.Values{})
}

// govern computes the rules in force for o and its groups from their own options and the policies.
// It reports whether readers may get more entries than before. The caller has called WillChange.
func govern(m *machine.Machine, o *machine.Object) (more bool) {
	governStream(m, o)
	if o.Groups.Len() == 0 {
		return false
	}
	type change struct {
		group []byte
		rules *policy.GroupRules
	}
	// The changes wait until the loop has ended: if an image shares the groups, each change copies
	// a group.
	var changes []change
	o.Groups.Ascend(func(g *groups.Group) bool {
		if rules := groupRules(m, o, g); rules != g.Rules() {
			changes = append(changes, change{g.Name(), rules})
		}
		return true
	})
	for _, c := range changes {
		more = setRules(m, o, o.Groups.Get(c.group), c.rules) || more
	}
	return more
}

// governStream is govern for o without its groups.
func governStream(m *machine.Machine, o *machine.Object) {
	before := o.Rules
	o.Rules = nil
	if own := o.Stream.Options(); own.Len() > 0 || m.PoliciesInForce().Len() > 0 {
		o.Rules = m.PoliciesInForce().StreamRules(o.Key(), own)
	}
	if o.Rules != before {
		invalidateCensus(o)
		newRules(m, o, before)
	}
	if m.AtMS() != 0 {
		followTrace(m, o)
		reviewSpared(o)
		reviewLetters(o)
	}
}

// governGroup is govern for one group, which the caller may change.
func governGroup(m *machine.Machine, o *machine.Object, g *groups.Group) (more bool) {
	return setRules(m, o, g, groupRules(m, o, g))
}

func groupRules(m *machine.Machine, o *machine.Object, g *groups.Group) *policy.GroupRules {
	if m.PoliciesInForce().Len() == 0 && g.Options().Len() == 0 {
		return nil
	}
	return m.PoliciesInForce().GroupRules(o.Key(), string(g.Name()), g.Options())
}

// setRules puts rules in force for g.
func setRules(m *machine.Machine, o *machine.Object, g *groups.Group, rules *policy.GroupRules) (more bool) {
	before := g.Rules()
	if before == nil && rules == nil && g.Flow() == nil {
		return false
	}
	g.SetRules(rules)
	invalidateCensus(o)
	if g.NumStuck() > 0 && m.AtMS() != 0 {
		reviewStuck(m, o, g, before)
	}
	if m.AtMS() != 0 {
		more = regulate(m, o, g, before)
	}
	if rules == nil || rules.VisibilityMS == 0 || before != nil && before.VisibilityMS > 0 {
		return more
	}
	// While a snapshot is read, atMS is 0: the snapshot has the new times already.
	if _, held := g.HeldBound(); held && m.AtMS() != 0 {
		g.Restart(m.AtMS(), math.MaxInt64)
	}
	return more || g.NumNacked() > 0
}

// PolicyOf returns the policy that an XPolicySet sets.
func PolicyOf(op *machine.Op) policy.Policy {
	return policy.Policy{
		Name:   string(op.Key),
		Match:  string(op.Args[0]),
		Group:  string(op.Args[1]),
		Whole:  op.Flags&machine.PolicyWhole != 0,
		Values: changeOptions(op, policy.Values{}),
	}
}

// applySetPolicies takes over policies of another shard. It keeps the current policies if their
// revision is the same or newer.
func applySetPolicies(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	all, err := machine.ReadPolicies(op.Args[0])
	if err != nil {
		panic("machine: policies that do not fit: " + err.Error())
	}
	w.OK()
	if all.Revision <= m.Policies().Revision {
		return 0
	}
	m.HoldPolicies(op)
	m.SetPolicies(all, append(m.Policies().Missing(all), all.Missing(m.Policies())...)...)
	return machine.Changed
}

func applyXPolicySet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	p := PolicyOf(op)
	old, replaces := m.Policies().Get(p.Name)
	switch {
	case replaces && p.Equal(&old):
		w.OK()
		return 0
	case !replaces && m.Policies().Len() >= policy.MaxPolicies:
		return machine.Refuse(w, errManyPolicies)
	}
	if err := checkDeadLetters(m, op); err != nil {
		return machine.Refuse(w, err)
	}
	if !replaces {
		old = p
	}
	m.HoldPolicies(op)
	m.SetPolicies(m.Policies().With(p), old, p)
	w.OK()
	return machine.Changed
}

func applyXPolicyDel(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	old, found := m.Policies().Get(string(op.Key))
	if !found {
		w.Int(0)
		return 0
	}
	m.SetPolicies(m.Policies().Without(old.Name), old)
	w.Int(1)
	return machine.Changed
}

func applyXGroupCfgSet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, g, err := namedGroup(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	options := changeOptions(op, g.Options())
	if options.Equal(g.Options()) {
		w.OK()
		return 0
	}
	if err := checkDeadLetters(m, op); err != nil {
		return machine.Refuse(w, err)
	}
	w.OK()
	g = changeGroup(m, o, op.Group)
	g.SetOptions(options)
	if governGroup(m, o, g) {
		m.Changed(op.DB, op.Key, machine.Ready)
	}
	return machine.Changed
}
