package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
)

// inCycle is the reason given when a total is refused or stopped because of a cycle.
const inCycle = "the results would come back to their own stream in a cycle"

// leadsTo reports whether an entry of the stream `from` makes an entry in the stream `to` without
// any client: through results of totals, or dead letters of expired entries.
func leadsTo(m *machine.Machine, db int, from, to string, nowMS int64) bool {
	ways := reachability{m: m, db: db, to: to, nowMS: nowMS}
	return ways.from(from)
}

// reachability answers leadsTo for one destination. It visits each stream that leads elsewhere only
// once.
type reachability struct {
	m     *machine.Machine
	db    int
	to    string
	nowMS int64
	seen  map[string]bool
}

func (w *reachability) from(start string) bool {
	if w.seen == nil || w.seen[w.to] {
		w.seen = map[string]bool{}
	}
	var keys []string
	reach := func(key string) {
		w.m.Spend(1)
		if !w.seen[key] {
			w.seen[key], keys = true, append(keys, key)
		}
	}
	for reach(start); len(keys) > 0 && !w.seen[w.to]; keys = keys[1:] {
		o := w.m.UnexpiredAt(w.db, []byte(keys[0]), w.nowMS)
		w.m.Spend(1)
		if o == nil || o.Type() != machine.TypeStream {
			continue
		}
		for _, t := range o.Stream.Totals() {
			reach(t.To)
		}
		if o.Rules != nil && o.Rules.TTLMS > 0 && o.Groups.Ruled() {
			o.Groups.EachBurying(func(g *groups.Group) { reach(g.Rules().DeadLetterKey(o.Key())) })
			w.m.Spend(o.Groups.TakeSteps())
		}
	}
	return w.seen[w.to]
}
