package restore

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// maxReturned bounds the unread entries of a stream that a merge makes pending, because the server
// does that in one step.
const maxReturned int64 = 2_000_000

// firstClockMS is the lowest first part of an id that counts as a timestamp.
const firstClockMS = 1e12

func (s *Sender) merge(p outgoingKey) error {
	sameTo, other, err := s.compare(p)
	if err != nil {
		return err
	}
	older, end, moved := p.Stream, p.Stream.LastID(), func(id stream.ID) stream.ID { return id }
	if !other.IsZero() {
		older = older.Clone()
		moved = nil
		if other.MS == end.MS && end.MS >= firstClockMS {
			moved = older.VacateLastMS()
		}
		if moved == nil {
			return keyError{fmt.Errorf("a merge would lose the new entry %v, because the old ids go up to %v. "+
				"RENAME the stream on the server, then restore", other, end)}
		}
		first := stream.ID{MS: end.MS}
		s.note("%v has reused ids, so the old entries from %v on get new ids, starting at %v",
			p.keyName, first, moved(first))
	}
	if err := s.turnOffLimits(p.Key); err != nil {
		return err
	}
	err = s.place(p, older, func() (*groups.Set, error) { return s.plainGroups(p, moved) }, "MERGE", sameTo.String())
	if err == nil {
		s.Merged++
		s.note("merged %v", p.keyName)
	}
	return err
}

// pages reads the entries that the server has above an id and up to last, until visit returns
// false.
func (s *Sender) pages(key string, above, last stream.ID, visit func(page *stream.Stream) bool) error {
	var fields [][]byte
	for more, count := true, int64(4); more && above.Less(last); {
		v, err := s.client.Do("XRANGE", key, "("+above.String(), last.String(), "COUNT", fmt.Sprint(count))
		if err != nil || len(v.Elems) == 0 {
			return err
		}
		page := stream.New()
		for _, e := range v.Elems {
			if len(e.Elems) != 2 {
				return resp.ErrReply
			}
			fields = fields[:0]
			for _, f := range e.Elems[1].Elems {
				fields = append(fields, f.Text)
			}
			above, _ = stream.ParseID(e.Elems[0].Text, 0)
			if err := page.Append(above, fields, stream.Limits{}); err != nil {
				return err
			}
		}
		more, count = visit(page), min(1+page.Len()*maxAtOnce/page.DataBytes(), 1000)
	}
	return nil
}

// compare reads the entries that the server has in the range of the old ids. It returns the first
// one that the backup lacks, or 0-0, and the one before it.
func (s *Sender) compare(p outgoingKey) (sameTo, other stream.ID, err error) {
	end := p.Stream.LastID()
	err = s.pages(p.name, sameTo, end, func(page *stream.Stream) bool {
		for theirs := page.Scan(stream.MinID, end); theirs.Next(); sameTo = theirs.ID() {
			id := theirs.ID()
			// After a deletion in the millisecond of the last id, equal fields prove nothing.
			madeAgain := p.deleted != nil && uint64(p.deletedMS) <= end.MS && sameTo.IsZero() && id.MS == end.MS
			ours := p.Stream.Scan(id, id)
			if madeAgain || !ours.Next() || !slices.EqualFunc(ours.Fields(nil), theirs.Fields(nil), bytes.Equal) {
				other = id
				return false
			}
		}
		return true
	})
	return sameTo, other, err
}

// skipped returns the entries above an id that a group on the server has skipped, because it was
// started after them. It stops once it has more than limit.
func (s *Sender) skipped(key string, g *groups.Group, above stream.ID, limit int64) (ids []stream.ID, exists bool, err error) {
	v, err := s.client.Do("XIMPORT", "START", key, string(g.Name()))
	if connect.Code(err) == "NOGROUP" || errors.Is(err, resp.ErrXGroupNeedsKey) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	start, _ := stream.ParseID(v.Text, 0)
	err = s.pages(key, above, start, func(page *stream.Stream) bool {
		g.EachWanted(page, above, start, func(id stream.ID) { ids = append(ids, id) })
		return int64(len(ids)) <= limit
	})
	return ids, true, err
}

// plainGroups returns the groups of a stream in the form that a merge takes. A group that also
// exists on the server keeps its position there, so its unread entries are sent as returned
// entries.
func (s *Sender) plainGroups(p outgoingKey, moved func(stream.ID) stream.ID) (_ *groups.Set, failed error) {
	plain, room, end := groups.New(), maxReturned, p.Stream.LastID()
	p.Groups.Ascend(func(g *groups.Group) bool {
		unread := g.NumUnread(p.Stream)
		skipped, exists, err := s.skipped(p.name, g, moved(end), room-unread)
		unread += int64(len(skipped))
		failed = err
		if exists && unread <= room {
			room -= unread
			copied := plain.AddPlain(g, p.Stream, end, moved)
			for _, id := range skipped {
				copied.PutRetry(id, nil, groups.ReturnedMS, 0)
			}
			copied.SetEntriesRead(p.Stream.EntriesAdded()) // signals that the group keeps its position
		} else {
			plain.AddPlain(g, p.Stream, stream.MinID, moved)
			if exists {
				s.note("the group %q of %v has too many unread entries to keep its position: it goes back to them, "+
					"and so gets the newer ones again", g.Name(), p.keyName)
			}
		}
		return err == nil
	})
	return plain, failed
}
