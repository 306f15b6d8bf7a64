package machine

import "github.com/streamd/streamd/stream"

// undelay turns the delayed entries of a stream on hold into ordinary entries of f, the stream's
// value for DUMP. DUMP refuses delayed entries, and on hold they would never arrive.
func (m *Machine) undelay(o *Object, f *Frozen) {
	if o.kind != TypeStream || !m.OnHold(o) || o.Stream.NumDelayed() == o.Stream.NumSchedules() {
		return
	}
	s := o.Stream.Clone()
	s.DeleteSchedules()
	o.Stream.EachDelayed(stream.MinID, func(promised stream.ID, fields [][]byte) bool {
		if !s.IsDelayed(promised) {
			return true // the next run of a schedule
		}
		id, ok := promised, true
		if int64(id.MS) > m.readMS || !s.LastID().Less(id) {
			id, ok = s.AutoID(uint64(m.readMS))
		}
		// An entry that cannot be added stays delayed, and so DUMP refuses.
		return ok && s.Append(id, fields, m.NodeLimits()) == nil && s.CancelDelayed(promised)
	})
	f.stream = s
}
