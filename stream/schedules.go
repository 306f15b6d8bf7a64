package stream

import (
	"encoding/binary"
	"unsafe"

	"github.com/streamd/streamd/internal/btrees"
)

// Timing says when a schedule runs.
type Timing struct {
	Cron, Zone string // a rule of cron and its time zone; empty with EveryMS
	EveryMS    int64
	UntilMS    int64 // no run is later; 0: no end
	NoMissed   bool  // MISSED no
	NoOverlap  bool  // OVERLAP no
	Revised    bool  // Cron has a meaning that came with feature level 4
}

// Schedule adds entries to its stream. Its next run is a delayed entry, which has the fields of all
// runs.
type Schedule struct {
	Name string
	Timing
	Next   ID    // id of that delayed entry
	LastMS int64 // time of the last run; 0: none
	LastID ID
	Missed int64 // runs that were left out

	number uint64 // finds the schedule in its stream; 0: it is new. Not part of the state
}

func (x *Schedule) sizeBytes() int64 {
	const inTrees = 64
	return 3*int64(unsafe.Sizeof(*x))/2 + inTrees + int64(len(x.Name)+len(x.Cron)+len(x.Zone))
}

// schedules has the schedules of a stream. A run changes only `all` and `byNext`, and compares no
// names.
type schedules struct {
	all    btrees.Map[uint64, Schedule] // by number
	byName btrees.Map[string, uint64]
	byNext table
	last   uint64 // highest number that was given out
	memory int64
}

func (x *schedules) fork() *schedules {
	if x == nil {
		return nil
	}
	return &schedules{*btrees.CopyMap(&x.all), *btrees.CopyMap(&x.byName), x.byNext.fork(), x.last, x.memory}
}

func (x *schedules) sizeBytes() int64 {
	if x == nil {
		return 0
	}
	return int64(unsafe.Sizeof(*x)) + x.memory + x.byNext.memory
}

// NumSchedules counts the schedules.
func (s *Stream) NumSchedules() int64 {
	if s.ext == nil || s.ext.schedules == nil {
		return 0
	}
	return s.ext.schedules.byNext.n
}

// Schedule returns the schedule with a name.
func (s *Stream) Schedule(name string) (found Schedule, ok bool) {
	if s.NumSchedules() == 0 {
		return found, false
	}
	number, _ := btrees.MapOf(&s.ext.schedules.byName).Get(name)
	return btrees.MapOf(&s.ext.schedules.all).Get(number)
}

// ScheduleOf returns the schedule whose next run has this id.
func (s *Stream) ScheduleOf(next ID) (found Schedule, ok bool) {
	if s.NumSchedules() > 0 {
		if value, ok := s.ext.schedules.byNext.get(next); ok {
			return btrees.MapOf(&s.ext.schedules.all).Get(binary.LittleEndian.Uint64(value))
		}
	}
	return found, false
}

// EachSchedule visits the schedules in the order of their names. visit must not change them.
func (s *Stream) EachSchedule(visit func(*Schedule)) {
	if s.NumSchedules() == 0 {
		return
	}
	var x Schedule
	btrees.MapOf(&s.ext.schedules.byName).Scan(func(_ string, number uint64) bool {
		x, _ = btrees.MapOf(&s.ext.schedules.all).Get(number)
		visit(&x)
		return true
	})
}

// PutSchedule adds a schedule with a new name, or stores one that the stream has returned. The
// caller has delayed the next run, and has taken or cancelled a former one.
func (s *Stream) PutSchedule(x *Schedule) {
	if s.extend().schedules == nil {
		s.ext.schedules = &schedules{byNext: table{width: 8, pageItems: idsInPage}}
	}
	in := s.ext.schedules
	if x.number == 0 {
		in.last++
		x.number = in.last
		btrees.MapOf(&in.byName).Set(x.Name, x.number)
	}
	if old, replaced := btrees.MapOf(&in.all).Set(x.number, *x); replaced {
		in.forget(&old)
	}
	value, _ := in.byNext.put(x.Next)
	binary.LittleEndian.PutUint64(value, x.number)
	in.memory += x.sizeBytes()
}

// forget is called when a schedule has left x.all.
func (x *schedules) forget(old *Schedule) {
	x.byNext.remove(old.Next, nil)
	x.memory -= old.sizeBytes()
}

// DeleteSchedule removes a schedule, and cancels its next run.
func (s *Stream) DeleteSchedule(name string) {
	if old, ok := s.Schedule(name); ok {
		btrees.MapOf(&s.ext.schedules.byName).Delete(name)
		btrees.MapOf(&s.ext.schedules.all).Delete(old.number)
		s.ext.schedules.forget(&old)
		s.CancelDelayed(old.Next)
	}
}

// DeleteSchedules removes all schedules, and cancels their next runs.
func (s *Stream) DeleteSchedules() {
	if s.NumSchedules() == 0 {
		return
	}
	if q := &s.ext.delayed; q.n == s.NumSchedules() {
		*q = delayQueue{epoch: q.epoch, promised: q.promised}
	}
	s.EachSchedule(func(x *Schedule) { s.CancelDelayed(x.Next) })
	s.ext.schedules = nil
}
