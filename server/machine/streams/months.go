package streams

import (
	"fmt"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// MAXAGE 6M is six minutes, but its author may mean months. So a change that is spelled like this
// must not delete entries before anybody can read the warning.

// ageLimits are the options whose durations delete entries.
var ageLimits = []policy.Option{policy.MaxAge, policy.TTL, policy.GroupIdle, policy.Keep}

// DoubtfulLimits returns the values of op.Minutes that may delete entries. It omits the values that
// the policy of op already has.
func DoubtfulLimits(op *machine.Op, policies policy.List) (list []policy.Minutes) {
	if !op.Kind.Has(machine.SetsOptions) {
		return nil
	}
	for _, x := range op.Minutes {
		o, _ := policy.Find([]byte(x.Option))
		if old, ok := policies.Get(string(op.Key)); ok && op.Kind == machine.XPolicySet && old.Match == string(op.Args[0]) {
			was, _ := old.Values.Get(o)
			if text, _ := o.Parse([]byte(x.Given)); text == was {
				continue
			}
		}
		if slices.Contains(ageLimits, o) {
			list = append(list, x)
		}
	}
	return list
}

// CheckLimits returns an error if one of the DoubtfulLimits of op would delete entries at nowMS.
func CheckLimits(m *machine.Machine, op *machine.Op, nowMS int64) (err error) {
	limits, policies := DoubtfulLimits(op, m.Policies()), m.Policies()
	if len(limits) == 0 || op.Err != nil {
		return nil
	}
	check := func(o *machine.Object, own policy.Values) {
		before, after := m.Policies().StreamRules(o.Key(), o.Stream.Options()), policies.StreamRules(o.Key(), own)
		for _, x := range limits {
			if option, _ := policy.Find([]byte(x.Option)); err == nil && deletesAtOnce(o, option, before, after, nowMS) {
				err = resp.Error(fmt.Sprintf("ERR %s %s would delete entries of '%.128s' at once. %s",
					x.Option, x.Given, o.Key(), x.Advice())).Safe()
			}
		}
	}
	if op.Kind != machine.XPolicySet {
		if o := m.StreamAt(op.DB, op.Key); o != nil {
			check(o, changeOptions(op, o.Stream.Options()))
		}
		return err
	}
	p := PolicyOf(op)
	policies = policies.With(p)
	for db := range m.Databases() {
		for at, more := uint64(0), true; more && err == nil; more = at != 0 {
			from, matches := at, false
			at = m.WalkStreams(db, from, 1, func(key string) { matches = matches || p.Applies(key) })
			if matches {
				m.ReadStreams(db, from, 1, func(o *machine.Object) { check(o, o.Stream.Options()) })
			}
		}
	}
	return err
}

// deletesAtOnce reports whether the change of an option between two sets of rules removes entries
// of o. Both rules may be nil.
func deletesAtOnce(o *machine.Object, option policy.Option, before, after *policy.StreamRules, nowMS int64) (deletes bool) {
	if after == nil || o.Stream.Len() == 0 {
		return false
	}
	if before == nil {
		before = &policy.StreamRules{}
	}
	shorter := func(was, ms int64) bool { return ms > 0 && ms < nowMS && (was == 0 || ms < was) }
	switch {
	case option == policy.MaxAge && shorter(before.MaxAgeMS, after.MaxAgeMS) && o.Stream.LastID().MS >= firstTimeMS:
		return anyUpTo(o.Stream, stream.MinID, nowMS-after.MaxAgeMS, func(id stream.ID) bool {
			return after.TrimMode != policy.Acked || !o.Groups.Needs(id, false)
		})
	case option == policy.Keep && shorter(before.KeepMS, after.KeepMS) && o.Stream.LastID().MS >= firstTimeMS:
		return anyUpTo(o.Stream, stream.MinID, nowMS-after.KeepMS, func(id stream.ID) bool {
			return received(o, id) && !needed(o, id)
		})
	case option == policy.TTL && shorter(before.TTLMS, after.TTLMS):
		return anyUpTo(o.Stream, agedFrom(o.Stream), nowMS-after.TTLMS, func(id stream.ID) bool {
			_, own := o.Stream.Deadline(id)
			return !own
		})
	case option == policy.GroupIdle && shorter(before.GroupIdleMS, after.GroupIdleMS) && after.HeedsGroups():
		o.Groups.Ascend(func(g *groups.Group) bool {
			asked := o.Groups.AskedMS(g)
			deletes = asked != 0 && asked+after.GroupIdleMS <= nowMS && g.NumPending()+g.NumUnread(o.Stream) > 0
			return !deletes
		})
	}
	return deletes
}

// maxTried bounds the entries that anyUpTo looks at.
const maxTried = 10_000

// anyUpTo reports whether the function `goes` returns true for an entry between an id and a time.
// It also reports true if there are too many entries to check.
func anyUpTo(s *stream.Stream, from stream.ID, toMS int64, goes func(stream.ID) bool) bool {
	c := s.Scan(from, stream.ID{MS: uint64(toMS), Seq: stream.MaxID.Seq})
	for tried := 0; c.Next(); tried++ {
		if tried == maxTried || goes(c.ID()) {
			return true
		}
	}
	return false
}
