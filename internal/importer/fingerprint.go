package importer

import (
	"fmt"
	"math"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
)

// Targets store these hashes, so a change to them needs a new version in notePrefix.

// keyHash names a key in a record. from and to are its databases on the source and on the target.
func keyHash(from, to int, key []byte) uint64 { return xxh3.HashSeed(key, uint64(from)<<32^uint64(to)) }

// fingerprint returns a hash of a value and its deadline that does not depend on the encoding. It
// returns 0 if there is no value that can be read.
func (r *record) fingerprint(i image) uint64 {
	v, err := decode(i.payload)
	if err != nil {
		return 0
	}
	if !r.to.nodes[0].clocks { // the deadline varies a little
		i.deadlineMS = min(i.deadlineMS, 1)
	}
	sum := xxh3.HashSeed([]byte{byte(v.Type)}, uint64(i.deadlineMS))
	switch v.Type {
	case rdb.String:
		return xxh3.HashSeed(withoutCount(v.Text), sum)
	case rdb.List:
		for _, text := range v.Texts {
			sum = xxh3.HashSeed(text, sum)
		}
		return sum
	case rdb.Stream:
		return sum + streamHash(&v)
	}
	return sum + elementsHash(&v)
}

// elementsHash hashes a hash, set or sorted set, whatever the order of its elements.
func elementsHash(v *rdb.Value) (sum uint64) {
	each := 1
	if v.Type == rdb.Hash {
		each = 2
	}
	for i := range len(v.Texts) / each {
		h := uint64(0)
		if v.DeadlinesMS != nil {
			h = uint64(v.DeadlinesMS[i])
		} else if v.Scores != nil && v.Scores[i] != 0 { // some encodings turn -0 into 0
			h = math.Float64bits(v.Scores[i])
		}
		h = xxh3.HashSeed(nil, h)
		for _, text := range v.Texts[i*each : (i+1)*each] {
			h = xxh3.HashSeed(text, h)
		}
		sum += h
	}
	return sum
}

func streamHash(v *rdb.Value) uint64 {
	var h textHash
	h.add("%s", v.Stream.LastID())
	for entries := v.Stream.Scan(stream.MinID, stream.MaxID); entries.Next(); {
		h.buf = entries.AppendEntry(h.buf[:0])
		h.sum = xxh3.HashSeed(h.buf, h.sum)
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
