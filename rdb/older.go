package rdb

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

const version70 = 10

// Release is a release of Redis, from 5.0 on, or of Valkey.
type Release struct {
	Valkey       bool
	Major, Minor int
}

// version returns the newest version of Redis's payloads that r reads.
func (r Release) version() uint16 {
	switch n := 100*r.Major + r.Minor; {
	case r.Valkey:
		return version72
	case n >= 812:
		return version812
	case n >= 808:
		return version88
	case n >= 806:
		return version86
	case n >= 704:
		return version74
	case n >= 702:
		return version72
	case n >= 700:
		return version70
	}
	return version50
}

// Convert returns a payload of this package in a form that r can restore. losses names the parts
// of the value that the form has no room for, except statistics.
func (r Release) Convert(payload []byte) (converted []byte, losses []string, err error) {
	const sealed = 2 + 8
	if len(payload) <= sealed {
		return nil, nil, ErrFormat
	}
	if binary.LittleEndian.Uint16(payload[len(payload)-sealed:]) <= r.version() {
		return payload, nil, nil
	}
	v, err := Decode(payload)
	switch {
	case err != nil:
		return nil, nil, err
	case v.Type == Stream:
		converted, losses = olderStream(&v, r.version())
		return converted, losses, nil
	case v.Type == Hash && r.Valkey && r.Major >= 9 && v.DeadlinesMS != nil:
		return valkeyHash(&v), nil, nil
	case v.Type == Hash:
		at := 0
		return AppendHash(nil, len(v.Texts)/2, 0, func() (field, value []byte, deadlineMS int64) {
			at += 2
			return v.Texts[at-2], v.Texts[at-1], 0
		}), []string{"the deadlines of fields, which need Redis 7.4 or Valkey 9"}, nil
	case v.Type == Set:
		return AppendSet(nil, len(v.Texts), slices.Values(v.Texts)), []string{"the deadlines of members, which need Redis 8.12"}, nil
	}
	return payload, nil, nil
}

// valkeyHash returns the payload of a hash with deadlines, as Valkey 9 writes it.
func valkeyHash(v *Value) []byte {
	dst := appendLength([]byte{typeHashValkey}, uint64(len(v.DeadlinesMS)))
	for i, ms := range v.DeadlinesMS {
		if ms == 0 {
			ms = -1
		}
		dst = appendMS(appendText(appendText(dst, v.Texts[2*i]), v.Texts[2*i+1]), ms)
	}
	return seal(dst, 0, valkey)
}

// olderStream returns the payload of a stream in a version before that of Redis 8.8. It changes v.
func olderStream(v *Value, version uint16) (payload []byte, losses []string) {
	kind := byte(typeStream)
	switch {
	case version >= version86:
		kind = typeStream86
	case version >= version72:
		kind = typeStream72
	case version >= version70:
		kind = typeStream70
	}
	if n := adoptOwnerless(v.Groups); n > 0 {
		losses = append(losses,
			fmt.Sprintf("pending entries without a consumer (%d) need Redis 8.8: they go to the consumer %q, for XAUTOCLAIM",
				n, adopter))
	}
	payload = appendGroups(appendEntries([]byte{kind}, v.Stream, kind), v.Groups, kind)
	if kind >= typeStream86 {
		payload = appendProducers(payload, v.Stream.Idmp())
	} else if v.Stream.Idmp().Producers() > 0 {
		losses = append(losses, "the ids of idempotent producers, which need Redis 8.6")
	}
	return seal(payload, 0, version), losses
}

// adopter is the consumer that gets the pending entries without an owner.
const adopter = "given-back"

// adoptOwnerless gives each pending entry an owner, and returns how many had none. These entries
// count as idle since 1970, so that any claim takes them.
func adoptOwnerless(x *groups.Set) (n int) {
	x.Update(func(g *groups.Group) {
		var ownerless []groups.Pending
		for c := g.Pendings(stream.MinID); c.Next(); {
			if p := c.Pending(); p.Owner == nil {
				ownerless = append(ownerless, p)
			}
		}
		for _, p := range ownerless {
			owner := g.Consumer([]byte(adopter))
			if owner == nil {
				owner = g.AddConsumer([]byte(adopter), 0)
			}
			g.Put(p.ID, owner, 0, p.Count)
		}
		n += len(ownerless)
	})
	return n
}
