package streams

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The pattern of a queue's policy often matches the queue's dead-letter stream too. The policy's
// TTL does not apply to the dead letters, because many of them are there for having expired. Its
// other limits apply, and the letters that they remove count as lost.

// ttlOf returns the TTL that the stream o gives to its entry id, 0 for none. spared is true if the
// entry is a dead letter, and the TTL in force for o comes from a policy of the letter's queue.
func ttlOf(m *machine.Machine, o *machine.Object, id stream.ID) (ms int64, spared bool) {
	if o.Rules == nil || o.Rules.TTLMS == 0 {
		return 0, false
	}
	find := finder{s: o.Stream}
	if _, own := o.Stream.Options().Get(policy.TTL); !own && find.find(id) {
		if letter, ok := letterAt(&find.c); ok && string(letter.stream) != o.Key() {
			return m.Policies().LetterTTL(o.Key(), string(letter.stream))
		}
	}
	return o.Rules.TTLMS, false
}

// spare reports whether the entry id of o is exempt from the TTL although its time is over. If a
// policy for the dead-letter stream has a TTL too, the entry gets that deadline.
func spare(m *machine.Machine, op *machine.Op, o *machine.Object, id stream.ID) bool {
	ms, spared := ttlOf(m, o, id)
	if !spared || ms > 0 && timeOf(id)+ms <= op.AtMS || !op.UseLevel4() {
		return false
	}
	if ms > 0 {
		o.Stream.SetTerms(id, stream.Terms{DeadlineMS: timeOf(id) + ms})
	}
	return true
}

// spareNew is spare for a new entry whose id is ahead of the clock. The TTL would give it a
// deadline of its own, which would outlast the queue's policy.
func spareNew(m *machine.Machine, op *machine.Op, o *machine.Object, id stream.ID) bool {
	return streamDeadline(o, id, op.AtMS) != 0 && spare(m, op, o, id)
}

// reviewSpared makes the TTL of o check the exempt dead letters again, because options have
// changed.
func reviewSpared(o *machine.Object) {
	if s := o.Stream; s.Bundled() { // counting the letters would read blocks
		if s.FirstID().Less(s.AgedFrom()) {
			s.SetAgedFrom(stream.ID{})
		}
	} else if s.NumSpared(stream.ID{MS: firstTimeMS}) > 0 {
		o.Stream.SetAgedFrom(stream.ID{})
	}
}

// lostLetters counts, among the first n entries from an id on, the dead letters that no group of o
// has read or waits for. Entries that a group waits for are counted as lost elsewhere, as in any
// stream.
func lostLetters(op *machine.Op, o *machine.Object, from stream.ID, n int64) (lost int64) {
	var c stream.Cursor
	for c.Start(o.Stream, from, stream.MaxID); n > 0 && c.Next(); n-- {
		if _, ok := letterAt(&c); ok && !o.Groups.Needs(c.ID(), false) && !received(o, c.ID()) && op.UseLevel4() {
			lost++
		}
	}
	return lost
}

// letterWarnings names the limits that a queue's policy puts on the queue's dead letters. op names
// the queue, one of its groups, or the dead-letter stream.
func letterWarnings(m *machine.Machine, op *machine.Op) (list []policy.Warning) {
	if m.Policies().Len() == 0 {
		return nil
	}
	key, o := string(op.Key), m.StreamAt(op.DB, op.Key)
	if queue, ok := queueOf(o, key); ok {
		return sharedLimits(m, op.DB, queue, key)
	}
	for _, dlq := range letterStreams(m, o, key, op.Group) {
		list = append(list, sharedLimits(m, op.DB, key, dlq)...)
	}
	return list
}

// queueOf returns the queue whose dead letters the stream o at key has, or would get by default. o
// may be nil.
func queueOf(o *machine.Object, key string) (queue string, ok bool) {
	if o != nil {
		var c stream.Cursor
		machine.ReadIfPossible.Read(o.Stream, func() {
			c.Start(o.Stream, stream.MinID, stream.MaxID)
			ok = c.Next()
		})
		if ok {
			letter, ok := letterAt(&c)
			return string(letter.stream), ok
		}
	}
	queue, ok = strings.CutSuffix(key, ":dead")
	if bare := strings.Trim(queue, "{}"); policy.Tagged(bare) == queue {
		queue = bare
	}
	return queue, ok
}

// warnedGroups bounds the groups that letterStreams looks at.
const warnedGroups = 100

// letterStreams returns the keys for the dead letters of a group of the stream o at key, or of its
// first groups if group is nil. Neither o nor the group has to exist.
func letterStreams(m *machine.Machine, o *machine.Object, key string, group []byte) (keys []string) {
	add := func(r *policy.GroupRules) {
		if r != nil && r.DeadLetters != "" && !slices.Contains(keys, r.DeadLetterKey(key)) {
			keys = append(keys, r.DeadLetterKey(key))
		}
	}
	switch left := warnedGroups; {
	case o != nil && group == nil && o.Groups.Len() > 0:
		o.Groups.Ascend(func(g *groups.Group) bool {
			add(g.Rules())
			left--
			return left > 0
		})
	case o != nil && o.Groups.Get(group) != nil:
		add(o.Groups.Get(group).Rules())
	default:
		add(m.Policies().GroupRules(key, string(group), policy.Values{}))
	}
	return keys
}

// sharedLimits warns of each limit that removes entries of dlq and comes from a policy for queue.
func sharedLimits(m *machine.Machine, db int, queue, dlq string) (list []policy.Warning) {
	if !slices.ContainsFunc(m.Policies().All(), func(p policy.Policy) bool { return p.Applies(dlq) && p.Applies(queue) }) {
		return nil // each heartbeat of a worker gets here
	}
	var own policy.Values
	if o := m.StreamAt(db, []byte(dlq)); o != nil {
		own = o.Stream.Options()
	}
	r := m.Policies().StreamRules(dlq, own)
	if r == nil {
		return nil
	}
	removes := map[policy.Option]bool{
		policy.MaxAge: r.MaxAgeMS > 0, policy.MaxLen: r.MaxLen > 0 && !r.Reject, policy.MaxBytes: r.MaxBytes > 0 && !r.Reject,
	}
	for _, s := range m.Policies().Explain(policy.OfStreams, dlq, "", own) {
		if removes[s.Option] && s.AlsoFor(queue) {
			list = append(list, policy.Warning{
				About: s.Option.String(),
				Text: fmt.Sprintf(
					"%[1]s of %[2]s also deletes the dead letters in '%.128[3]s', which count as lost: "+
						"set %[1]s 0 for that stream to keep them",
					s.Option, s.Source(), dlq),
			})
		}
	}
	return list
}
