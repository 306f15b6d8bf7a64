package importer

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
)

// Targets store these hashes, so a change to them needs a new version in notePrefix.

// keyHash identifies a key in a record. from and to are its databases on the source and on the
// target.
func keyHash(from, to int, key []byte) uint64 { return xxh3.HashSeed(key, uint64(from)<<32^uint64(to)) }

// stageHash identifies one stage in the life of a hash or set: the stage in which its next element
// expires at nextMS (0: never).
func stageHash(key uint64, nextMS int64) uint64 {
	return xxh3.HashSeed(binary.LittleEndian.AppendUint64(nil, uint64(nextMS)), key)
}

// noteCopy records the fingerprint of a copy, and those that it will have as its elements expire.
// A value that cannot be read never counts as unchanged.
func (r *record) noteCopy(key uint64, i image) {
	v, err := decode(i.payload)
	if err != nil {
		r.note(key, 0)
		return
	}
	sum := r.fingerprint(&v, i)
	r.note(key, sum)
	for _, e := range expiries(&v) {
		sum -= e.sum
		r.note(stageHash(key, e.nextMS), sum)
	}
}

// unchanged reports whether only expiry has changed a copy.
func (r *record) unchanged(key uint64, i image) bool {
	v, err := decode(i.payload)
	if err != nil || i.refused != nil {
		return false
	}
	sum, nextMS, nowMS := r.fingerprint(&v, i), int64(0), time.Now().UnixMilli()
	if r.keys[key].is(sum) {
		return true
	}
	for _, e := range expiries(&v) {
		if e.atMS > nowMS {
			nextMS = e.atMS
			break
		}
		sum -= e.sum // the target has yet to remove them
	}
	return r.keys[stageHash(key, nextMS)].is(sum)
}

// expiry describes the elements of a value that share a deadline.
type expiry struct {
	atMS   int64
	nextMS int64  // the following deadline; 0: none
	sum    uint64 // these elements' share of the fingerprint
}

// expiries returns the expiries of a value, the earliest first.
func expiries(v *rdb.Value) (all []expiry) {
	if v.DeadlinesMS == nil {
		return nil
	}
	sums := map[int64]uint64{}
	for i, atMS := range v.DeadlinesMS {
		if atMS != 0 {
			sums[atMS] += elementHash(v, i)
		}
	}
	times := append(slices.Sorted(maps.Keys(sums)), 0)
	for i, atMS := range times[:len(sums)] {
		all = append(all, expiry{atMS, times[i+1], sums[atMS]})
	}
	return all
}

// fingerprint returns a hash of a value and its deadline that does not depend on the encoding. v is
// the payload of an image. The entries of a large stream must have been read.
func (r *record) fingerprint(v *rdb.Value, of image) uint64 {
	deadlineMS := of.deadlineMS
	if !r.to.clocks { // the deadline varies a little
		deadlineMS = min(deadlineMS, 1)
	}
	sum := xxh3.HashSeed([]byte{byte(v.Type)}, uint64(deadlineMS))
	switch v.Type {
	case rdb.String:
		return xxh3.HashSeed(withoutCount(v.Text), sum)
	case rdb.List:
		for _, text := range v.Texts {
			sum = xxh3.HashSeed(text, sum)
		}
		return sum
	case rdb.Stream:
		return sum + streamHash(v, of.large)
	}
	for i := range len(v.Texts) / textsPerElement(v) {
		sum += elementHash(v, i) // whatever their order
	}
	return sum
}

func textsPerElement(v *rdb.Value) int {
	if v.Type == rdb.Hash {
		return 2
	}
	return 1
}

// elementHash hashes element i of a hash, set or sorted set.
func elementHash(v *rdb.Value, i int) (h uint64) {
	if v.DeadlinesMS != nil {
		h = uint64(v.DeadlinesMS[i])
	} else if v.Scores != nil && v.Scores[i] != 0 { // some encodings turn -0 into 0
		h = math.Float64bits(v.Scores[i])
	}
	h = xxh3.HashSeed(nil, h)
	each := textsPerElement(v)
	for _, text := range v.Texts[i*each : (i+1)*each] {
		h = xxh3.HashSeed(text, h)
	}
	return h
}

func streamHash(v *rdb.Value, large *largeStream) uint64 {
	h := beginHash(v.Stream)
	h.addEntries(v.Stream)
	if large != nil {
		h = large.hash
	}
	v.Groups.Ascend(func(g *groups.Group) bool {
		h.add("%q %s", g.Name(), g.LastID())
		g.Ascend(func(c *groups.Consumer) bool {
			h.add("%q", c.Name())
			return true
		})
		for all := g.Pendings(stream.MinID); all.Next(); {
			p := all.Pending()
			h.add("%s %q %d", p.ID, owner(p), p.Count)
		}
		return true
	})
	for _, part := range brokerParts {
		part.hash(&h, v)
	}
	return h.sum
}

// textHash hashes a series of texts.
type textHash struct {
	sum uint64
	buf []byte
}

func (h *textHash) add(format string, args ...any) {
	h.buf = fmt.Appendf(h.buf[:0], format, args...)
	h.sum = xxh3.HashSeed(h.buf, h.sum)
}
