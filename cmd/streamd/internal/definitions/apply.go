package definitions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/policy"
)

// No transaction spans policies and several shards. So the changes are made in an order in which no
// state on the way harms a message: groups first, then policies, then the options of streams. Where
// the policies on the way would give a stream or group rules that neither the old nor the new state
// has, it is pinned: it gets options of its own until the policies are complete.

// step is a command that may be repeated.
type step struct {
	id
	command []string
}

func commandsOf(steps []step) (commands [][]string) {
	for _, x := range steps {
		commands = append(commands, x.command)
	}
	return commands
}

// phase has steps that begin when the phase before is complete.
type phase struct {
	steps []step
	way   sendMode
}

// sendMode says how steps are sent. The last two use transactions.
type sendMode int

const (
	pipelined sendMode = iota // in any order
	singly
	byStream   // those of one stream at once
	ifFinished // each removes a group, unless that has got messages
)

// Apply makes the changes.
func (p *Plan) Apply() error {
	s, phases := p.server, p.phases()
	for _, ph := range phases {
		if err := s.checkPhase(ph); err != nil {
			return fmt.Errorf("%w. Nothing was changed", err)
		}
	}
	if err := p.checkRemovals(); err != nil {
		return fmt.Errorf("%w. Nothing was changed", err)
	}
	for _, ph := range phases {
		if err := s.run(ph); err != nil {
			return fmt.Errorf("%w. Only some changes were made: --dry-run shows the rest", err)
		}
	}
	return nil
}

// firstGroup makes an empty stream, for which Redis has no command.
const firstGroup = "streamd apply"

func (p *Plan) phases() []phase {
	var pins, atOnce, groups, before, after, totals []step
	groupsOf := p.groupsByStream()
	for _, d := range p.next.sorted() {
		if d.kind != aStream {
			continue
		}
		was, meanwhile := p.have.all[d.id], p.meanwhile(d)
		if was != nil {
			if p.anyNewFilter(groupsOf[d.id]...) {
				p.loosen(meanwhile, was, d)
			}
			pins = p.appendSetting(pins, d, was.options, meanwhile)
		} else if groupsOf[d.id] == nil {
			g := &definition{id: id{aGroup, d.db, d.key, firstGroup}, start: "$"}
			atOnce = append(atOnce, step{d.id, g.creation()}, step{d.id, g.words(kinds[aGroup].remove)})
		}
		after = p.appendSetting(after, d, meanwhile, d.options)
		var added []*definition
		for _, g := range groupsOf[d.id] {
			own, old := p.meanwhile(g), options(nil) // a worker may create a new group first
			if had := p.have.all[g.id]; had != nil {
				old = had.options
			} else {
				added = append(added, &definition{id: g.id, start: g.start, options: own})
			}
			before, after = p.appendSetting(before, g, old, own), p.appendSetting(after, g, own, g.options)
		}
		if was != nil && len(added) > 1 {
			atOnce = append(atOnce, p.createTogether(added)...)
			continue
		}
		for _, g := range added {
			groups = append(groups, step{g.id, g.creation()})
		}
	}
	for _, c := range p.changes {
		if c.kind == aTotal && c.from != nil && p.leavesResults(c.from) {
			totals = append(totals, step{c.id, c.words(kinds[aTotal].remove)})
		}
	}
	return []phase{
		{pins, pipelined}, {atOnce, byStream}, {groups, pipelined}, {before, pipelined},
		{stepsOf(p.policies), singly}, {after, pipelined},
		{stepsOf(p.changesOf(aSchedule, true)), pipelined},
		{stepsOf(p.changesOf(aGroup, true)), ifFinished},
		{totals, pipelined},
		{stepsOf(slices.Concat(p.changesOf(aTotal, false), p.changesOf(aSchedule, false))), pipelined},
	}
}

// creation returns the command that creates a group.
func (d *definition) creation() []string {
	return slices.Concat(d.words("XGROUP CREATE"), []string{cmp.Or(d.start, "0"), "MKSTREAM"}, d.options.words(aGroup))
}

// createTogether returns a transaction that creates groups of one stream. Their filters come last,
// or a queue would delete the entries that the first group skips before the second one exists.
func (p *Plan) createTogether(groups []*definition) []step {
	var creations, filters []step
	for _, g := range groups {
		open := *g
		open.options = maps.Clone(g.options)
		open.options[nameOf(policy.Filter)] = ""
		creations = append(creations, step{g.id, open.creation()})
		filters = p.appendSetting(filters, g, open.options, g.options)
	}
	return append(creations, filters...)
}

func stepsOf(changes []change) (steps []step) {
	for _, c := range changes {
		if c.to == nil {
			steps = append(steps, step{c.id, c.words(kinds[c.kind].remove)})
		} else {
			steps = append(steps, step{c.id, c.to.setting(c.to.options)})
		}
	}
	return steps
}

// appendSetting appends the step that changes the options of d, if any differ.
func (p *Plan) appendSetting(steps []step, d *definition, from, to options) []step {
	changed := options{}
	for name := range from {
		changed[name] = cmp.Or(p.server.usual[name], policy.Default)
	}
	for name, value := range to {
		changed[name] = value
		if was, had := from[name]; had && was == value {
			delete(changed, name)
		}
	}
	if len(changed) == 0 {
		return steps
	}
	return append(steps, step{d.id, d.setting(changed)})
}

var (
	deleting = []policy.Option{policy.MaxLen, policy.MaxAge, policy.MaxBytes, policy.TrimMode,
		policy.DeleteAcked, policy.GroupIdle, policy.Overflow, policy.TTL, policy.Keep}
	diverting = []policy.Option{policy.Filter, policy.Visibility, policy.MaxDeliver, policy.Expired,
		policy.KeyField, policy.KeyOrder, policy.Paused}
)

// meanwhile returns the own options of a stream or group while the policies change.
func (p *Plan) meanwhile(d *definition) options {
	was, own := p.have.all[d.id], options{}
	if was != nil {
		maps.Copy(own, was.options)
	}
	var stages []policy.List
	for i, c := range p.policies {
		for _, x := range []*definition{c.from, c.to} {
			if x != nil && (&policy.Policy{Match: x.options["match"]}).Applies(d.key) {
				stages = append(stages, p.stages[i+1])
				break
			}
		}
	}
	switch {
	case d.kind == aGroup && stages == nil:
		return d.options
	case d.kind == aGroup:
		maps.Copy(own, d.options)
		p.pinGroup(own, was, d, stages)
	case was != nil && stages != nil:
		p.pinStream(own, was, d, stages)
	}
	return own
}

// pinStream keeps the old retention in force, if a stage would delete more than the old or the new.
func (p *Plan) pinStream(own options, was, d *definition, stages []policy.List) {
	old, final := retention(p.stages[0], was), retention(stages[len(stages)-1], d)
	harms := func(l policy.List) bool {
		return stricter(old, retention(l, was)) && stricter(final, retention(l, was))
	}
	if slices.ContainsFunc(stages, harms) {
		values := inForce(p.stages[0], was, policy.OfStreams)
		values["ttl"] = cmp.Or(own["ttl"], "0") // as an option of its own, it would reach dead letters too
		keeps := func(l policy.List) bool { return retention(l, was).HasKeep }
		for _, o := range deleting {
			if o != policy.Keep || slices.ContainsFunc(stages, keeps) { // an older server refuses KEEP
				own[nameOf(o)] = cmp.Or(values[nameOf(o)], o.Row().Default)
			}
		}
	}
}

// loosen puts the more generous of a stream's new rules in force at once, so that the old ones do
// not delete the entries that a new filter finishes.
func (p *Plan) loosen(own options, was, d *definition) {
	last := p.stages[len(p.policies)]
	old, final, values := retention(p.stages[0], was), retention(last, d), inForce(last, d, policy.OfStreams)
	if !old.HeedsGroups() {
		return
	}
	for o, looser := range map[policy.Option]bool{
		policy.MaxLen:      lower(final.MaxLen, old.MaxLen),
		policy.MaxBytes:    lower(final.MaxBytes, old.MaxBytes),
		policy.MaxAge:      lower(final.MaxAgeMS, old.MaxAgeMS),
		policy.GroupIdle:   lower(final.GroupIdleMS, old.GroupIdleMS),
		policy.Overflow:    final.Reject && !old.Reject,
		policy.DeleteAcked: old.DeleteAcked && !final.DeleteAcked,
		policy.Keep:        old.HasKeep && keptMS(old) < keptMS(final),
	} {
		if looser {
			own[nameOf(o)] = cmp.Or(values[nameOf(o)], o.Row().Default)
		}
	}
}

// pinGroup puts the new value of an option in force at once, if a stage would have a third one.
func (p *Plan) pinGroup(own options, was, d *definition, stages []policy.List) {
	final := inForce(stages[len(stages)-1], d, policy.OfGroups)
	old := final
	if was != nil {
		old = inForce(p.stages[0], was, policy.OfGroups)
	}
	for _, l := range append(stages, p.stages[0]) {
		values := inForce(l, &definition{id: d.id, options: own}, policy.OfGroups)
		for _, o := range diverting {
			// EXPIRED must be there before a TTL of the same file.
			if name := nameOf(o); values[name] != final[name] && (values[name] != old[name] || o == policy.Expired && len(stages) > 1) {
				own[name] = final[name]
			}
		}
	}
}

func (s *Server) run(ph phase) error {
	for steps := ph.steps; len(steps) > 0; {
		x, n := steps[0], 1
		s.client.Select(x.db)
		for n < len(steps) && (ph.way == pipelined && steps[n].db == x.db || ph.way == byStream && steps[n].stream() == x.stream()) {
			n++
		}
		var err error
		switch ph.way {
		case byStream:
			x.id, err = x.stream(), s.doAtOnce(steps[:n])
		case ifFinished:
			err = s.removeGroup(x)
		default:
			if err := s.doAll(steps[:n]); err != nil {
				return err
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %w", x.id, err)
		}
		steps = steps[n:]
	}
	return nil
}

func (s *Server) doAll(steps []step) error {
	replies, err := s.client.DoAll(commandsOf(steps)...)
	for i := 0; i < len(steps) && err == nil; i++ {
		if refusal := replies[i].Err(); refusal != nil && connect.Code(refusal) != "BUSYGROUP" {
			err = fmt.Errorf("%s: %w", steps[i].id, refusal)
		}
	}
	return err
}

func (s *Server) doAtOnce(steps []step) error {
	return s.client.Retry(func() error {
		_, err := s.transaction(commandsOf(steps)...)
		return err
	})
}
