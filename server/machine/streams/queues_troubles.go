package streams

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
)

// readerObserver is a machine.Observer that knows the blocked clients.
type readerObserver interface {
	// Blocked reports whether a client waits in XREADGROUP for a group. Only the leader knows.
	Blocked(db int, key, group string) (blocked, known bool)
}

// consumersAStep is how many consumers are looked at in a step of package budget.
const consumersAStep = 16

// listTroubles returns all troubles of q, the worst first, with commas between them, or "" unless
// there are several. g is the group of q or nil, and b is its backlog.
func listTroubles(m *machine.Machine, db int, q *queueFigures, g *groups.Group, b groups.Backlog) string {
	b.DeadLetters = q.dead
	if g != nil && q.oldestMS >= lateMS && !attended(m, db, q, g) {
		b.Consumers = 0 // a dead worker leaves its consumer behind
	}
	has := troublesOf(&b, q.oldestMS)
	has[len(Troubles)-1] = q.onHold
	var names []string
	for i, name := range slices.Backward(Troubles[:]) {
		if has[i] && name != "" {
			names = append(names, name)
		}
	}
	if len(names) < 2 {
		return ""
	}
	return strings.Join(names, ",")
}

// attended reports whether a consumer of g has been heard within lateMS, or may be blocked.
func attended(m *machine.Machine, db int, q *queueFigures, g *groups.Group) bool {
	m.Spend(g.NumConsumers() / consumersAStep)
	if g.TriedAfter(m.AsOfMS() - lateMS) {
		return true
	}
	if readers, ok := m.Observer.(readerObserver); ok {
		if blocked, known := readers.Blocked(db, q.key, q.group.Name); known {
			return blocked
		}
	}
	// A blocked reader would have got the unread entries, unless an option holds them back.
	return q.unread == 0 || g.Flow() != nil || g.Filters()
}
