package machine

import (
	"errors"
	"strings"

	"github.com/streamd/streamd/internal/policy"
)

// The policies set options for all streams and groups whose names match (package streams). This
// package stores the policies because snapshots contain them, and because a policy change must
// reach each stream before the stream is next read (rollout.go).

// encodePolicies returns the policies in the form of snapshots, "" if there are none.
func (m *Machine) encodePolicies() string {
	if m.Policies().IsZero() {
		return ""
	}
	return string(m.Policies().Append(nil))
}

// ReadPolicies reads what encodePolicies has returned.
func ReadPolicies(encoded []byte) (policy.List, error) {
	all, rest, err := policy.ReadList(encoded)
	if err == nil && (len(rest) > 0 || all.IsZero()) {
		err = policy.ErrDamaged
	}
	return all, err
}

// Policies returns the policies. Reading them needs the lock of the machine, except for reading the
// revision or a result of All.
func (m *Machine) Policies() policy.List {
	if m.imports.suspending {
		return m.imports.suspended
	}
	return m.policies
}

// PoliciesInForce returns the policies that govern streams: none while they are suspended.
func (m *Machine) PoliciesInForce() policy.List { return m.policies }

// HoldPolicies suspends the policies if the keys are copied from another server, because they would
// make the copy differ. They take effect when the keys become this server's own. Policies that come
// with files stay in force, because the streams in the files depend on them.
func (m *Machine) HoldPolicies(op *Op) {
	copying := (m.source.Partial || m.source.ID != "") && !strings.HasPrefix(m.source.Addr, FromFiles)
	all := m.policies
	if copying && !m.imports.suspending && op.UseLevel4() {
		m.SetPolicies(policy.List{}, all.All()...)
		m.imports.suspending, m.imports.suspended = true, all
	}
}

// releasePolicies puts the suspended policies in force.
func (m *Machine) releasePolicies() {
	all := m.imports.suspended
	m.imports.suspending, m.imports.suspended = false, policy.List{}
	m.SetPolicies(all, all.All()...)
}

// SetPolicies replaces the policies. changed has the old and the new version of each changed
// policy. Streams that match none of these keep their rules.
func (m *Machine) SetPolicies(all policy.List, changed ...policy.Policy) {
	if m.imports.suspending {
		m.imports.suspended = all
		return
	}
	before := m.policies
	m.policies = all
	m.rollOut(wideChange{before: before, changed: changed})
}

// reportOverrides tells the observer which groups of o go on although a policy pauses them.
func reportOverrides(m *Machine, o *Object) {
	observer, ok := m.Observer.(groupObserver)
	if !ok {
		return
	}
	for g := range o.Groups.Ascend {
		if own, _ := g.Options().Get(policy.Paused); own != "no" {
			continue
		}
		if rules := m.policies.GroupRules(o.key, string(g.Name()), policy.Values{}); rules != nil && rules.Paused {
			observer.PauseOverridden(o.key, g.Name())
		}
	}
}

func applyTo(changed []policy.Policy, key string) bool {
	for i := range changed {
		if changed[i].Applies(key) {
			return true
		}
	}
	return false
}

// misfit returns the error for an op that does not fit its kind: it is damaged, or has an option of
// a later release.
func misfit(op *Op) error {
	if why := opKinds[op.Kind].Misfit; why != nil {
		if err := why(op); errors.Is(err, policy.ErrUnknownOption) {
			return newer("%s has %v", op.Kind, err)
		}
	}
	return ErrBadOp
}
