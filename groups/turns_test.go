package groups

import (
	"strconv"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// turnQueue is a group with KEYTURNS and a backlog, of which half has one key. Its workers take
// entries through it in batches.
type turnQueue struct {
	t      testing.TB
	s      *stream.Stream
	g      *Group
	d      Dealer
	fields [][]byte
	reply  []byte
	held   [50][]stream.ID
	worker int
}

const turnBatch = 16

func newTurnQueue(t testing.TB, backlog int) *turnQueue {
	q := &turnQueue{t: t, s: stream.New(), g: New().Create([]byte("g"), stream.MinID, 0)}
	q.fields = [][]byte{[]byte("key"), nil, []byte("v"), make([]byte, 100)}
	q.add(backlog)
	q.g.AddConsumer([]byte("c"), 1)
	q.g.SetRules(&policy.GroupRules{Flow: policy.Flow{KeyField: "key", Turns: true}})
	q.g.Regulate(q.s, 1)
	steps := 4 * backlog
	q.d.CatchUp(q.g, q.s, 1+lookEveryMS, &steps)
	return q
}

func (q *turnQueue) add(entries int) {
	for range entries {
		n := uint64(q.s.EntriesAdded())
		q.fields[1] = strconv.AppendUint(q.fields[1][:0], n%2*(n*0x9E3779B97F4A7C15>>32%10_000), 10)
		if err := q.s.Append(stream.ID{MS: 1 + n/1000, Seq: n % 1000}, q.fields, stream.Limits{}); err != nil {
			q.t.Fatal(err)
		}
	}
}

// work lets the next worker acknowledge, add and read a batch. It returns the steps of the read.
func (q *turnQueue) work() (steps int) {
	q.worker = (q.worker + 1) % len(q.held)
	held := q.held[q.worker]
	for _, id := range held {
		q.g.Ack(id)
	}
	q.add(turnBatch)
	q.d.Begin(q.g, q.s, q.g.Consumer([]byte("c")), 10)
	q.d.Expect(turnBatch)
	for held = held[:0]; len(held) < turnBatch && q.d.Next(); q.d.Deliver(1, true) {
		held, q.reply = append(held, q.d.Entry().ID()), q.d.Entry().AppendEntry(q.reply[:0])
	}
	q.d.End()
	if len(held) < turnBatch {
		q.t.Fatalf("the read got %d entries", len(held))
	}
	q.held[q.worker] = held
	return FlowSteps - q.d.steps
}

// TestTurnsIgnoreTheBacklog: the steps and allocations of a read do not grow with the backlog.
func TestTurnsIgnoreTheBacklog(t *testing.T) {
	for _, backlog := range []int{20_000, 200_000} {
		q, steps := newTurnQueue(t, backlog), 0
		allocs := testing.AllocsPerRun(1000, func() { steps = max(steps, q.work()) })
		if steps > turnBatch || allocs > 3 {
			t.Errorf("%d unread entries: a batch takes %d steps and %v allocations", backlog, steps, allocs)
		}
	}
}

func BenchmarkTurns(b *testing.B) {
	q := newTurnQueue(b, 3_000_000)
	for b.Loop() {
		q.work()
	}
}
