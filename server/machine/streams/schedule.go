package streams

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/cron"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The next run of a schedule is a delayed entry. When that entry is due or is cancelled, the same
// op schedules the following run. So each run happens once, even across a change of leader.
//
// Nodes may have different time zone data, so only the leader (or a standalone server) computes the
// times of runs. It writes them into the op's Numbers, and replicas read them from there.

const (
	// maxSchedules bounds the schedules of a shard.
	maxSchedules = 10_000
	// LeastEveryMS is the shortest interval of a schedule.
	LeastEveryMS = 10
)

// planner plans the runs of schedules during one op.
type planner struct {
	m    *machine.Machine
	op   *machine.Op
	o    *machine.Object
	read int // how many of op.Numbers were consumed
}

func plannerFor(m *machine.Machine, op *machine.Op, o *machine.Object) planner {
	if op.Known > 0 {
		op.Numbers = op.Numbers[:0]
	}
	return planner{m: m, op: op, o: o}
}

// decide returns the results of calendar.follow. The leader computes them and records them in the
// op; replicas and replay use the recorded values.
func (p *planner) decide(t stream.Timing, dueMS, nowMS int64) (next, missed int64) {
	op := p.op
	p.read += 2
	if p.read <= len(op.Numbers) {
		run := op.Numbers[p.read-2:]
		return run[machine.RunAtMS], run[machine.RunMissed]
	}
	c := calendarOf(p.m, op.Key, t)
	next, missed = c.follow(dueMS, nowMS)
	if op.OutOfMemory {
		missed = max(missed, 1)
	}
	op.Numbers = append(op.Numbers, next, missed)
	return next, missed
}

// after returns the time of the first run after ms, or 0 if there is none.
func (p *planner) after(t stream.Timing, ms int64) int64 {
	next, _ := p.decide(t, ms, ms)
	return next
}

// plan adds the delayed entry for the next run of x, which must have none. It deletes the schedule
// if nextMS is 0 or no id is left.
func (p *planner) plan(x *stream.Schedule, nextMS int64, fields [][]byte) {
	s := p.o.Stream
	id, ok := s.PromiseID(uint64(nextMS))
	if nextMS == 0 || !ok {
		s.DeleteSchedule(x.Name)
		p.m.Event(p.op.DB, 't', "xschedule-del", p.op.Key)
		return
	}
	s.Delay(id, fields, nil)
	x.Next = id
	s.PutSchedule(x)
}

// run appends the due entry e of schedule x, or counts it as missed, and plans the next run. The
// caller has removed e from the delayed entries. run returns its cost in steps.
func (p *planner) run(x *stream.Schedule, e *stream.DelayedEntry) (steps int64) {
	m, op, o := p.m, p.op, p.o
	next, missed := p.decide(x.Timing, int64(e.ID.MS), judgedAt(o, int64(e.ID.MS), op.AtMS))
	if missed > 0 || x.NoOverlap && unfinished(o, x.LastID) || lacksRoom(o, e.Fields, stream.ID{}) != "" {
		x.Missed += max(missed, 1)
		o.Stream.Counters().Missed += max(missed, 1)
		if observer := lossObserver(m, op); observer != nil {
			observer.MissedRuns(max(missed, 1))
		}
		m.Event(op.DB, 't', "xschedule-missed", op.Key)
		m.Changed(op.DB, op.Key, machine.Dirty)
	} else if arrive(m, op, o, e) {
		x.LastMS, x.LastID = int64(e.ID.MS), o.Stream.LastID()
	}
	p.plan(x, next, e.Fields)
	steps = 2 + min(missed, missedAtOnce)/missedPerStep
	m.Spend(dueEntrySteps)
	if x.EveryMS == 0 { // a cron expression counts its missed runs one by one
		m.Spend(int(steps) * dueEntrySteps)
	}
	return steps
}

// unfinished reports whether a group has the entry id unread or pending.
func unfinished(o *machine.Object, id stream.ID) bool {
	return !id.IsZero() && needed(o, id) && (o.Stream.Has(id) || o.Groups.Pending(id))
}

// cancel removes the delayed entry id, and reports whether there was one. If the entry is the next
// run of a schedule, the following run is planned instead.
func (p *planner) cancel(id stream.ID) bool {
	s := p.o.Stream
	x, isRun := s.ScheduleOf(id)
	if !isRun {
		return s.CancelDelayed(id)
	}
	fields := s.DelayedFields(id)
	s.CancelDelayed(id)
	p.plan(&x, p.after(x.Timing, int64(id.MS)), fields)
	return true
}

// HasSchedules reports whether the stream at key has schedules.
func HasSchedules(m *machine.Machine, db int, key []byte) bool {
	o := m.StreamAt(db, key)
	return o != nil && o.Stream.NumSchedules() > 0
}

func timingOf(op *machine.Op) stream.Timing {
	return stream.Timing{
		Cron: string(op.Cron()), Zone: string(op.TimeZone()),
		EveryMS: op.N[machine.ScheduleEveryMS], UntilMS: op.N[machine.ScheduleUntilMS],
		NoMissed: op.Flags&machine.ScheduleNoMissed != 0, NoOverlap: op.Flags&machine.ScheduleNoOverlap != 0,
		Revised: len(op.Cron()) > 0 && cron.Differs(string(op.Cron())) && op.UseLevel4(),
	}
}

func fitsName(op *machine.Op) bool { return len(op.Name) > 0 && len(op.Name) <= MaxNameBytes }

func fitsSchedule(op *machine.Op) bool {
	everyMS, untilMS := op.N[machine.ScheduleEveryMS], op.N[machine.ScheduleUntilMS]
	return fitsName(op) && len(op.Args) >= 2 && len(op.Args)%2 == 0 && (len(op.Cron()) == 0) != (everyMS == 0) &&
		min(everyMS, untilMS) >= 0 && max(everyMS, untilMS) <= stream.Forever && fitsPlans(op)
}

// fitsPlans reports whether the Numbers of op are results of calendar.follow.
func fitsPlans(op *machine.Op) bool {
	return len(op.Numbers)%2 == 0 && !slices.ContainsFunc(op.Numbers, func(n int64) bool { return n < 0 || n > 2*stream.Forever })
}

var errManySchedules = resp.Error(fmt.Sprintf("ERR there are %d schedules: XSCHEDULE DEL removes one", maxSchedules))

func applyXScheduleSet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	s := stream.New()
	if o != nil {
		s = o.Stream
	}
	x, exists := s.Schedule(string(op.Name))
	timing, from := timingOf(op), op.AtMS
	if exists && x.Timing == timing && slices.EqualFunc(s.DelayedFields(x.Next), op.Args, bytes.Equal) {
		w.Int(int64(x.Next.MS))
		return 0
	}
	if exists { // keep a run that is due, and repeat none if the clock was set back
		from = max(min(from, int64(x.Next.MS)-1), x.LastMS)
	}
	p := plannerFor(m, op, o)
	next := p.after(timing, from)
	switch _, hasIDs := s.PromiseID(uint64(next)); {
	case next == 0 && !exists:
		w.Null()
		return 0
	case !hasIDs:
		return machine.Refuse(w, resp.ErrIDExhausted)
	case !storable(op.Args):
		return machine.Refuse(w, resp.ErrEntryTooLarge)
	case !exists && op.Known > 0 && m.NumSchedules() >= maxSchedules:
		return machine.Refuse(w, errManySchedules)
	case o == nil:
		p.o = m.CreateStream(op.DB, op.Key)
	default:
		m.WillChange(o)
		o.Stream.CancelDelayed(x.Next)
	}
	x.Name, x.Timing = string(op.Name), timing
	p.plan(&x, next, op.Args)
	if next == 0 {
		w.Null()
	} else {
		m.Event(op.DB, 't', "xschedule-set", op.Key)
		w.Int(next)
	}
	m.Changed(op.DB, op.Key, machine.Dirty)
	return machine.Changed
}

// namedSchedule finds the schedule that op names. o is nil if there is none.
func namedSchedule(m *machine.Machine, op *machine.Op) (o *machine.Object, x stream.Schedule, err error) {
	if o, err = lookupStream(m, op.DB, op.Key); o != nil {
		if x, ok := o.Stream.Schedule(string(op.Name)); ok {
			return o, x, nil
		}
	}
	return nil, x, err
}

func applyXScheduleDel(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, x, err := namedSchedule(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Int(0)
		return 0
	}
	m.WillChange(o)
	o.Stream.DeleteSchedule(x.Name)
	m.Event(op.DB, 't', "xschedule-del", op.Key)
	m.Changed(op.DB, op.Key, machine.Dirty)
	w.Int(1)
	return machine.Changed
}

// applyXScheduleRun adds the entry of a schedule now. The next run stays as it is.
func applyXScheduleRun(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, x, err := namedSchedule(m, op)
	if err == nil && o == nil {
		err = resp.Error(fmt.Sprintf("ERR '%.128s' has no schedule '%.128s'", op.Key, op.Name)).Safe()
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	fields := o.Stream.DelayedFields(x.Next)
	if o.Stream.LastID() == stream.MaxID {
		return machine.Refuse(w, resp.ErrIDExhausted)
	}
	if err := overflow(m, o, fields, stream.ID{}); err != nil {
		return machine.Refuse(w, err)
	}
	addNow(m, op, op.Key, o, fields, stream.Terms{})
	x.LastMS, x.LastID = op.AtMS, o.Stream.LastID()
	o.Stream.PutSchedule(&x)
	appendID(w, x.LastID)
	return machine.Changed
}

// queryXScheduleList replies with a row for each schedule: name, rule, zone, the times of the next
// and the last run, the id of the last run, and how many runs were missed.
func queryXScheduleList(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := readStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Array(0)
		return 0
	}
	w.Array(int(o.Stream.NumSchedules()))
	o.Stream.EachSchedule(func(x *stream.Schedule) {
		w.Array(7)
		w.BulkString(x.Name)
		w.BulkString(cmp.Or(x.Cron, policy.FormatDuration(x.EveryMS)))
		w.BulkString(cmp.Or(x.Zone, "UTC"))
		w.Int(int64(x.Next.MS))
		w.Int(x.LastMS)
		if x.LastID.IsZero() {
			w.Null()
		} else {
			appendID(w, x.LastID)
		}
		w.Int(x.Missed)
	})
	return 0
}

// queryXScheduleGet replies with the arguments after the name in the XSCHEDULE SET that would
// recreate a schedule, or with null if there is no such schedule.
func queryXScheduleGet(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := readStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	x, found := stream.Schedule{}, false
	if o != nil {
		x, found = o.Stream.Schedule(string(op.Name))
	}
	if !found {
		w.NullArray()
		return 0
	}
	words, fields := append(timingWords(x.Timing), "*"), o.Stream.DelayedFields(x.Next)
	w.Array(len(words) + len(fields))
	for _, word := range words {
		w.BulkString(word)
	}
	for _, f := range fields {
		w.Bulk(f)
	}
	return 0
}

// timingWords returns the options of XSCHEDULE SET for a timing.
func timingWords(t stream.Timing) []string {
	words := []string{"CRON", t.Cron}
	if t.EveryMS > 0 {
		words = []string{"EVERY", policy.FormatDuration(t.EveryMS)}
	}
	if t.Zone != "" {
		words = append(words, "TZ", t.Zone)
	}
	if t.UntilMS > 0 {
		words = append(words, "UNTIL", strconv.FormatInt(t.UntilMS, 10))
	}
	if t.NoMissed {
		words = append(words, "MISSED", "no")
	}
	if t.NoOverlap {
		words = append(words, "OVERLAP", "no")
	}
	return words
}
