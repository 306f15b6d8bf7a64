package machine

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// sendParts makes the temporary keys for a merge into s, and returns the op of the merge.
func (d *dialogue) sendParts(old *KeyImage, readTo stream.ID) *Op {
	plain := groups.New()
	old.Groups.Ascend(func(g *groups.Group) bool {
		g = plain.AddPlain(g, old.Stream, readTo, func(id stream.ID) stream.ID { return id })
		if readTo == old.Stream.LastID() {
			g.SetEntriesRead(old.Stream.EntriesAdded())
		}
		return true
	})
	entries := on(Restore, "e", string(rdb.AppendStream(nil, old.Stream, groups.New(), true)))
	rest := on(Set, "r", string(rdb.EncodeWhole(old.Stream.WithoutEntries(), plain)))
	merge := on(Place, "s", "e", "r")
	entries.AtMS, rest.AtMS, merge.AtMS, merge.IDs = d.nowMS, d.nowMS, d.nowMS, []stream.ID{old.Stream.LastID()}
	d.apply(&entries)
	d.apply(&rest)
	return &merge
}

// After a merge, each group needs all that it needed on either side, and no newer entry besides.
// A replica that has come from a snapshot goes the same way.
func TestMergeLosesNoMessage(t *testing.T) {
	for n := range uint64(suite.Pick(20, 100)) {
		seed := 490 + n // 493 merges right after a trim
		r, d, twin, when := rand.New(rand.NewPCG(seed, 0)), newDialogue(t), newDialogue(t), fmt.Sprint("seed ", seed)
		indexGroups(t, seed%3 == 0)
		live := func() *KeyImage {
			d.do(`XGROUP CREATE s g 0 MKSTREAM KEYFIELD k KEYORDER yes BACKOFF 5ms`)
			d.do(`XGROUP CREATE s h 0`)
			ids := []string{fmt.Sprint(d.nowMS, "-0")}
			for range r.IntN(60) {
				d.do(fmt.Sprintf("XADD s %s * k %d", oneOf(r, "", "", "", "DELAY 200ms", "TTL 100ms", "UNIQUE u"), r.IntN(4)))
				ids = append(ids, idsIn(d.do(randomFlowLine(r, ids)))...)
				if r.IntN(15) == 0 {
					d.apply(&Op{Logged: Logged{Kind: StreamBundle, Key: []byte("s"), AtMS: d.nowMS, Flags: BundleTail, N: [4]int64{1000}}})
				}
				d.sleep(oneOf[int64](r, 0, 0, 1, 15))
				d.catchUp()
			}
			d.sleep(1)
			return d.m.ImageOf(0, []byte("s"))
		}
		old := live()
		if seed%2 == 0 {
			d.do(`DEL s`)
		}
		newer, end := live(), old.Stream.LastID()
		readTo := oneOf(r, end, end, stream.ID{})
		merge := d.sendParts(old, readTo)
		twin.follow(d, when)
		d.m.Savepoint()
		d.m.Apply(merge, nil)
		d.m.Rollback()
		twin.follow(d, when+", undone")
		d.apply(merge)
		if d.res&Changed == 0 {
			t.Fatalf("%s: %s", when, d.w.Buf)
		}
		merged := d.m.StreamAt(0, []byte("s"))
		for _, side := range []*KeyImage{old, newer} {
			side.Groups.Ascend(func(g *groups.Group) bool {
				for c := side.Stream.Scan(stream.MinID, stream.MaxID); c.Next(); {
					id := c.ID()
					was, is := g.Needs(id), merged.Groups.Get(g.Name()).Needs(id) && merged.Stream.Has(id)
					if (side == newer) == end.Less(id) && !side.Stream.IsExpired(id) &&
						was != is && (was || side == newer && readTo == end) {
						t.Fatalf("%s: %s needed %v: %t, now %t", when, g.Name(), id, was, is)
					}
				}
				return true
			})
		}
		twin.follow(d, when)
		if err := twin.m.Restore(bytes.NewReader(snapshot(t, twin.m))); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		d.catchUp()
		live()
		o, unread := d.m.StreamAt(0, []byte("s")), int64(0)
		for c := o.Stream.Scan(stream.MinID, stream.MaxID); c.Next(); {
			if d.group().Unread(c.ID()) && !o.Stream.IsExpired(c.ID()) {
				unread++
			}
		}
		if err := errors.Join(o.Stream.Check(), o.Groups.Check()); err != nil || d.group().NumUnread(o.Stream) != unread {
			t.Fatalf("%s: %v; %d entries are unread, counted %d", when, err, unread, d.group().NumUnread(o.Stream))
		}
		twin.follow(d, when)
	}
}
