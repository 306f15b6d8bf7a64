package importer

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
)

// sealBytes is the size of the version and checksum at the end of each DUMP payload.
const sealBytes = 10

// driftMS is how much two deadlines may differ if they were computed from a time to live.
const driftMS = 2000

// difference describes how a key differs from its copy, or returns "" if they are equal. exact
// means that both servers report absolute deadlines, not only times to live.
func difference(from, to image, exact bool) string { return differenceAfter(from, to, exact, nil) }

const otherDeadline = "a different expiry time"

// differenceAfter is like difference, but first lets align change the groups of two streams, unless
// align is nil.
func differenceAfter(from, to image, exact bool, align func(from, to *groups.Set)) string {
	switch {
	case from.refused != nil:
		return "cannot be compared: " + from.refused.Error()
	case to.refused != nil:
		return "cannot be compared: " + to.refused.Error()
	case from.payload == nil && to.payload == nil:
		return ""
	case to.payload == nil:
		return "missing"
	case from.payload == nil:
		return "extra"
	}
	apart := max(from.deadlineMS-to.deadlineMS, to.deadlineMS-from.deadlineMS)
	if apart > driftMS || apart > 0 && exact || (from.deadlineMS == 0) != (to.deadlineMS == 0) {
		return otherDeadline
	}
	form := from.payload[0]
	if from.large != nil && to.large != nil {
		if reason := cmp.Or(lengthDifference(from.large.length, to.large.length), from.large.differs); reason != "" {
			return reason
		}
		form = from.large.form
	}
	if bytes.Equal(from.payload[:len(from.payload)-sealBytes], to.payload[:len(to.payload)-sealBytes]) {
		return ""
	}
	a, err := decode(from.payload)
	if err != nil {
		return "cannot be compared: " + err.Error()
	}
	b, err := decode(to.payload)
	if err != nil {
		return "cannot be compared: " + err.Error()
	}
	if align != nil && a.Type == rdb.Stream && b.Type == rdb.Stream {
		align(a.Groups, b.Groups)
	}
	if from.large != nil && to.large != nil {
		a.Counted = min(form, to.large.form) >= typeStream70
	}
	return valueDifference(&a, &b, form > typeStream70)
}

// typeStream70 is the type byte of a stream in the payloads of Redis 7.0. That release does not
// replicate how many entries a group has read, so its replicas cannot know that count.
const typeStream70 = 19

// valueDifference compares the values of two payloads, whose encodings may differ. If reads is
// true, it also compares how many entries each group has read.
func valueDifference(a, b *rdb.Value, reads bool) string {
	same := false
	switch {
	case a.Type != b.Type:
		return "a different type"
	case a.Type == rdb.Stream:
		return streamDifference(a, b, reads)
	case a.Type == rdb.String:
		same = bytes.Equal(withoutCount(a.Text), withoutCount(b.Text))
	case a.Type == rdb.List:
		same = slices.EqualFunc(a.Texts, b.Texts, bytes.Equal)
	case a.Type == rdb.Hash:
		nowMS := time.Now().UnixMilli()
		expired := func(f hashField) bool { return f.deadlineMS != 0 && f.deadlineMS <= nowMS }
		same = slices.EqualFunc(slices.DeleteFunc(hashFields(a), expired),
			slices.DeleteFunc(hashFields(b), expired), func(a, b hashField) bool {
				return bytes.Equal(a.name, b.name) && bytes.Equal(a.value, b.value) && a.deadlineMS == b.deadlineMS
			})
	default:
		nowMS := time.Now().UnixMilli()
		same = slices.EqualFunc(members(a, nowMS), members(b, nowMS), func(a, b member) bool {
			return a.score == b.score && a.deadlineMS == b.deadlineMS && bytes.Equal(a.name, b.name)
		})
	}
	if !same {
		return "a different value"
	}
	return ""
}

// withoutCount returns a HyperLogLog with bytes 8 to 15 cleared, because PFCOUNT caches its result
// there. Other strings are returned unchanged.
func withoutCount(text []byte) []byte {
	const headBytes = 16
	if len(text) < headBytes || !bytes.HasPrefix(text, []byte("HYLL")) {
		return text
	}
	text = bytes.Clone(text)
	clear(text[8:headBytes])
	return text
}

// member is a member of a set or sorted set.
type member struct {
	name       []byte
	score      float64
	deadlineMS int64
}

// members returns the members sorted by name. It leaves out members that have expired at nowMS,
// because each server removes them at a different time.
func members(v *rdb.Value, nowMS int64) []member {
	all := make([]member, len(v.Texts))
	for i, name := range v.Texts {
		all[i].name = name
		if v.Scores != nil {
			all[i].score = v.Scores[i]
		}
		if v.DeadlinesMS != nil {
			all[i].deadlineMS = v.DeadlinesMS[i]
		}
	}
	all = slices.DeleteFunc(all, func(x member) bool { return x.deadlineMS != 0 && x.deadlineMS <= nowMS })
	slices.SortFunc(all, func(a, b member) int { return bytes.Compare(a.name, b.name) })
	return all
}

type hashField struct {
	name, value []byte
	deadlineMS  int64
}

// hashFields returns the fields in the order of their names.
func hashFields(v *rdb.Value) []hashField {
	all := make([]hashField, len(v.Texts)/2)
	for i := range all {
		all[i] = hashField{name: v.Texts[2*i], value: v.Texts[2*i+1]}
		if v.DeadlinesMS != nil {
			all[i].deadlineMS = v.DeadlinesMS[i]
		}
	}
	slices.SortFunc(all, func(a, b hashField) int { return bytes.Compare(a.name, b.name) })
	return all
}

func lengthDifference(from, to int64) string {
	if from == to {
		return ""
	}
	return fmt.Sprintf("%d entries instead of %d", to, from)
}

func streamDifference(a, b *rdb.Value, reads bool) string {
	from, to := a.Stream, b.Stream
	if reason := lengthDifference(from.Len(), to.Len()); reason != "" {
		return reason
	}
	one, other := from.Scan(stream.MinID, stream.MaxID), to.Scan(stream.MinID, stream.MaxID)
	for entry, copied := []byte(nil), []byte(nil); one.Next() && other.Next(); {
		entry, copied = one.AppendEntry(entry[:0]), other.AppendEntry(copied[:0])
		if !bytes.Equal(entry, copied) {
			return "a different entry " + one.ID().String()
		}
	}
	counted := a.Counted && b.Counted // Redis has these counters since 7.0
	if from.LastID() != to.LastID() || counted && (from.MaxDeletedID() != to.MaxDeletedID() || from.EntriesAdded() != to.EntriesAdded()) {
		return "a different last id or count of entries"
	}
	if reason := producersDifference(from.Idmp(), to.Idmp(), time.Now().UnixMilli()); reason != "" {
		return reason
	}
	return cmp.Or(groupsDifference(a.Groups, b.Groups, reads && counted), brokerDifference(a, b))
}

// producersDifference compares the idempotent producers and their ids. It ignores expired ids,
// which a server need not remember.
func producersDifference(from, to *stream.Idempotency, nowMS int64) string {
	seconds, maxSize := from.Config()
	if s, m := to.Config(); s != seconds || m != maxSize {
		return "a different IDMP-DURATION or IDMP-MAXSIZE"
	}
	from.Expire(nowMS)
	to.Expire(nowMS)
	if !maps.Equal(recorded(from), recorded(to)) {
		return "different ids of idempotent producers"
	}
	return ""
}

// recorded maps each pair of producer and idempotent id to the id of the entry that it added.
func recorded(x *stream.Idempotency) map[[2]string]stream.ID {
	all := map[[2]string]stream.ID{}
	x.Each(func(pid []byte, iids []stream.Recorded) {
		for _, r := range iids {
			all[[2]string{string(pid), string(r.IID)}] = r.ID
		}
	})
	return all
}

// groupsDifference compares the groups of a stream. It ignores when consumers were last seen.
func groupsDifference(from, to *groups.Set, reads bool) (reason string) {
	from.Ascend(func(g *groups.Group) bool {
		if other := to.Get(g.Name()); other == nil {
			reason = fmt.Sprintf("group %s is missing", g.Name())
		} else {
			reason = groupDifference(g, other, reads)
		}
		return reason == ""
	})
	return cmp.Or(reason, extraGroup(from, to))
}

func extraGroup(from, to *groups.Set) (reason string) {
	to.Ascend(func(g *groups.Group) bool {
		if from.Get(g.Name()) == nil {
			reason = fmt.Sprintf("group %s is extra", g.Name())
		}
		return reason == ""
	})
	return reason
}

func groupDifference(from, to *groups.Group, reads bool) string {
	if reads && from.EntriesRead() != to.EntriesRead() {
		return fmt.Sprintf("group %s has read %d entries instead of %d", from.Name(), to.EntriesRead(), from.EntriesRead())
	}
	if from.LastID() != to.LastID() {
		return fmt.Sprintf("group %s has read up to %s instead of %s", from.Name(), to.LastID(), from.LastID())
	}
	if from.NumPending() != to.NumPending() {
		return fmt.Sprintf("group %s has %d pending entries instead of %d", from.Name(), to.NumPending(), from.NumPending())
	}
	one, other := from.Pendings(stream.MinID), to.Pendings(stream.MinID)
	for one.Next() && other.Next() {
		a, b := one.Pending(), other.Pending()
		if a.ID != b.ID || a.SinceMS != b.SinceMS || a.Count != b.Count || a.Retry != b.Retry || !bytes.Equal(owner(a), owner(b)) {
			return fmt.Sprintf("group %s has a different pending entry %s", from.Name(), a.ID)
		}
	}
	if from.NumConsumers() != to.NumConsumers() {
		return fmt.Sprintf("group %s has %d consumers instead of %d", from.Name(), to.NumConsumers(), from.NumConsumers())
	}
	reason := ""
	from.Ascend(func(c *groups.Consumer) bool {
		if to.Consumer(c.Name()) == nil {
			reason = fmt.Sprintf("group %s lacks the consumer %s", from.Name(), c.Name())
		}
		return reason == ""
	})
	return reason
}

// owner returns the name of the consumer that owns a pending entry, or nil if it has no owner.
func owner(p groups.Pending) []byte {
	if p.Owner == nil {
		return nil
	}
	return p.Owner.Name()
}

// addUnreplicated makes the changes in the groups of a copy that Redis does not send to replicas:
// a read or claim that finds nothing still adds its consumer, and a consumer that reads its pending
// entries again raises their counts and times of delivery.
func addUnreplicated(from, to *groups.Set) {
	from.Ascend(func(g *groups.Group) bool {
		other := to.Get(g.Name())
		if other == nil {
			return false
		}
		g.Ascend(func(c *groups.Consumer) bool {
			if other.Consumer(c.Name()) == nil {
				other.AddConsumer(c.Name(), c.SeenMS) // its pending entries still differ, if it has any
			}
			return true
		})
		var reread []groups.Pending
		for one, two := g.Pendings(stream.MinID), other.Pendings(stream.MinID); one.Next() && two.Next(); {
			a, b := one.Pending(), two.Pending()
			if a.ID == b.ID && a.Count > b.Count && a.Owner != nil && bytes.Equal(owner(a), owner(b)) {
				reread = append(reread, a)
			}
		}
		for _, p := range reread {
			other.Put(p.ID, other.Consumer(owner(p)), p.SinceMS, p.Count)
		}
		return true
	})
}
