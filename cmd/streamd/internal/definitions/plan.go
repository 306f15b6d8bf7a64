package definitions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/policy"
)

// Plan has the changes that make a server match a file.
type Plan struct {
	// Losses names each stream from which the changes delete entries at once.
	Losses []string
	// Kept names the groups that would be pruned but for their unfinished messages.
	Kept []string
	// Unlisted names what the server keeps beside the file: policies, and parts of the file's streams.
	Unlisted []string
	// Ended names the file's schedules that have no run left.
	Ended []string
	// Warnings has what XPOLICY EXPLAIN would warn of after the changes, and each KEEP that
	// undercuts the retention in the file.
	Warnings []string
	// Notes points out options whose absence may be an oversight. Unlike warnings, they stop nothing.
	Notes []string
	// Skips names the groups whose new filter matches none of their waiting messages.
	Skips []string

	server   *Server
	prune    bool
	have     Set           // the definitions that the changes may affect
	next     Set           // the same after the changes
	changes  []change      // sorted
	policies []change      // those of policies, in the order in which they are made
	stages   []policy.List // the policies before each of these, and at the end

	takeover   bool // the plan only counts, for TakeoverLosses
	unfinished bool // a takeover may delete unread or pending entries
}

// change adds, changes or removes a definition.
type change struct {
	id
	from, to *definition // nil: it is added, or removed
}

// NewPlan compares a file with the server, and checks that the server would take the changes. With
// prune, the plan removes all that the file lacks. It changes nothing.
func (s *Server) NewPlan(file Set, prune bool) (p *Plan, err error) {
	p, file = &Plan{server: s, prune: prune, next: newSet()}, file.in(s.db)
	if err := s.checkFile(file); err != nil {
		return nil, err
	}
	if p.have, err = s.readPolicies(); err != nil {
		return nil, err
	}
	if err := p.readStreams(file); err != nil {
		return nil, err
	}
	p.merge(file)
	if err := p.keepBusyGroups(); err != nil {
		return nil, err
	}
	p.compare()
	if err := p.rehearse(); err != nil {
		return nil, err
	}
	for _, find := range []func() error{p.findWarnings, p.findSkips, p.countLosses} {
		if err := find(); err != nil {
			return nil, err
		}
	}
	p.findNotes()
	others, err := p.readOtherKeeps(file)
	if err != nil {
		return nil, err
	}
	p.findShortKeeps(file, append(p.next.sorted(), others...))
	return p, nil
}

// readStreams reads the streams of the file, and all others that the plan may affect.
func (p *Plan) readStreams(file Set) error {
	var changed []policy.Policy
	keys := map[int][]string{}
	for a, d := range file.all {
		if a.kind == aStream {
			keys[a.db] = append(keys[a.db], a.key)
		} else if a.kind == aPolicy && !same(d, p.have.all[a]) {
			changed = append(changed, d.policy())
		}
	}
	for a, d := range p.have.all {
		if want := file.all[a]; !same(d, want) && (want != nil || p.prune) {
			changed = append(changed, d.policy())
		}
	}
	s := p.server
	for _, db := range append(s.OtherDatabases, s.db) {
		if all := p.prune && db == s.db; all || changed != nil {
			more, err := s.streamKeys(db, func(key string) bool {
				return all || slices.ContainsFunc(changed, func(x policy.Policy) bool { return x.Applies(key) })
			})
			if err != nil {
				return err
			}
			keys[db] = append(keys[db], more...)
		}
		if err := s.readStreams(p.have, db, keys[db]); err != nil {
			return err
		}
	}
	return p.readResults(file)
}

// readResults reads the streams that results of the file's totals pass through, to find cycles.
func (p *Plan) readResults(file Set) error {
	db, seen := p.server.db, map[string]bool{}
	for from := []Set{file, p.have}; ; {
		var keys []string
		for _, set := range from {
			for a, d := range set.all {
				if a.kind != aTotal || a.db != db {
					continue
				}
				if to := d.results(); !seen[to] && p.have.all[id{aStream, db, to, ""}] == nil {
					seen[to], keys = true, append(keys, to)
				}
			}
		}
		found := newSet()
		if err := p.server.readStreams(found, db, keys); err != nil || len(found.all) == 0 {
			return err
		}
		maps.Copy(p.have.all, found.all)
		from = []Set{found}
	}
}

func same(a, b *definition) bool {
	return a != nil && b != nil && maps.Equal(a.options, b.options) && slices.Equal(a.fields, b.fields)
}

// merge computes p.next.
func (p *Plan) merge(file Set) {
	for _, d := range file.sorted() {
		a, next := d.id, *d
		next.options = maps.Clone(d.options)
		maps.DeleteFunc(next.options, func(name, value string) bool {
			usual, has := p.server.usual[name] // may be a guess, so a new stream gets the value
			return a.kind.holdsData() && (value == policy.Default || has && value == usual && p.have.all[a] != nil)
		})
		ended := a.kind == aSchedule && hasEnded(d, p.server.nowMS)
		if ended {
			p.Ended = append(p.Ended, d.String())
		}
		if !ended || p.have.all[a] != nil {
			p.next.all[a] = &next
		}
	}
	for _, d := range p.have.sorted() {
		switch want := file.all[d.id]; {
		case p.prune && (d.kind == aPolicy || d.db == p.server.db):
			if want == nil && d.kind == aStream {
				p.next.add(d.id)
			}
		case want == nil:
			p.next.all[d.id] = d
			if d.kind == aPolicy || file.all[d.stream()] != nil {
				p.Unlisted = append(p.Unlisted, d.String())
			}
		case d.kind.holdsData():
			for _, name := range slices.Sorted(maps.Keys(d.options)) {
				if _, listed := want.options[name]; !listed {
					p.next.all[d.id].options[name] = d.options[name]
					p.Unlisted = append(p.Unlisted, fmt.Sprintf("%s: %s on %s", name, quoted(d.options[name]), d))
				}
			}
		}
	}
}

// compare lists the changes.
func (p *Plan) compare() {
	var list policy.List
	for a, d := range p.have.all {
		if a.kind == aPolicy {
			list = list.With(d.policy())
		}
		if p.next.all[a] == nil {
			p.changes = append(p.changes, change{a, d, nil})
		}
	}
	for a, d := range p.next.all {
		if !same(d, p.have.all[a]) {
			p.changes = append(p.changes, change{a, p.have.all[a], d})
		}
	}
	slices.SortFunc(p.changes, func(a, b change) int { return a.compare(b.id) })

	// The first policy wins. So new values come from the front, and old ones go from the back.
	removed := p.changesOf(aPolicy, true)
	slices.Reverse(removed)
	p.policies, p.stages = append(p.changesOf(aPolicy, false), removed...), []policy.List{list}
	for _, c := range p.policies {
		list = list.Without(c.name)
		if c.to != nil {
			list = list.With(c.to.policy())
		}
		p.stages = append(p.stages, list)
	}
}

// changesOf returns either the removals of a kind, or its other changes.
func (p *Plan) changesOf(k kind, removals bool) (list []change) {
	for _, c := range p.changes {
		if c.kind == k && (c.to == nil) == removals {
			list = append(list, c)
		}
	}
	return list
}

// leavesResults reports whether a total of the server is removed or gets another destination. Such
// totals go first, so that old and new ones form no cycle.
func (p *Plan) leavesResults(was *definition) bool {
	is := p.next.all[was.id]
	return is == nil || is.results() != was.results()
}

// groupsByStream returns the groups after the changes.
func (p *Plan) groupsByStream() map[id][]*definition {
	groups := map[id][]*definition{}
	for _, d := range p.next.sorted() {
		if d.kind == aGroup {
			groups[d.stream()] = append(groups[d.stream()], d)
		}
	}
	return groups
}

// Len returns how many definitions change.
func (p *Plan) Len() int { return len(p.changes) }

// Difference describes the changes.
func (p *Plan) Difference() string {
	var b strings.Builder
	for _, c := range p.changes {
		switch {
		case c.to == nil:
			fmt.Fprintf(&b, "- %s\n", c.id)
			continue
		case c.from == nil:
			fmt.Fprintf(&b, "+ %s\n", c.id)
		case c.kind == aTotal:
			fmt.Fprintf(&b, "~ %s, whose open windows start over\n", c.id)
		default:
			fmt.Fprintf(&b, "~ %s\n", c.id)
		}
		for _, name := range slices.Concat(kinds[c.kind].options, []string{"fields"}) {
			switch from, to := c.from.shown(name), c.to.shown(name); {
			case from == to:
			case c.from == nil:
				fmt.Fprintf(&b, "    %s: %s\n", name, to)
			default:
				fmt.Fprintf(&b, "    %s: %s -> %s\n", name, cmp.Or(from, "(not set)"), cmp.Or(to, "(not set)"))
			}
		}
		if o := p.have.all[c.stream()]; c.kind == aGroup && c.from == nil && c.to.start == "" && o != nil && o.backlog.entries > 0 {
			fmt.Fprintf(&b, "    it begins with %s of the stream; 'start: $' skips them\n", entries(o.backlog.entries))
		}
	}
	return b.String()
}

// shown returns an option or the fields as YAML, "" if d is nil or lacks it.
func (d *definition) shown(name string) string {
	if d == nil {
		return ""
	} else if value, ok := d.options[name]; ok {
		return quoted(value)
	} else if name == "fields" && d.fields != nil {
		return quotedFields(d.fields)
	}
	return ""
}
