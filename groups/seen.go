package groups

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// maxUnloggedMS bounds how far the last attempt of a consumer may be ahead of its SeenMS.
const maxUnloggedMS = 5000

// TriedMS returns the last attempt that this node knows, even if it is not in the log. That time is
// no part of the state, so the effect of an op must not depend on it. Only a leader's choice of
// arguments may, see AppendUnheard.
func (c *Consumer) TriedMS() int64 { return c.SeenMS + int64(c.unloggedMS) }

// TriedAfter reports whether the TriedMS of any consumer is later than ms.
func (g *Group) TriedAfter(ms int64) bool {
	for c := range g.peekAll {
		if c.TriedMS() > ms {
			return true
		}
	}
	return false
}

// Try notes an attempt of c for TriedMS alone. It reports false if the attempt needs See.
func (g *Group) Try(c *Consumer, nowMS int64) bool {
	ahead := nowMS - c.SeenMS
	if ahead < 0 || ahead >= maxUnloggedMS {
		return false
	}
	c.unloggedMS = uint16(ahead)
	g.home.tried = true
	return true
}

// AppendUnheard appends the group and the name of each consumer whose last logged attempt is idleMS
// old, although a later one is not.
func (x *Set) AppendUnheard(dst [][]byte, idleMS, nowMS int64) [][]byte {
	if !x.tried || x.NextIdle(idleMS) > nowMS {
		return dst
	}
	x.tried = false
	for g := range x.Ascend {
		for c := range g.peekAll {
			recent := c.unloggedMS > 0 && nowMS-c.TriedMS() < idleMS
			x.tried = x.tried || recent
			if recent && nowMS-c.SeenMS >= idleMS {
				dst = append(dst, g.name, c.name)
			}
		}
	}
	return dst
}

// AppendTries appends the attempts that Encode leaves out, or nothing if there are none.
func (x *Set) AppendTries(dst []byte) []byte {
	end := len(dst)
	for g := range x.Ascend {
		for c := range g.Ascend {
			dst = binary.AppendUvarint(dst, uint64(c.unloggedMS))
			if c.unloggedMS != 0 {
				end = len(dst)
			}
		}
	}
	return dst[:end]
}

// DecodeTries gives the result of AppendTries to a set that has just been decoded.
func (x *Set) DecodeTries(src []byte) {
	x.tried = true
	for g := range x.Ascend {
		for c := range g.Ascend {
			ms, n := binary.Uvarint(src) // 0 at the end
			c.unloggedMS = uint16(ms)
			src = src[n:]
		}
	}
}

// Stale returns the names of the consumers without pending entries that were last seen by ms, in
// order. The group must not belong to an image.
func (g *Group) Stale(ms int64) (names [][]byte) {
	if g.oldestSeenMS > max(ms, 0) {
		return nil
	}
	g.oldestSeenMS = noTime
	for c := range g.peekAll {
		g.oldestSeenMS = min(g.oldestSeenMS, c.SeenMS)
		if c.pending == 0 && c.SeenMS <= ms {
			names = append(names, c.name)
		}
	}
	slices.SortFunc(names, bytes.Compare)
	return names
}
