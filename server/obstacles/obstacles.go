package obstacles

import (
	"fmt"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Obstacle says what is in the way of a split, and how to remove it.
type Obstacle struct{ Reason, Remedy string }

const (
	maxListed  = 100
	stepKeys   = 256 // keys that AddStreams looks at
	shownBytes = 128 // bytes of a name that are shown

	useOwnDLQ = "redrive its letters, then use {*}:dead"
)

// List counts obstacles, and keeps the first hundred.
type List struct {
	First []Obstacle
	Count int64
}

// All returns the obstacles of m. If own is not nil, keys of other slots are obstacles too.
func All(m *machine.Machine, own slots.Set) (l List) {
	l.AddShared(m)
	for cursor := l.AddStreams(m, 0); cursor != 0; {
		cursor = l.AddStreams(m, cursor)
	}
	if own != nil {
		l.AddStrays(m, own)
	}
	return l
}

// Add adds an obstacle.
func (l *List) Add(reason, remedy string) {
	l.Count++
	if len(l.First) < maxListed {
		l.First = append(l.First, Obstacle{reason, remedy})
	}
}

// AddShared adds the obstacles that belong to no key: databases and policies.
func (l *List) AddShared(m *machine.Machine) {
	for db := 1; db < m.Databases(); db++ {
		if m.Len(db) > 0 {
			l.Add(fmt.Sprintf("database %d has keys", db), "move or delete them")
		}
	}
	for _, p := range m.Policies().All() {
		if p.LeavesSlot() {
			l.Add("the DLQ of policy "+quote(p.Name)+" may be in another slot", useOwnDLQ)
		}
	}
}

// AddStreams adds the obstacles of some streams of database 0. It begins at a cursor, which is 0 at
// first, and returns the next one, 0 at the end. The state may change between calls.
func (l *List) AddStreams(m *machine.Machine, cursor uint64) (next uint64) {
	return m.ReadStreams(0, cursor, stepKeys, func(o *machine.Object) {
		m.Spend(o.Groups.Len())
		l.AddGroups(o, o.Key())
		l.AddTotals(o, o.Key())
	})
}

// AddGroups adds the obstacles that the groups of the stream o have if its name is key.
func (l *List) AddGroups(o *machine.Object, key string) {
	o.Groups.Ascend(func(g *groups.Group) bool {
		if dlq, set := g.Options().Get(policy.DeadLetters); set && apart(key, policy.DeadLetterKey(dlq, key)) {
			l.Add("the DLQ of group "+quote(string(g.Name()))+" of "+quote(key)+" is in another slot", useOwnDLQ)
		}
		return true
	})
}

// AddTotals is AddGroups for the totals of o.
func (l *List) AddTotals(o *machine.Object, key string) {
	for _, t := range o.Stream.Totals() {
		if apart(key, t.To) {
			l.Add("the total "+quote(t.Name)+" of "+quote(key)+" goes to another slot", "set another TO")
		}
	}
}

// AddStrays adds the keys whose slots are not in own. The machine must index its slots.
func (l *List) AddStrays(m *machine.Machine, own slots.Set) {
	for slot := range slots.Count {
		if own.Has(slot) {
			continue
		}
		count := l.Count + m.CountKeysInSlot(slot)
		m.KeysInSlot(slot, maxListed-len(l.First), func(key []byte) {
			l.Add("the key "+quote(string(key))+" lies in a wrong shard", "get it back with CLUSTER STRAYS and CLUSTER RECOVER")
		})
		l.Count = count
	}
}

func apart(a, b string) bool { return machine.Slot([]byte(a)) != machine.Slot([]byte(b)) }

func quote(name string) string {
	return "'" + resp.Printable(name[:min(len(name), shownBytes)], "") + "'"
}
