package machine

import (
	"encoding/binary"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// A small stream that has not been used lately is a packedKey with this value:
//
//	head, varint | length and bytes of AppendTries | stream, by AppendSmall | groups, encoded
//
// The head is twice StreamBody.DueMS, plus 1 if the tries are there.
//
// The options in force are computed again when the stream is unpacked. A packed stream does not
// record which rolled-out changes have reached it. The position of the walk (rollout.go) implies
// that. A stream is not packed while that position would imply the wrong changes.

func (b *StreamBody) appendPacked(dst []byte) []byte {
	tries := b.Groups.AppendTries(make([]byte, 0, 64))
	dst = binary.AppendUvarint(dst, uint64(b.DueMS)<<1|uint64(min(len(tries), 1)))
	if len(tries) > 0 {
		dst = append(binary.AppendUvarint(dst, uint64(len(tries))), tries...)
	}
	return b.Groups.Encode(b.Stream.AppendSmall(dst))
}

// splitPacked separates the state of a packed stream from what only this node knows.
func splitPacked(b []byte) (dueMS int64, tries, state []byte) {
	head, n := binary.Uvarint(b)
	b = b[n:]
	size := uint64(0)
	if head&1 != 0 {
		size, n = binary.Uvarint(b)
		b = b[n:]
	}
	return int64(head >> 1), b[:size], b[size:]
}

// sketchOf returns the sketch of a stream that is being packed.
func (m *Machine) sketchOf(o *Object) Sketch {
	m.backlogs = m.backlogs[:0]
	o.Groups.Ascend(func(g *groups.Group) bool {
		m.backlogs = append(m.backlogs, g.Backlog(o.Stream))
		return true
	})
	return streams().Sketch(o.Stream.Len(), m.backlogs)
}

func unpackStream(o *Object, b []byte) {
	dueMS, tries, b := splitPacked(b)
	body := newStreamBody()
	body.DueMS = dueMS
	body.Stream, b = stream.ReadSmall(b)
	if _, err := body.Groups.Decode(b); err != nil {
		panic("machine: the groups of a packed stream are damaged: " + err.Error())
	}
	if len(tries) > 0 {
		body.Groups.DecodeTries(tries)
	}
	o.StreamBody = body
}

// packedStream writes the value of a packed stream into a snapshot. The bytes are the same as for
// the unpacked stream.
func (x *objectWriter) packedStream(b []byte) {
	_, _, b = splitPacked(b)
	x.small, b = stream.EncodeSmall(x.small[:0], b)
	x.chunkOf(x.small)
	x.chunkOf(b)
}

// sizeBytes estimates the memory of a packed stream. For other types, the packed size is known
// before packing.
func (p *packedKey) sizeBytes() int64 { return packedOverhead + int64(allocated(p.size())) }

// RestingBytes estimates the memory that o would take if it had not been used for a while.
func (m *Machine) RestingBytes(o *Object) int64 {
	if o.kind == TypeStream && o.mayPack() {
		n := 2 + len(o.key)
		if o.deadlineMS != 0 {
			n += 8
		}
		m.packBuf = o.appendPacked(m.packBuf[:0])
		n += len(m.packBuf)
		if n <= maxPackedBytes {
			return packedOverhead + int64(allocated(n))
		}
	}
	return o.sizeBytes()
}

// mayPack reports whether o can be packed. For a stream, its text may still turn out too long.
func (o *Object) mayPack() bool {
	if o.kind != TypeStream {
		return o.packedBytes() != 0
	}
	return o.large == 0 && !o.Expiring && o.Stream.Small() && o.Groups.Small() && len(o.key) <= maxPackedKey
}

// seenAt returns the number of the newest rolled-out change that has reached the packed streams
// with this hash.
func (w *rolloutWalk) seenAt(hash uint64) uint32 {
	if hash < w.cursor {
		return w.to
	}
	return w.reached
}

// behind reports whether p is a stream that still lacks a rolled-out change that affects it. It
// considers only the changes up to number `to`.
func (m *Machine) behind(d *database, p *packedKey, to uint32) bool {
	if !m.RollingOut() || p.kind() != TypeStream {
		return false
	}
	seen := d.walk.seenAt(p.hash())
	for i := range m.rollout.changes {
		c := &m.rollout.changes[i]
		// A stream that downtime affects has a due time, so the first byte of its value exceeds 1.
		if after(c.number, seen) && !after(c.number, to) && (c.awayMS > 0 && p.value()[0] > 1 || applyTo(c.changed, p.key())) {
			return true
		}
	}
	return false
}

// governUnpacked computes the rules in force for a stream that was just unpacked. The result equals
// the rules that the stream had when it was packed.
func (m *Machine) governUnpacked(o *Object, hash uint64) {
	o.seen = o.home.walk.seenAt(hash)
	policies, atMS := m.policies, m.atMS
	// With an atMS of 0, no rule is treated as new: all of them applied before the stream was
	// packed.
	m.policies, m.atMS = m.rollout.policiesAt(o.seen, policies), 0
	streams().Govern(m, o)
	m.policies, m.atMS = policies, atMS
}

// policiesAt returns the policies that were in force after the change with the number `seen`.
func (r *rollout) policiesAt(seen uint32, now policy.List) policy.List {
	for i := range r.changes {
		if c := &r.changes[i]; after(c.number, seen) {
			return c.before
		}
	}
	return now
}

// catchUpIn lets the streams of a bucket catch up, packed ones too if a change concerns them. It
// returns how many keys it looked at. Changes that came after the walk began are left to the next
// walk: a stream that is ahead of the walk could not be packed.
func (m *Machine) catchUpIn(d *database, b *bucket) (n int) {
	for i := 0; i < len(b.packed); n++ {
		if p := &b.packed[i]; m.behind(d, p, d.walk.to) {
			m.unpack(d, b, p) // moves another packed key to index i
		} else {
			i++
		}
	}
	for _, e := range b.entries {
		if o := e.o; o.kind == TypeStream && !m.passesBy(o) {
			n++
			m.catchUpTo(o, d.walk.to)
			if !o.recent && o.mayPack() {
				m.noteRecent(o)
			}
		}
	}
	return n
}
