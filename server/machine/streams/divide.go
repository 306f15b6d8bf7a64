package streams

import (
	"math"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// This file divides stream commands into pieces. XREADGROUP is in divide_read.go.

// PieceSpecs for ops with a list of ids. countedIDs answers with a number. listedIDs answers with a
// list that has an element for each id.
var (
	countedIDs = &machine.PieceSpec{Many: manyIDs, Next: nextIDs, Took: machine.TookNumber, Answer: machine.AnswerNumber}
	listedIDs  = &machine.PieceSpec{Many: manyIDs, Next: nextIDs, Took: machine.TookList, Answer: answerEach(deleteAbsent)}
)

func manyIDs(_ *machine.Machine, op *machine.Op, limit int64) bool { return int64(len(op.IDs)) > limit }

// nextIDs gives the piece the next ids of the list. The last id of an XCLAIM may be its LASTID,
// which only the first piece gets.
func nextIDs(p *machine.Pieces, _ *machine.Machine, _ int64) bool {
	ids, first := p.Whole().IDs, p.At
	last := len(ids)
	if p.Whole().Kind == machine.XClaim && p.Whole().Flags&machine.ClaimLastID != 0 {
		last--
	}
	if first >= last {
		return false
	}
	p.At = min(first+int(p.Size), last)
	p.Ended = p.At == last
	p.Piece.IDs = ids[first:p.At:p.At]
	if last == len(ids) {
		return true
	}
	if first == 0 {
		p.Piece.IDs = append(p.Piece.IDs, ids[last])
	} else {
		p.Piece.Flags &^= machine.ClaimLastID
	}
	return true
}

// answerEach writes a list that has an element for each id. If the command ended early, the
// remaining ids get the answer `rest`.
func answerEach(rest int64) func(*machine.Pieces, *resp.Writer) machine.Result {
	return func(p *machine.Pieces, w *resp.Writer) machine.Result {
		if left := len(p.Whole().IDs) - int(p.N); left > 0 {
			absent := resp.Writer{}
			absent.Array(left)
			for range left {
				absent.Int(rest)
			}
			machine.TookList(p, nil, &absent, 0)
		}
		return machine.AnswerList(p, w)
	}
}

// always is the PieceSpec.Many of commands whose cost cannot be predicted. It returns true.
func always(*machine.Machine, *machine.Op, int64) bool { return true }

// manyListed reports whether an XPENDING lists so many entries that it is divided. A list of all
// pending entries is never divided: it is written from an image, whatever its length.
func manyListed(m *machine.Machine, op *machine.Op, limit int64) bool {
	if op.N[machine.PendingCount] <= limit || allPending(op) {
		return false
	}
	o := m.StreamAt(op.DB, op.Key)
	if o == nil {
		return false
	}
	g := o.Groups.Get(op.Group)
	return g != nil && g.NumPending() > limit
}

// allPending reports whether an XPENDING lists all entries, whatever their ids and idle times.
func allPending(op *machine.Op) bool {
	return op.IDs[0] == stream.MinID && op.IDs[1] == stream.MaxID && op.N[machine.PendingMinIdleMS] <= 0
}

// nextPending continues after the last entry listed.
func nextPending(p *machine.Pieces, _ *machine.Machine, _ int64) bool {
	p.Piece.N[machine.PendingCount] = min(p.Whole().N[machine.PendingCount]-p.N, p.Size)
	return p.Piece.N[machine.PendingCount] > 0
}

func tookPending(p *machine.Pieces, m *machine.Machine, w *resp.Writer, res machine.Result) {
	before := p.N
	machine.TookList(p, m, w, res)
	next, more := scratchOf(m).lastRead.Next()
	p.Ended = !more || p.N-before < p.Piece.N[machine.PendingCount]
	p.Piece.IDs = []stream.ID{next, p.Whole().IDs[1]}
}

// manyReferred reports whether op is an XTRIM with DELREF that may remove enough entries to be
// divided. Other XTRIMs are never divided. KEEPREF removes whole blocks at once. With ACKED, each
// piece would have to recheck all the entries that stay.
func manyReferred(m *machine.Machine, op *machine.Op, maxCount int64) bool {
	o := m.StreamAt(op.DB, op.Key)
	if o == nil || op.KeepRef || references(o, op) != policy.DelRef {
		return false
	}
	limit := trimLimit(m, op)
	return o.Stream.Len() > maxCount && (limit > maxCount || limit == trimLimitUnlimited)
}

// nextTrim trims a few nodes at a time, as LIMIT does, until no whole node is left to remove. The
// last piece does the rest.
func nextTrim(p *machine.Pieces, m *machine.Machine, _ int64) bool {
	op, left := &p.Piece, int64(math.MaxInt64)
	op.Flags, op.N[machine.TrimAtMost] = p.Whole().Flags, p.Whole().N[machine.TrimAtMost]
	if limit := trimLimit(m, p.Whole()); limit != trimLimitUnlimited {
		left = limit - p.N
		op.Flags, op.N[machine.TrimAtMost] = op.Flags|machine.TrimLimit, left
	}
	if p.At == 0 {
		op.Flags, op.N[machine.TrimAtMost] = op.Flags|machine.TrimApprox|machine.TrimLimit, min(p.Size, left)
	}
	p.Ended = p.At > 0
	return left > 0
}

func tookTrim(p *machine.Pieces, _ *machine.Machine, w *resp.Writer, _ machine.Result) {
	n, _ := w.HeadAt(0)
	p.N += n
	if n == 0 {
		p.At = 1
	}
}
