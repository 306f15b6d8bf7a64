package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// errDumpDelayed is the reply to a DUMP that would lose entries.
const errDumpDelayed resp.Error = "ERR the stream has delayed entries, which a DUMP cannot hold: XDELAYED lists them, XDEL cancels them"

// dumpStream returns the payload of DUMP.
func dumpStream(s *stream.Stream, g *groups.Set, p *machine.Params) ([]byte, error) {
	if s.NumDelayed() > s.NumSchedules() {
		return nil, errDumpDelayed
	}
	return dumpArrived(s, g, p)
}

// dumpArrived returns the payload of a stream without its delayed entries.
func dumpArrived(s *stream.Stream, g *groups.Set, p *machine.Params) ([]byte, error) {
	if least, _ := s.ListpackBytes(); least > machine.MaxStringBytes {
		return nil, resp.ErrStringTooLong // finding that out by writing it may take seconds
	}
	seconds, maxSize := s.Idmp().Config()
	// A stream with the usual settings is written without them.
	usual := seconds == p.IdmpDuration && maxSize == p.IdmpMaxsize
	return rdb.AppendStream(nil, s, g, usual), nil
}

// errNotBehind is the reply to a RESTORE with JOIN whose ids are not greater than the ids of the
// stream's entries.
const errNotBehind resp.Error = "ERR The entries of the payload must have greater IDs than those of the stream"

// joinStream adds the entries and groups of a payload to a stream, whose counters become those of
// the payload.
func joinStream(m *machine.Machine, o *machine.Object, v *rdb.Value) error {
	m.WillChange(o)
	passed, added := o.Stream.LastID(), o.Stream.EntriesAdded()
	if !o.Stream.Join(v.Stream) {
		return errNotBehind
	}
	if v.Producers {
		joinProducers(o.Stream.Idmp(), v.Stream.Idmp())
	}
	if v.Stream.Len() > 0 && !passed.Less(v.Stream.FirstID()) || o.Groups.Flows() && o.Stream.LastID().Less(passed) {
		revive(o)
	}
	o.Groups.Unverify(stream.MinID)
	recount(o, v.Groups, o.Stream.EntriesAdded()-added-v.Stream.Len())
	v.Groups.Ascend(func(from *groups.Group) bool {
		g, read := o.Groups.Get(from.Name()), from.EntriesRead()
		if !v.Counted {
			read = o.Stream.Estimate(from.LastID())
		}
		if g == nil {
			g = o.Groups.Create(from.Name(), from.LastID(), read)
			asked(m, o, g)
			o.Stream.FreeNamesUpTo(g.LastID())
		} else {
			g.SetLastID(from.LastID())
			g.SetEntriesRead(read)
			groupMoves(o, g)
		}
		joinGroup(g, from)
		_, held := from.HeldBound()
		if r := g.Rules(); held && r != nil && r.VisibilityMS > 0 {
			g.Restart(m.AtMS(), math.MaxInt64) // as setRules does for a new group
		}
		return true
	})
	govern(m, o)
	if o.Rules != nil {
		letGo(o)
		m.Reschedule(o, machine.Never) // settle computes the due time again
	}
	return nil
}

// recount adds n to the entries-read of the groups that are not in joined, so that their lag fits
// the new counters of the stream.
func recount(o *machine.Object, joined *groups.Set, n int64) {
	if n == 0 {
		return
	}
	o.Groups.Update(func(g *groups.Group) {
		if read := g.EntriesRead(); read >= 0 && joined.Get(g.Name()) == nil {
			g.SetEntriesRead(max(read+n, -1))
		}
	})
}

func joinProducers(to, from *stream.Idempotency) {
	to.SetConfig(from.Config())
	from.Each(func(pid []byte, iids []stream.Recorded) {
		for _, r := range iids {
			if _, known := to.Lookup(pid, []byte(r.IID)); !known {
				to.Put(pid, r)
			}
		}
	})
	to.SetTotals(from.Added(), from.Duplicates())
}

// joinGroup adds the consumers and pending entries of a group to g.
func joinGroup(g, from *groups.Group) {
	from.Ascend(func(c *groups.Consumer) bool {
		own := g.Consumer(c.Name())
		if own == nil {
			own = g.AddConsumer(c.Name(), c.SeenMS)
		} else {
			g.See(own, max(own.SeenMS, c.SeenMS))
		}
		own.ActiveMS = max(own.ActiveMS, c.ActiveMS)
		return true
	})
	for c := from.Pendings(stream.MinID); c.Next(); {
		if p := c.Pending(); p.Owner != nil {
			g.Put(p.ID, g.Consumer(p.Owner.Name()), p.SinceMS, p.Count)
		}
	}
	from.ByIdle(math.MinInt64, func(p groups.Pending) bool {
		if p.Owner == nil {
			g.Nack(p.ID, p.Count)
		}
		return p.Owner == nil
	})
}

// loadStream makes a value from the payload of a DUMP.
func loadStream(v *rdb.Value, p *machine.Params) *machine.StreamBody {
	if !v.Producers {
		v.Stream.Idmp().SetConfig(p.IdmpDuration, p.IdmpMaxsize)
	}
	return &machine.StreamBody{Stream: v.Stream, Groups: v.Groups}
}

// refit implements machine.StreamSpec.Refit.
func refit(m *machine.Machine, o *machine.Object) {
	o.Rules = nil // so that the limits of the stream are applied
	var names [][]byte
	o.Groups.Ascend(func(g *groups.Group) bool {
		names = append(names, g.Name())
		return true
	})
	for _, name := range names {
		governGroup(m, o, o.Groups.Get(name))
	}
}
