package machine

import "github.com/streamd/streamd/stream"

// undelays reports whether a DUMP turns the delayed entries of o into ordinary ones. DUMP refuses
// delayed entries, and on hold they would never arrive.
func (m *Machine) undelays(o *Object, dump *Op) bool {
	return dump.Flags&WholeStream == 0 && o.kind == TypeStream && m.OnHold(o) &&
		o.Stream.NumDelayed() > o.Stream.NumSchedules() && o.Stream.DelayedDiskBytes() <= MaxStringBytes
}

// undelay gives f a copy of its stream, in which the delayed entries are ordinary ones.
func (f *Frozen) undelay(nowMS int64, limits stream.Limits) {
	s := f.stream.Clone()
	s.DeleteSchedules()
	f.stream.EachDelayed(stream.MinID, func(promised stream.ID, fields [][]byte) bool {
		if !s.IsDelayed(promised) {
			return true // the next run of a schedule
		}
		id, ok := promised, true
		if int64(id.MS) > nowMS || !s.LastID().Less(id) {
			id, ok = s.AutoID(uint64(nowMS))
		}
		// An entry that cannot be added stays delayed, and so DUMP refuses.
		return ok && s.Append(id, fields, limits) == nil && s.CancelDelayed(promised)
	})
	f.stream = s
}
