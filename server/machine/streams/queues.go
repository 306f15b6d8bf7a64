package streams

import (
	"cmp"
	"container/heap"
	"slices"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A queue is a stream with one of its groups, or a stream without groups.

// queueFigures is a row of XQUEUES.
type queueFigures struct {
	key     string
	grouped bool
	onHold  bool
	warning string // see warningOf
	group   GroupFigures

	troubles string // see listTroubles

	unread   int64 // exact number of unread entries; group.Lag is the figure that Redis answers
	delayed  int64 // delayed entries of the stream
	dead     int64 // dead letters of the group that still exist, or unknownCount
	oldestMS int64 // age of the oldest unfinished entry; 0: none, or its id is not a timestamp

	// The next fields describe the stream.
	unneededEntries
	finishedBytes, skippedBytes int64
	deletedEarly                int64

	rules *policy.GroupRules // nil: the group has none
	rank  machine.Rank       // by the figure that TROUBLE or DELAYED asks for, then left, then delayed
}

// Troubles lists the problems that a queue can have, the worst last. The first item means no
// problem.
var Troubles = [...]string{"", "paused", "late", "no-consumers", "dead-letters", "dead-letters-waiting", "on-hold"}

// MergeTroubles returns the names in lists with commas, each once and the worst first. Names of a
// later release come last.
func MergeTroubles(lists ...string) []string {
	names := strings.FieldsFunc(strings.Join(lists, ","), func(r rune) bool { return r == ',' })
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(slices.Index(Troubles[:], b)-slices.Index(Troubles[:], a), cmp.Compare(a, b))
	})
	return slices.Compact(names)
}

// An unfinished entry of this age makes its queue late. A queue without consumers is in trouble
// sooner.
const (
	lateMS       = 5 * 60_000
	unattendedMS = 10_000
)

// trouble returns the index of the queue's worst trouble in Troubles.
func (q *queueFigures) trouble() int {
	if q.onHold {
		return len(Troubles) - 1
	}
	if !q.grouped {
		return 0
	}
	g := &q.group
	return troubleOf(&groups.Backlog{
		Unread: q.unread, Pending: g.Pending, Consumers: g.Consumers, DeadLetters: q.dead, Paused: g.Paused, Stuck: g.Stuck > 0,
	}, q.oldestMS)
}

// troublesOf reports which of Troubles a group has whose oldest unfinished entry has this age.
func troublesOf(b *groups.Backlog, ageMS int64) [len(Troubles)]bool {
	works := !b.Paused && b.Unread+b.Pending > 0
	return [len(Troubles)]bool{
		true, b.Paused, works && ageMS >= lateMS, works && b.Consumers == 0 && ageMS >= unattendedMS, b.DeadLetters > 0, b.Stuck,
	}
}

// troubleOf returns the index of the worst of these troubles.
func troubleOf(b *groups.Backlog, ageMS int64) int {
	has := troublesOf(b, ageMS)
	worst := len(has) - 1
	for !has[worst] {
		worst--
	}
	return worst
}

// warningOf names a probable mistake in the options of a group, "" if there is none.
func warningOf(b *groups.Backlog) string {
	switch {
	case b.FiltersAll:
		return "filters-all"
	case b.NoRetries:
		return "no-retries"
	}
	return ""
}

// severity returns the rank for an index in Troubles. A warning ranks like the mildest trouble.
func severity(trouble int, warning string) int64 { return int64(max(trouble, min(len(warning), 1))) }

// left returns how many entries still have to be done.
func (q *queueFigures) left() int64 {
	if !q.grouped {
		return 0 // without a group, the entries are not known to be work
	}
	return q.unread + q.group.Pending + max(q.dead, 0)
}

// compare orders queues by their rank and their remaining work, least first.
func (q *queueFigures) compare(o *queueFigures) int {
	return cmp.Or(q.rank.Compare(&o.rank), cmp.Compare(o.group.Name, q.group.Name))
}

// topQueues is a heap of the queues with the most to do. It is a min-heap: the root has the least
// to do.
type topQueues []queueFigures

func (h topQueues) Len() int           { return len(h) }
func (h topQueues) Less(i, j int) bool { return h[i].compare(&h[j]) < 0 }
func (h topQueues) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *topQueues) Push(x any) { *h = append(*h, *x.(*queueFigures)) }

// Pop implements heap.Interface. Nothing calls it.
func (h *topQueues) Pop() any {
	last := len(*h) - 1
	q := (*h)[last]
	*h = (*h)[:last]
	return &q
}

// add adds a queue, and keeps only the limit queues with the most to do.
func (h *topQueues) add(q *queueFigures, limit int) {
	switch {
	case len(*h) < limit:
		heap.Push(h, q)
	case (*h)[0].compare(q) < 0:
		(*h)[0] = *q
		heap.Fix(h, 0)
	}
}

// measureQueue measures a stream for its group g, whose backlog is b. g is nil if the stream has no
// groups.
func measureQueue(m *machine.Machine, db int, o *machine.Object, g *groups.Group, b *groups.Backlog) queueFigures {
	s := o.Stream
	q := queueFigures{key: o.Key(), delayed: s.NumDelayed(), onHold: m.OnHold(o)}
	if g == nil {
		q.unread, q.oldestMS = s.Len(), ageOf(m, s.FirstID())
		if grouplessFrom(m, o) <= m.AsOfMS() {
			q.warning = "no-group"
		}
		return q
	}
	q.group, q.grouped, q.unread, q.rules = figuresOf(o, g), true, b.Unread, g.Rules()
	q.oldestMS, q.warning = ageOf(m, b.Oldest), warningOf(b)
	if n := b.DeadLetters; n > 0 {
		m.Spend(4 * measureSteps) // the stream of dead letters may be packed
		key := []byte(q.rules.DeadLetterKey(o.Key()))
		if to := m.StreamAt(db, key); !mayRead(m, key) {
			q.dead = unknownCount
		} else if to != nil {
			q.dead = min(n, to.Stream.Len())
		}
	}
	return q
}

// unknownCount is answered as null.
const unknownCount = -1

// ageOf returns the age of an entry by the time in its id, 0 if the id is not a timestamp.
func ageOf(m *machine.Machine, id stream.ID) int64 {
	if at := timeOf(id); at > 0 {
		return max(m.AsOfMS()-at, 0)
	}
	return 0
}

// mayRead reports whether the client may read a key that its query does not name.
func mayRead(m *machine.Machine, key []byte) bool { return m.MayRead == nil || m.MayRead(key) }

// queryXQueues answers XQUEUES. If op has Found, it takes only one step, and leaves the cursor for
// the next step in ScanCursor, 0 at the end.
func queryXQueues(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	found, whole := foundBy(op)
	mark := w.Begin()
	n := findQueues(m, op, found, w)
	for whole && op.N[machine.ScanCursor] != 0 {
		n += findQueues(m, op, found, w)
	}
	if whole {
		n += found.queues.write(w)
	}
	w.End(mark, n)
	return 0
}

// nextQueues continues at the cursor where the last piece stopped.
func nextQueues(p *machine.Pieces, _ *machine.Machine, _ int64) bool {
	findMore(p)
	p.Piece.N[machine.QueuesPieceSteps] = p.Size
	return true
}

func answerQueues(p *machine.Pieces, w *resp.Writer) machine.Result {
	if top := findMore(p).queues; len(top) > 0 {
		w.Array(len(top))
		top.write(w)
		return 0
	}
	return machine.AnswerList(p, w)
}

// write writes the queues, those with the most to do first, and returns how many there are.
func (h topQueues) write(w *resp.Writer) int {
	slices.SortFunc(h, func(a, b queueFigures) int { return b.compare(&a) })
	for i := range h {
		h[i].write(w)
	}
	return len(h)
}

// write writes a row of XQUEUES. Later releases may add values at its end.
func (q *queueFigures) write(w *resp.Writer) {
	w.Map(14 + min(len(q.warning), 1) + min(len(q.troubles), 1) + int(3*min(q.skipped, 1)+min(q.deletedEarly, 1)))
	w.BulkString("key")
	w.BulkString(q.key)
	w.BulkString("group")
	if q.grouped {
		w.BulkString(q.group.Name)
	} else {
		w.Null()
	}
	infoInt(w, "unread", q.unread)
	infoInt(w, "held", q.group.Pending-q.group.Retries-q.group.Nacked)
	infoInt(w, "retry", q.group.Retries+q.group.Nacked)
	infoInt(w, "delayed", q.delayed)
	w.BulkString("dead-letters")
	if q.dead == unknownCount {
		w.Null()
	} else {
		w.Int(q.dead)
	}
	infoInt(w, "consumers", int64(q.group.Consumers))
	infoInt(w, "oldest-ms", q.oldestMS)
	w.BulkString("trouble")
	w.BulkString(Troubles[q.trouble()])
	w.BulkString("paused")
	if q.group.Paused {
		w.BulkString("yes")
	} else {
		w.BulkString("no")
	}
	w.BulkString("dlq")
	if q.rules != nil && q.rules.DeadLetters != "" && q.group.Counters.DeadLetters > 0 {
		w.BulkString(q.rules.DeadLetterKey(q.key))
	} else {
		w.Null()
	}
	if q.warning != "" {
		w.BulkString(warning)
		w.BulkString(q.warning)
	}
	infoInt(w, "finished", q.finished)
	infoInt(w, "finished-bytes", q.finishedBytes)
	if q.skipped > 0 {
		infoInt(w, "skipped", q.skipped)
		infoInt(w, "skipped-bytes", q.skippedBytes)
		below, _ := q.skippedTo.Next()
		w.BulkString("skipped-below")
		appendID(w, maxID(below, q.skippedTo))
	}
	if q.deletedEarly > 0 {
		infoInt(w, "deleted-early", q.deletedEarly)
	}
	if q.troubles != "" {
		w.BulkString("troubles")
		w.BulkString(q.troubles)
	}
}
