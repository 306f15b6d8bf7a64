package streams

import (
	"cmp"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// XQUEUES first ranks a queue by its own figures, and measures it only if it may enter the list.
// That rank is an upper bound: it counts all dead letters that the group has made, because the
// number of those that are left depends on another stream.

// workLeft returns an upper bound for queueFigures.left.
func workLeft(b *groups.Backlog) int64 { return b.Unread + b.Pending + b.DeadLetters }

// outlookOf predicts how the trouble of a group grows if the group does not change.
func outlookOf(b *groups.Backlog) machine.Outlook {
	now, addedMS := severity(troubleOf(b, 0), warningOf(b)), timeOf(b.Oldest)
	later := severity(troubleOf(b, lateMS), warningOf(b))
	if addedMS == 0 || later == now {
		return machine.Outlook{Trouble: now, Later: now, LaterMS: machine.Never}
	}
	return machine.Outlook{Trouble: now, Later: later, LaterMS: addedMS + lateAfterMS(b)}
}

// sketch returns the sketch of a stream with these entries and groups.
func sketch(entries int64, backlogs []groups.Backlog) machine.Sketch {
	s := machine.Sketch{Entries: entries, Groups: int64(len(backlogs)), Outlook: machine.Outlook{LaterMS: machine.Never}}
	for i := range backlogs {
		b := &backlogs[i]
		s.Lag, s.Pending, s.Left = max(s.Lag, b.Unread), s.Pending+b.Pending, max(s.Left, workLeft(b))
		o := outlookOf(b)
		s.Trouble, s.Later, s.LaterMS = max(s.Trouble, o.Trouble), max(s.Later, o.Later), min(s.LaterMS, o.LaterMS)
	}
	s.Alike = countAlike(backlogs)
	return s
}

// measureSteps is the work of measuring a queue and listing it, see package budget.
const measureSteps = 4

// maxFinishingGroups bounds the groups that XQUEUES measures to count the finished entries.
const maxFinishingGroups = 100

// queueRanker is the machine.Ranker of one step of XQUEUES.
type queueRanker struct {
	m                    *machine.Machine
	db                   int
	byTrouble, byDelayed bool
	limit                int // COUNT; 0: all queues are written to w at once
	found                *found
	w                    *resp.Writer
	written              int
	measured             queueFigures
	unneeded             unneededEntries // of the stream being rated, if counted
	counted              bool
}

// findQueues looks at some more keys. Without COUNT it writes their queues and returns how many it
// has written. With COUNT it collects the queues with the most to do.
func findQueues(m *machine.Machine, op *machine.Op, found *found, w *resp.Writer) (written int) {
	r := &queueRanker{
		m: m, db: op.DB, limit: int(op.N[machine.QueuesCount]), found: found, w: w,
		byTrouble: op.Flags&machine.QueuesTrouble != 0, byDelayed: op.Flags&machine.QueuesDelayed != 0,
	}
	q := machine.Question{Order: "work", Pattern: string(op.Args[0]), Governed: true, OnlyDelayed: r.byDelayed}
	if r.byTrouble {
		q.Order = "trouble"
	} else if r.byDelayed {
		q.Order = "delayed"
	}
	steps := cmp.Or(int(op.N[machine.QueuesPieceSteps]), machine.PieceSize)
	op.N[machine.ScanCursor] = int64(found.ranking.Step(m, op.DB, q, r, uint64(op.N[machine.ScanCursor]), steps))
	return r.written
}

// rank returns the rank of a queue, and until when that rank is valid.
func (r *queueRanker) rank(key string, left, delayed int64, outlook machine.Outlook) (rank machine.Rank, untilMS int64) {
	first, untilMS := int64(0), int64(machine.Never)
	if r.byTrouble {
		first, untilMS = outlook.At(r.m.AsOfMS())
	} else if r.byDelayed {
		first = delayed
	}
	return machine.Rank{By: [3]int64{first, left, delayed}, Key: key}, untilMS
}

// Wants implements machine.Ranker.
func (r *queueRanker) Wants(rank *machine.Rank) bool {
	return r.limit == 0 || len(r.found.queues) < r.limit || rank.Compare(&r.found.queues[0].rank) >= 0
}

// RateSketch implements machine.Ranker.
func (r *queueRanker) RateSketch(key string, s *machine.Sketch, into *machine.Summary) bool {
	rank, untilMS := r.rank(key, s.Left, 0, s.Outlook)
	if r.Wants(&rank) || r.byTrouble && mayLackGroup(r.m, key, s) {
		return false
	}
	into.Note(&rank, untilMS)
	return true
}

// Rate implements machine.Ranker.
func (r *queueRanker) Rate(o *machine.Object, into *machine.Summary) {
	r.counted = false
	if o.Groups.Len() == 0 {
		r.rateQueue(o, nil, &groups.Backlog{}, into)
	}
	o.Groups.Ascend(func(g *groups.Group) bool {
		b, exact := groupBacklog(o.Stream, g)
		if !exact {
			into.Guessed()
		}
		r.rateQueue(o, g, &b, into)
		return true
	})
}

// rateQueue rates a stream for its group g. g is nil if the stream has no groups.
func (r *queueRanker) rateQueue(o *machine.Object, g *groups.Group, b *groups.Backlog, into *machine.Summary) {
	outlook := outlookOf(b)
	if g == nil && r.byTrouble {
		outlook = machine.Outlook{Later: 1, LaterMS: grouplessFrom(r.m, o)}
	}
	bound, untilMS := r.rank(o.Key(), workLeft(b), o.Stream.NumDelayed(), outlook)
	into.Note(&bound, untilMS)
	if !r.Wants(&bound) && !r.m.OnHold(o) {
		return
	}
	r.m.Spend(measureSteps)
	if !r.counted {
		r.counted = true
		r.unneeded = countFinished(r.m, o, maxFinishingGroups)
	}
	q := &r.measured
	*q = measureQueue(r.m, r.db, o, g, b)
	q.troubles = listTroubles(r.m, r.db, q, g, *b)
	q.unneededEntries = r.unneeded
	q.finishedBytes = bytesOfSome(q.finished, o.Stream.Len(), o.Stream.DataBytes())
	q.skippedBytes = bytesOfSome(q.skipped, o.Stream.Len(), o.Stream.DataBytes())
	q.deletedEarly = deletedEarly(o, r.m.AsOfMS())
	if r.limit == 0 {
		q.write(r.w)
		r.written++
		return
	}
	q.rank, _ = r.rank(q.key, q.left(), q.delayed, machine.Outlook{Later: severity(q.trouble(), q.warning)})
	same := func(o queueFigures) bool { return o.key == q.key && o.group.Name == q.group.Name }
	if !r.found.ranking.Repeats || !slices.ContainsFunc(r.found.queues, same) {
		r.found.queues.add(q, r.limit)
	}
}
