package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
)

// inCycle says why a total is refused or stopped.
const inCycle = "the results would come back to their own stream in a cycle"

// leadsTo reports whether an entry of the stream `from` makes an entry in the stream `to` without
// any client: through results of totals, or dead letters of expired entries.
func leadsTo(m *machine.Machine, db int, from, to string, nowMS int64) bool {
	seen, keys := map[string]bool{from: true}, []string{from}
	reach := func(key string) {
		if !seen[key] {
			seen[key], keys = true, append(keys, key)
		}
	}
	for ; len(keys) > 0 && !seen[to]; keys = keys[1:] {
		o := m.UnexpiredAt(db, []byte(keys[0]), nowMS)
		if o == nil || o.Type() != machine.TypeStream {
			continue
		}
		for _, t := range o.Stream.Totals() {
			reach(t.To)
		}
		if o.Rules == nil || o.Rules.TTLMS == 0 || !o.Groups.Ruled() {
			continue
		}
		o.Groups.Ascend(func(g *groups.Group) bool {
			if r := g.Rules(); r != nil && r.BuriesExpired {
				reach(r.DeadLetterKey(o.Key()))
			}
			return true
		})
	}
	return seen[to]
}
