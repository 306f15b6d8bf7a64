package combinations

import (
	"maps"
	"slices"
)

// audit compares the account with the view after the step, and demands a cause for each difference.
func (a *account) audit(now view) {
	for at := range now {
		a.book(at)
	}
	for at, b := range a.books {
		b.is = now[at]
		if b.is == nil {
			b.is = &queue{}
		}
		if b.void {
			b.was = &queue{} // its counters may have begun anew
		}
		if b.was.config.Elems == nil && a.reconfigs > 0 && a.writes > 1 {
			a.reconfigs++ // no view has the options with which the stream began
		}
		b.match()
		for _, it := range b.items {
			if it.delayed && (it.now == nil || !it.now.delayed) {
				b.noteTrim(a.adds[it.body]) // a delayed XADD trims when its entry arrives
			}
		}
	}
	for _, at := range sortedDBKeys(a.books) {
		b := a.books[at]
		if b.void {
			continue
		}
		a.auditEntries(at, b)
		for _, name := range slices.Sorted(maps.Keys(b.groups)) {
			a.auditGroup(at, b, b.groups[name])
		}
	}
	if a.onlyMoves() { // else later commands may have finished the messages
		a.auditRedrive(a.redrives[0])
	}
}

// match finds each item among the messages after the step. The other messages become new items.
func (b *book) match() {
	rest := slices.Clone(b.is.messages)
	for _, it := range b.items {
		i := slices.IndexFunc(rest, func(m *message) bool {
			// A delayed entry gets another id if the stream has passed its own.
			return m.body == it.body && (m.id == it.id || it.delayed || it.add != nil)
		})
		if i >= 0 {
			it.now, it.id = rest[i], rest[i].id
			rest = slices.Delete(rest, i, i+1)
		}
	}
	for _, m := range rest {
		b.items = append(b.items, &item{message: message{id: m.id, body: m.body}, arrived: true, now: m})
	}
}

// auditEntries demands a cause for each entry that has come or gone.
func (a *account) auditEntries(at dbKey, b *book) {
	var claims []claim
	for _, it := range b.items {
		_, added := it.body.letter()
		switch {
		case it.arrived && added == "" && it.body.field(tokenField) != "" && len(a.redrives) == 0:
			fail("a message appears that no reply has promised", "%v in %v", it, at)
		case it.now != nil && a.finished(b, it) && a.always(b.was.config, b.is.config, "DELETEACKED", "yes"):
			fail("a finished message stays in its queue", "%v in %v", it, at)
		case it.now != nil && a.finished(b, it) && a.outlivesKeep(b, it):
			fail("a finished message outlives KEEP", "%v in %v", it, at)
		case it.now != nil, it.expired, b.removes(it, true):
		default:
			claims = append(claims, claim{it, a.removers(b, it)})
		}
	}
	settle("a message leaves its stream", at.String(), claims, b.rise)
}

// finished reports whether the step has acknowledged a message in the last group that needed it.
func (a *account) finished(b *book, it *item) bool {
	for name, was := range it.owed {
		if was.state == delivered && slices.Contains(b.group(name).acked, it.id) {
			return len(it.now.owed) == 0 && a.writes == 1
		}
	}
	return false
}

// auditGroup demands a cause for each message that a group is done with, or has got back.
func (a *account) auditGroup(at dbKey, b *book, g *groupBook) {
	name := g.was.name
	is, where := b.is.group(name), "group "+name+" of "+at.String()
	if is == nil {
		fail("a group is gone", "%s", where)
		return
	}
	var claims []claim
	for _, it := range b.items {
		was, now := a.debtBefore(g, it), debt{}
		if it.now != nil {
			now = it.now.owed[name]
		}
		switch {
		case was.state == unclear, now.state == unclear:
		case was.state == "" && now.state != "":
			if !g.rewound && !g.was.last.Less(it.id) && !slices.Contains(g.forced, it.id) && !a.sentBack(it, name) {
				fail("a finished message comes back", "%v is %s in %s", it, now.state, where)
			}
		case was.state != "" && now.state == "" && !a.dismissed(b, g, it, was):
			claims = append(claims, claim{it, a.finishers(b, g, it)})
		}
	}
	settle("a message leaves its group", where, claims, func(counter string) int64 {
		if slices.Contains(groupCounters, counter) {
			return is.config.counter(counter) - g.was.config.counter(counter)
		}
		return b.rise(counter)
	})
}

// debtBefore returns the state that a message had in a group, or in which it must have begun.
func (a *account) debtBefore(g *groupBook, it *item) debt {
	switch {
	case it.arrived && len(a.redrives) > 0, g.created && (it.expired || a.writes > 1):
		return debt{state: unclear}
	case it.arrived, it.add != nil, g.created:
		return debt{state: unread}
	}
	return it.owed[g.was.name]
}

// sentBack reports whether XREDRIVE may have taken a group's letter of a message.
func (a *account) sentBack(it *item, group string) bool {
	return slices.ContainsFunc(a.redrives, func(c call) bool {
		return a.writes > 1 || slices.ContainsFunc(a.book(dbKey{c.db, c.args[1]}).items, func(letter *item) bool {
			original, added := letter.body.letter()
			return letter.now == nil && original == it.body && added.field("dlq-group") == group
		})
	})
}

// auditRedrive demands that the message of each letter that XREDRIVE took is where it was sent.
func (a *account) auditRedrive(c call) {
	from := a.book(dbKey{c.db, c.args[1]})
	if c.args[0] == "XCORRECT" {
		a.auditCorrection(c, from)
		return
	}
	var missing []*item
	arrived := int64(0)
	for _, it := range from.items {
		switch {
		case it.now != nil:
		case a.redriven(c, it.body):
			arrived++
		default:
			missing = append(missing, it)
		}
	}
	if arrived < number(c.reply) {
		fail("a letter is gone, and its message has not arrived", "%v", missing)
	}
}

// trimmedUnwanted reports whether a limit may have removed a new message that all groups pass over.
func (b *book) trimmedUnwanted(message body) bool {
	wants := func(g *group) bool { return g.last.Less(b.is.last) && !rejects(g.config.option("FILTER"), message) }
	return b.rise("trimmed") > 0 && len(b.was.groups) > 0 && !slices.ContainsFunc(b.was.groups, wants)
}

// auditCorrection demands that the group of a letter owes the corrected message, and no other
// group.
func (a *account) auditCorrection(c call, from *book) {
	for _, it := range from.items {
		if it.id != parseID(c.args[2]) || it.arrived {
			continue
		}
		_, added := it.body.letter()
		to := a.books[dbKey{c.db, added.field("dlq-stream")}].is
		i := slices.IndexFunc(to.messages, func(m *message) bool { return m.id == parseID(text(c.reply)) })
		if i < 0 || it.now != nil || to.messages[i].body.field(tokenField) != bodyIn(c.args).field(tokenField) {
			fail("a corrected letter has not moved", "%v", it)
		}
		for _, g := range to.groups {
			if owes := to.messages[i].owed[g.name].state != ""; owes != (g.name == added.field("dlq-group")) {
				fail("a corrected letter is not for its group alone", "%v in %s", it, g.name)
			}
		}
	}
}

// redriven reports whether the message of a letter is where the XREDRIVE c sends it.
func (a *account) redriven(c call, letter body) bool {
	original, added := letter.letter()
	if key := after(c.args, "TO"); key != "" {
		to := a.books[dbKey{c.db, key}]
		return to != nil && (to.rise("filtered") > 0 || to.trimmedUnwanted(original) || slices.ContainsFunc(to.items, func(it *item) bool {
			return it.arrived && it.body == original
		}))
	}
	to := a.books[dbKey{c.db, added.field("dlq-stream")}]
	return to != nil && slices.ContainsFunc(to.is.messages, func(m *message) bool {
		return m.body == original && m.owed[added.field("dlq-group")].state != ""
	})
}

// claim says that one of some counters must have counted a message.
type claim struct {
	item     *item
	counters []string
}

// settle checks that the counters have risen enough for all claims.
func settle(what, where string, claims []claim, rise func(counter string) int64) {
	var all []string
	for _, c := range claims {
		if len(c.counters) == 0 {
			fail(what+" without a cause", "%v in %s", c.item, where)
		}
		all = append(all, c.counters...)
	}
	slices.Sort(all)
	for _, c := range append(slices.Clip(claims), claim{counters: slices.Compact(all)}) {
		var counted int64
		for _, counter := range c.counters {
			counted += rise(counter)
		}
		var items []*item // only these counters can have counted them
		for _, other := range claims {
			if !slices.ContainsFunc(other.counters, func(name string) bool { return !slices.Contains(c.counters, name) }) {
				items = append(items, other.item)
			}
		}
		if counted < int64(len(items)) {
			fail(what+" uncounted", "%v in %s, and %v rose by %d", items, where, c.counters, counted)
		}
	}
}

// rise returns by how much a counter of the stream has risen in the step.
func (b *book) rise(counter string) int64 {
	return b.is.config.counter(counter) - b.was.config.counter(counter)
}
