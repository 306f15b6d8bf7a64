package loop

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/coldread"
)

const (
	// pieceBytes is the size of a piece, the first one included: it fits into a buffer that is used again. Larger ones are
	// slower, for their memory is not in the cache.
	pieceBytes = keepOut * 3 / 4
	// turnBytes bounds the pieces of all replies in one round: it is what other clients wait for.
	turnBytes = 256 << 10
)

// part is what comes behind the output of a connection whose reply goes on: what belongs into a gap, then text.
type part struct {
	gap  resp.Gap
	text []byte
}

// split leaves in w what stands before its first gap and returns what follows, last part first.
func split(w *resp.Writer) (later []part) {
	later = make([]part, 0, len(w.Gaps)+1) // nextPiece may add one
	for _, gap := range slices.Backward(w.Gaps) {
		later = append(later, part{gap, bytes.Clone(w.Buf[gap.At:])})
		w.Buf = w.Buf[:gap.At]
	}
	w.Gaps = nil
	return later
}

// keeps estimates how much memory the rest of a reply keeps that would be free without it. Images share what did not change
// since: one counts as much as a piece.
func keeps(rest resp.Rest) int {
	if cold, ok := rest.(*coldread.Rest); ok {
		rest = cold.Inner
	}
	if of, ok := rest.(interface{ Size() int }); ok {
		return max(of.Size(), 1)
	}
	return pieceBytes
}

// costs is how many times as long a rest takes for a byte as most do: elements at random are all
// over the memory.
func costs(rest resp.Rest) int {
	if of, ok := rest.(interface{ Costs() int }); ok {
		return max(of.Costs(), 1)
	}
	return 1
}

// goOn asks for a turn.
func (c *conn) goOn() {
	if !c.going && !c.loads {
		c.going = true
		c.l.going = append(c.l.going, c)
	}
}

// goOn gives turns to connections whose reply goes on and that have sent all before it: so at most one piece of it is in memory
// for a client that takes its time. It needs no lock, for what a Rest reads belongs to it.
func (l *Loop) goOn() {
	budget, i := turnBytes, 0
	for ; i < len(l.going) && budget > 0; i++ {
		c := l.going[i]
		if c.going = false; !c.closed {
			budget -= c.nextPiece()
		}
	}
	n := copy(l.going, l.going[i:])
	clear(l.going[n:])
	l.going = l.going[:n]
}

// nextPiece makes the next piece and sends it. What it tells was durable before the bytes in front
// of it left. It returns how many bytes could have been made in that time.
func (c *conn) nextPiece() int {
	cost := 1
	if len(c.later) > 0 {
		cost = costs(c.later[len(c.later)-1].gap.Rest)
	}
	w := resp.Writer{Buf: c.l.outBuffer(), Piece: c.l.output.limit(pieceBytes)}
	size := max(w.Piece/cost, 1)
	if cap(w.Buf) < keepOut && w.Piece == pieceBytes {
		w.Buf = make([]byte, 0, keepOut) // what grows gets more, and could not be used again
	}
	for len(c.later) > 0 && w.Len() < size && len(w.Gaps) == 0 {
		at := &c.later[len(c.later)-1]
		w.RESP3 = at.gap.RESP3
		if more, err := c.appendRest(at.gap.Rest, &w, size-w.Len()); c.loads {
			break
		} else if err != nil {
			c.cutOff(err)
			return 0
		} else if more {
			continue
		}
		w.Raw(at.text)
		c.laterText -= len(at.text)
		*at = part{} // lets go of the image
		c.later = c.later[:len(c.later)-1]
	}
	if len(w.Gaps) > 0 { // a large text, which is not copied
		inner := split(&w)
		for i := range inner {
			c.laterText += len(inner[i].text)
		}
		c.later = append(c.later, inner...)
	}
	c.out, c.sent, c.free = w.Buf, 0, len(w.Buf)
	c.made += int64(len(w.Buf))
	if len(c.later) == 0 {
		c.dropLater()
	}
	c.write()
	return cost * len(w.Buf)
}

// account counts the pieces made since it was last called. A client that takes them is not idle. Under the lock.
func (c *conn) account() {
	if c.made == 0 {
		return
	}
	c.s.NetOut += c.made
	c.l.node.Stats.NetOut += c.made
	c.made = 0
	c.s.LastMS = c.l.node.Host.NowMS()
}
