package streams

import (
	"fmt"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// mergeStream implements machine.StreamSpec.Merge. The groups of v are those of Set.AddPlain.
func mergeStream(m *machine.Machine, o *machine.Object, v *rdb.Value, sameTo stream.ID) error {
	end := v.Stream.LastID()
	if from, ok := sameTo.Next(); ok {
		if c := o.Stream.Scan(from, end); c.Next() {
			return resp.Error(fmt.Sprintf("ERR the entry %v would be lost: the older stream has the ids up to %v", c.ID(), end))
		}
	}
	m.WillChange(o)
	mergeProducers(m, o.Stream.Idmp(), v.Stream.Idmp())
	revive(o) // flows must forget trimmed entries while the first id still shows that they are gone
	o.Stream.Merge(v.Stream)
	v.Groups.Ascend(func(from *groups.Group) bool {
		mergeGroup(m, o, from, end)
		return true
	})
	revive(o)
	governStream(m, o)
	var readTo stream.ID
	o.Groups.Update(func(g *groups.Group) {
		read := o.Stream.EntriesAdded()
		if from, ok := g.LastID().Next(); ok {
			read -= o.Stream.Count(from, stream.MaxID)
		}
		g.SetEntriesRead(read)
		if g.Flow() != nil {
			g.LookSoon(o.Stream, m.AtMS())
		}
		readTo = maxID(readTo, g.LastID())
	})
	o.Stream.FreeNamesUpTo(readTo)
	letGo(o)
	invalidateCensus(o)
	m.Reschedule(o, machine.Never) // settle computes the due time again
	return nil
}

// mergeProducers puts the records of older before those of own, because they expire in order.
func mergeProducers(m *machine.Machine, own, older *stream.Idempotency) {
	seconds, maxSize := own.Config()
	if p := m.Params(); seconds == p.IdmpDuration && maxSize == p.IdmpMaxsize {
		seconds, maxSize = older.Config()
	}
	all := stream.New().Idmp()
	all.SetConfig(seconds, maxSize)
	for _, from := range []*stream.Idempotency{older, own} {
		from.Each(func(pid []byte, iids []stream.Recorded) {
			for _, r := range iids {
				_, known := all.Lookup(pid, []byte(r.IID))
				if id, again := own.Lookup(pid, []byte(r.IID)); !known && (!again || id == r.ID) {
					all.Put(pid, r)
				}
			}
		})
	}
	all.SetTotals(max(all.Added(), own.Added(), older.Added()), max(own.Duplicates(), older.Duplicates()))
	*own = *all
}

// mergeGroup adds the unfinished entries of a group of the older stream to the same group of o. If
// the older group has an entries-read, all its unfinished entries are pending, and the group keeps
// its position beyond `end`, the LastID of the older stream. Otherwise the group goes back to its
// old position.
func mergeGroup(m *machine.Machine, o *machine.Object, from *groups.Group, end stream.ID) {
	g := o.Groups.Get(from.Name())
	switch {
	case g == nil:
		g = o.Groups.Create(from.Name(), from.LastID(), -1)
	case from.EntriesRead() < 0:
		g.SetLastID(from.LastID())
	case g.LastID().Less(end):
		g.SkipTo(end)
	}
	g.SetOptions(g.Options().Over(from.Options()))
	governGroup(m, o, g)
	g.AddPending(from)
	g.SetBegan(from.Began())
	g.SetStart(from.Start())
	asked(m, o, g)
}

func queryImportStart(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, g, err := namedGroup(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	appendID(w, g.Start())
	return 0
}
