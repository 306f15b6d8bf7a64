package machine

import "github.com/streamd/streamd/internal/btrees"

// Spare data may be deleted before its time if room is short: the finished entries of KEEP, and the
// history of TRACE. Each change lists a stream with such an option, and the leader unlists the
// streams in which it finds nothing. The list is not part of the state.

func (o *Object) listSpare() {
	if r := o.Rules; !o.spare && r != nil && (r.KeepMS > 0 || r.TraceMS > 0) {
		o.spare = true
		o.home.due.spare.Set(due{key: o.key})
	}
}

// UnlistSpare makes a SpareCursor pass over the stream o until its next change.
func (o *Object) UnlistSpare() {
	o.spare = false
	o.home.due.spare.Delete(due{key: o.key})
}

// SpareCursor walks over the streams that may have spare data. The machine may change between its
// steps. The zero value stands before the first stream.
type SpareCursor struct {
	db   int
	from string
}

// Next returns the next stream and its database. After the last one it returns nil, and begins
// anew.
func (c *SpareCursor) Next(m *Machine) (db int, o *Object) {
	for c.db < len(m.dbs) {
		key, found := "", false
		if list := m.dbs[c.db].due.spare; list.Len() > 0 {
			btrees.Of(list.items).Ascend(due{key: c.from}, func(x due) bool {
				key, found = x.key, true
				return false
			})
		}
		if !found {
			*c = SpareCursor{db: c.db + 1}
			continue
		}
		c.from = key + "\x00"
		m.Spend(unpackSteps)
		if o = m.StreamAt(c.db, []byte(key)); o != nil {
			return c.db, o
		}
	}
	*c = SpareCursor{}
	return 0, nil
}

// NumSpare counts the streams that a SpareCursor visits.
func (m *Machine) NumSpare() (n int) {
	for _, d := range m.dbs {
		n += d.due.spare.Len()
	}
	return n
}
