package machine

import (
	"github.com/streamd/streamd/resp"
)

// This file divides commands into pieces. Package streams divides the stream commands.

func manyArgs(_ *Machine, op *Op, limit int64) bool { return int64(len(op.Args)) > limit }

func nextArgs(p *Pieces, _ *Machine, _ int64) bool {
	first := p.At
	p.At = min(first+int(p.Size), len(p.whole.Args))
	p.Ended = p.At == len(p.whole.Args)
	p.Piece.Args = p.whole.Args[first:p.At]
	return first < p.At
}

func manyKeys(m *Machine, op *Op, limit int64) bool { return m.Len(op.DB) > limit }

// nextKeys continues at the cursor where the last piece stopped.
func nextKeys(p *Pieces, _ *Machine, _ int64) bool {
	p.Piece.N[ScanCount] = p.Size
	return true
}

func TookKeys(p *Pieces, m *Machine, w *resp.Writer, res Result) {
	TookList(p, m, w, res)
	p.Ended = p.Piece.N[ScanCursor] == 0
}

// Restart lets KEYS or XQUEUES continue on the next machine after it has finished with one.
func (p *Pieces) Restart() { p.Ended = false }

// Taking returns the PieceSpec for ops that remove PopCount elements from the value at a key and
// answer with them. keyOf returns that key, or nil for an op that cannot be divided.
func Taking(keyOf func(*Op) []byte) *PieceSpec {
	return &PieceSpec{
		Many: func(m *Machine, op *Op, limit int64) bool { // removing all elements is quick
			key := keyOf(op)
			return key != nil && op.N[PopCount] > limit && m.weightAt(op.DB, key) > op.N[PopCount]
		},
		Next: nextTaken, Took: tookTaken, Answer: AnswerList,
	}
}

// nextTaken takes a quarter of the usual size of a piece, because each element takes longer.
func nextTaken(p *Pieces, _ *Machine, _ int64) bool {
	p.Piece.N[PopCount] = min(max(p.Size/4, 1), p.whole.N[PopCount]-int64(p.At))
	p.At += int(p.Piece.N[PopCount])
	return p.Piece.N[PopCount] > 0
}

func tookTaken(p *Pieces, m *Machine, w *resp.Writer, res Result) {
	p.set = w.Buf[0] == '~'
	TookList(p, m, w, res)
	p.Ended = res&Changed == 0 || int64(p.At) == p.whole.N[PopCount]
}
