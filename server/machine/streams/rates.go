package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Each machine remembers how much went through some of its queues in each minute of the last hour.
// This memory is not part of the state: it is not logged, and a restart loses it.

const (
	rateStepMS = 60_000
	rateSteps  = 60
	// maxRated bounds the queues of a machine that have rates. Together they take less than 1 MB.
	maxRated = 1000
	// rateWalkKeys is how many keys a step looks at to find further queues.
	rateWalkKeys = 2000
)

// rateNames are the names of a queue's counters in the reply of XRATES.
var rateNames = [...]string{"added", "done", "dead-letters"}

// queueName names a stream with one of its groups, or with none.
type queueName struct {
	db         int
	key, group string
	grouped    bool
}

// queueRates is the rate history of one queue.
type queueRates struct {
	steps   [len(rateNames)][rateSteps]uint32 // a ring for each counter
	taken   int                               // number of steps that were ever written
	counted [len(rateNames)]int64             // the counters when the running step began
	sinceMS int64                             // when the running step began
	askedMS int64                             // time of the last XRATES; 0: there was none
}

// rateTable has the rates of a machine.
type rateTable struct {
	queues map[queueName]*queueRates
	stepMS int64 // when the running step began
	db     int   // with from: the position of the walk that finds further queues
	from   uint64
}

// countersOf returns the counters of a queue. ok is false if the queue does not exist.
func countersOf(m *machine.Machine, name queueName) (counters [len(rateNames)]int64, ok bool) {
	o := m.Lookup(name.db, []byte(name.key))
	if o == nil || o.Type() != machine.TypeStream {
		return counters, false
	}
	counters[0] = o.Stream.EntriesAdded()
	if !name.grouped {
		return counters, true
	}
	g := o.Groups.Get([]byte(name.group))
	if g == nil {
		return counters, false
	}
	counters[1], counters[2] = unknownCount, g.Counted().DeadLetters
	machine.ReadIfPossible.Read(o.Stream, func() { counters[1] = counters[0] - g.NumUnread(o.Stream) - g.NumPending() })
	if r := scratchOf(m).rates.queues[name]; r != nil && counters[1] == unknownCount {
		counters[1] = r.counted[1] // a group that reads has its block in memory
	}
	return counters, true
}

// running returns by how much counter i has grown in the running step.
func (r *queueRates) running(i int, counters [len(rateNames)]int64) uint32 {
	if r.counted[i] == unknownCount {
		return 0
	}
	return uint32(min(max(counters[i]-r.counted[i], 0), math.MaxUint32))
}

// TakeRates ends the running step of all rates if it is time, and returns the number of queues
// that it has measured.
func TakeRates(m *machine.Machine, nowMS int64) int {
	b := &scratchOf(m).rates
	if nowMS >= b.stepMS && nowMS-b.stepMS < rateStepMS {
		return 0
	}
	b.stepMS = nowMS
	m.AsOf(nowMS)
	scratchOf(m).timings.expire(nowMS)
	for name, r := range b.queues {
		counters, ok := countersOf(m, name)
		if !ok {
			delete(b.queues, name)
			continue
		}
		for i := range counters {
			r.steps[i][r.taken%rateSteps] = r.running(i, counters)
		}
		r.taken, r.counted, r.sinceMS = r.taken+1, counters, nowMS
	}
	b.findMore(m)
	return len(b.queues)
}

// findMore starts to record the rates of further queues while there is room.
func (b *rateTable) findMore(m *machine.Machine) {
	for range min(m.Databases(), rateWalkKeys) {
		b.db %= m.Databases()
		if m.Len(b.db) > 0 {
			break
		}
		b.db, b.from = b.db+1, 0
	}
	b.db %= m.Databases()
	if len(b.queues) >= maxRated || m.Len(b.db) == 0 {
		return
	}
	var names []queueName
	b.from = m.ReadStreams(b.db, b.from, rateWalkKeys, func(o *machine.Object) {
		if o.Groups.Len() == 0 {
			names = append(names, queueName{db: b.db, key: o.Key()})
		}
		o.Groups.Ascend(func(g *groups.Group) bool {
			names = append(names, queueName{b.db, o.Key(), string(g.Name()), true})
			return len(names) < rateWalkKeys
		})
	})
	for _, name := range names {
		if len(b.queues) < maxRated && b.queues[name] == nil {
			b.begin(m, name)
		}
	}
	if b.from == 0 {
		b.db++
	}
}

// begin starts to record the rates of a queue. If there is no room, it evicts the queue that was
// queried least recently.
func (b *rateTable) begin(m *machine.Machine, name queueName) *queueRates {
	if b.queues == nil {
		b.queues = map[queueName]*queueRates{}
	}
	if len(b.queues) >= maxRated {
		oldest, askedMS := name, int64(math.MaxInt64)
		for other, r := range b.queues {
			if r.askedMS < askedMS {
				oldest, askedMS = other, r.askedMS
			}
		}
		delete(b.queues, oldest)
	}
	r := &queueRates{sinceMS: m.AsOfMS()}
	r.counted, _ = countersOf(m, name)
	b.queues[name] = r
	return r
}

func queryXRates(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	name := queueName{op.DB, string(op.Key), string(op.Group), op.Group != nil}
	o, err := readStream(m, op.DB, op.Key)
	if err == nil && name.grouped {
		_, _, err = readGroup(m, op)
	} else if err == nil && o == nil {
		err = resp.ErrNoSuchKey
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	if op.Flags&machine.RatesTimes != 0 {
		answerTimes(m, op, o.Groups.Get(op.Group), w)
		return 0
	}
	b := &scratchOf(m).rates
	r := b.queues[name]
	if r == nil {
		r = b.begin(m, name)
	}
	r.askedMS = m.AsOfMS()
	counters, _ := countersOf(m, name)
	if r.counted[1] == unknownCount {
		r.counted[1] = counters[1]
	}
	w.Map(2 + len(rateNames))
	infoInt(w, "step-ms", rateStepMS)
	infoInt(w, "running-ms", max(r.askedMS-r.sinceMS, 0))
	for i, word := range rateNames {
		w.BulkString(word)
		w.Array(min(r.taken, rateSteps) + 1)
		for step := max(r.taken-rateSteps, 0); step < r.taken; step++ {
			w.Int(int64(r.steps[i][step%rateSteps]))
		}
		w.Int(int64(r.running(i, counters)))
	}
	return 0
}
