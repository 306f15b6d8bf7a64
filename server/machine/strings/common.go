package strings

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// subsequence describes a longest common subsequence of two texts: bytes that both contain in the
// same order, possibly with gaps.
type subsequence struct {
	length int
	runs   []commonRun // from the last to the first
}

// commonRun is a contiguous match of n bytes. It begins at offset a in the first text and at offset
// b in the second.
type commonRun struct{ a, b, n int }

// commonTexts compares two texts. With LEN, it returns only the length.
func commonTexts(op *machine.Op, texts [2][]byte) subsequence {
	a, b := texts[0], texts[1]
	var steps []uint64
	if op.Flags&machine.LCSLen == 0 {
		steps = make([]uint64, (len(a)*len(b)+63)/64)
	}
	c := subsequence{length: commonLength(a, b, steps)}
	if steps == nil {
		return c
	}
	for i, j := len(a), len(b); i > 0 && j > 0; {
		pair := (i-1)*len(b) + j - 1
		switch last := len(c.runs) - 1; {
		case a[i-1] == b[j-1]:
			i, j = i-1, j-1
			if last >= 0 && c.runs[last].a == i+1 && c.runs[last].b == j+1 {
				c.runs[last] = commonRun{i, j, c.runs[last].n + 1}
			} else {
				c.runs = append(c.runs, commonRun{i, j, 1})
			}
		case steps[pair/64]>>(pair%64)&1 != 0:
			i--
		default:
			j--
		}
	}
	return c
}

// commonLength returns the length of a longest common subsequence. If steps is not nil,
// commonLength records in it one bit for each pair of bytes that differ. The bit says which text to
// shorten when backtracking: 1 for a, 0 for b.
func commonLength(a, b []byte, steps []uint64) int {
	lengths := make([]uint32, len(b)+1) // LCS length of a so far and each prefix of b
	for i, x := range a {
		before, pair := uint32(0), i*len(b) // before: lengths[j] without x
		for j, y := range b {
			without := lengths[j+1]
			switch {
			case x == y:
				lengths[j+1] = before + 1
			case without > lengths[j]:
				if steps != nil {
					steps[(pair+j)/64] |= 1 << ((pair + j) % 64)
				}
			default:
				lengths[j+1] = lengths[j]
			}
			before = without
		}
	}
	return int(lengths[len(b)])
}

// answerLCS writes the reply to LCS.
func answerLCS(w *resp.Writer, op *machine.Op, a []byte, c subsequence) {
	switch {
	case op.Flags&machine.LCSLen != 0:
		w.Int(int64(c.length))
		return
	case op.Flags&machine.LCSIndexes == 0:
		text := make([]byte, 0, c.length)
		for i := len(c.runs) - 1; i >= 0; i-- {
			r := &c.runs[i]
			text = append(text, a[r.a:r.a+r.n]...)
		}
		w.Bulk(text)
		return
	}
	w.Map(2)
	w.BulkString("matches")
	m, n := w.Begin(), 0
	for _, r := range c.runs {
		if int64(r.n) < op.N[machine.LCSMinMatch] {
			continue
		}
		n++
		withLength := op.Flags&machine.LCSLengths != 0
		if withLength {
			w.Array(3)
		} else {
			w.Array(2)
		}
		for _, first := range [...]int{r.a, r.b} {
			w.Array(2)
			w.Int(int64(first))
			w.Int(int64(first + r.n - 1))
		}
		if withLength {
			w.Int(int64(r.n))
		}
	}
	w.End(m, n)
	w.BulkString("len")
	w.Int(int64(c.length))
}
