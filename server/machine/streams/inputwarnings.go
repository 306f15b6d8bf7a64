package streams

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/internal/cron"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// inputWarnings is the part of warningsAt about paths, filters, durations and cron rules.
func inputWarnings(m *machine.Machine, op *machine.Op, settings []policy.Setting) (list []policy.Warning) {
	for _, s := range settings {
		list = append(list, s.Warnings()...)
	}
	o := m.Lookup(op.DB, op.Key)
	if o == nil || o.Type() != machine.TypeStream {
		return list
	}
	if op.Group == nil {
		list = append(list, storedWarnings(o.Stream)...)
	}
	eachCount(m, op, o, func(about string, n *fieldCount) {
		if n.hidden > 0 && !slices.ContainsFunc(list, func(x policy.Warning) bool { return x.About == about }) {
			list = append(list, policy.Outdated(about, n.path.Text))
		}
		// Entries with a DELAYFIELD are counted only when they are due.
		if n.allLack() && (about != policy.DelayField.String() || o.Stream.NumDelayed() == o.Stream.NumSchedules()) {
			text := fmt.Sprintf("%s names '%.128s', and all recent entries (%d) lack that field", about, n.path.Text, n.inARow)
			list = append(list, policy.Warning{About: about, Text: text})
		}
	})
	return list
}

// storedWarnings returns the warnings about the texts of the totals and schedules of s.
func storedWarnings(s *stream.Stream) (list []policy.Warning) {
	for _, t := range s.Totals() {
		for _, text := range t.Fields() {
			list = append(list, policy.PathWarnings("total "+t.Name, text, t.Grammar)...)
		}
		list = append(list, policy.FilterWarnings("total "+t.Name, t.Filter, t.Grammar)...)
	}
	s.EachSchedule(func(x *stream.Schedule) {
		// Only a step or a list can make a difference, and a stream may have thousands of rules.
		if !x.Revised && strings.ContainsAny(x.Cron, "/,") && cron.Differs(x.Cron) {
			list = append(list, policy.Outdated("schedule "+x.Name, x.Cron))
		}
	})
	return list
}

// NewWarnings returns the warnings about the paths and filters that op sets. Call it after op has
// been applied.
func NewWarnings(m *machine.Machine, op *machine.Op) (list []policy.Warning) {
	set := changeOptions(op, policy.Values{})
	if op.Kind == machine.XPolicySet {
		list = set.Warnings()
	} else if set.Len() > 0 {
		list = inputWarnings(m, op, settingsAt(m, op))
	}
	return slices.DeleteFunc(list, func(x policy.Warning) bool {
		o, known := policy.Find([]byte(x.About))
		_, isSet := set.Get(o)
		return !known || !isSet || o.TakesTime() // op.Minutes has those
	})
}

// EachStoredWarning visits the warnings about the texts that the streams among the first `keys`
// keys of each database store. group is nil for a warning about a stream.
func EachStoredWarning(m *machine.Machine, keys int, visit func(key string, group []byte, x policy.Warning)) {
	for db := range m.Databases() {
		m.ReadStreams(db, 0, keys, func(o *machine.Object) {
			for _, x := range append(o.Stream.Options().Warnings(), storedWarnings(o.Stream)...) {
				visit(o.Key(), nil, x)
			}
			o.Groups.Ascend(func(g *groups.Group) bool {
				for _, x := range g.Options().Warnings() {
					visit(o.Key(), g.Name(), x)
				}
				return true
			})
		})
	}
}
