package machine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// inPieces carries out op piece by piece, if it can be divided. It returns the reply and the number
// of pieces.
func inPieces(m *Machine, op Op, size int64, resp3 bool) (reply string, pieces int) {
	w, nowMS := resp.Writer{RESP3: resp3}, op.AtMS
	run := func(op *Op, w *resp.Writer) Result {
		op.AtMS = nowMS
		if op.Kind.Writes() {
			return m.Apply(op, w)
		}
		return m.Query(op, w, nowMS)
	}
	p := m.divide(&op, size, 1)
	if p == nil {
		run(&op, &w)
		return string(w.Buf), 0
	}
	for next := p.Next(m, nowMS); next != nil; next = p.Next(m, nowMS) {
		one := resp.Writer{RESP3: resp3, Piece: 1}
		p.Took(m, &one, run(next, &one))
		pieces++
		if pieces == 1 {
			p.Keep()
		}
	}
	p.Answer(&w)
	return string(w.Buf), pieces
}

func sortedLines(text string) string {
	lines := strings.Split(text, "\r\n")
	slices.Sort(lines)
	return strings.Join(lines, " ")
}

// slowFilter takes more steps for one entry than the smallest piece has.
var slowFilter, _ = filter.Parse(strings.Repeat(".none or ", 40) + `.field < "m"`)

// manyOf returns a random op on many entries or keys.
func (g *randomOps) manyOf() Op {
	g.nowMS++
	key := func() []byte { return []byte(g.oneText("k0", "k1", "k2")) }
	op := Op{Logged: Logged{AtMS: g.nowMS, Key: key(), Group: g.group(), Consumer: g.group()}}
	ids := make([]stream.ID, g.r.IntN(9))
	for i := range ids {
		ids[i] = g.id()
	}
	switch g.r.IntN(22) {
	case 21:
		op.Kind, op.IDs, op.Consumer = XDelivery, append(ids, g.id()), nil
		op.N = [4]int64{g.r.Int64N(DeliveryExtend + 1), -1}
		for range op.IDs { // a serial of 0 is stale
			op.Numbers = append(op.Numbers, g.nowMS, g.r.Int64N(3))
		}
	case 19:
		op.Kind, op.IDs, op.N[0], op.Flags = XRange, []stream.ID{stream.MinID, stream.MaxID}, oneOf[int64](g.r, -1, 2), g.flag(RangeReverse)
		op.Filter = slowFilter
	case 20:
		op.Kind, op.Args, op.IDs, op.Marks = XRead, [][]byte{key(), key()}, []stream.ID{{}, g.id()}, []byte{oneOf[byte](g.r, 0, '+'), 0}
		op.N = [4]int64{int64(g.r.IntN(3)), int64(g.r.IntN(5)), int64(g.r.IntN(2) * 200)}
		op.Filter = slowFilter
	case 9, 17: // adds a dead letter
		op.Kind, op.IDs, op.Flags = XAdd, []stream.ID{{}}, AddAutoID
		op.Args = list("a", "b", "dlq-stream", string(op.Key), "dlq-group", string(op.Group), "dlq-id", g.id().String())
		op.Key, op.Group, op.Consumer = []byte("{"+string(op.Key)+"}:dead"), nil, nil
	case 10, 18:
		op.Kind, op.IDs = XTrace, []stream.ID{g.id()}
	case 11:
		op.Kind, op.Args, op.N[1] = XQueues, list(g.oneText("*", "k*", "k1")), int64(g.r.IntN(4))
	case 5, 6:
		op.Kind, op.IDs, op.Flags, op.N[0] = XGroupCreate, []stream.ID{{}}, GroupMkStream, -1
	case 7:
		op.Kind, op.IDs, op.N, op.Flags = XNack, append(ids, g.id()), [4]int64{int64(g.r.IntN(3)), -1}, g.flag(NackForce)
	case 8:
		op.Kind, op.Group, op.Flags, op.N[0] = XRedrive, key(), RedriveTo, int64(g.r.IntN(9))
	case 0:
		op.Kind, op.IDs, op.N = XClaim, append(ids, g.id()), [4]int64{int64(g.r.IntN(20)), -1}
		op.Flags = g.flag(ClaimForce) | g.flag(ClaimJustID) | g.flag(ClaimLastID)
	case 1:
		op.Kind, op.IDs, op.N[0], op.N[1] = XPendingRange,
			[]stream.ID{{MS: uint64(g.r.IntN(2))}, stream.MaxID}, int64(g.r.IntN(20)), int64(g.r.IntN(20))
	case 2:
		op.Kind, op.Args = Keys, list("k*")
	case 3:
		op.Kind, op.Args = []Kind{Exists, Touch, Del}[g.r.IntN(3)], [][]byte{g.key(), g.key(), g.key(), g.key(), g.key()}
	case 4:
		op.Kind, op.IDs, op.N[0] = XTrim, []stream.ID{g.id()}, int64(g.r.IntN(10))
		op.Flags = g.oneOf(TrimMinID) | g.flag(TrimApprox) | RefDelete
		if op.Flags&TrimMinID == 0 {
			op.Flags |= TrimMaxLen
		}
	default:
		op.Kind, op.Args, op.IDs = XReadGroup, [][]byte{key(), key()}, []stream.ID{stream.MaxID, stream.MaxID}
		op.N = [4]int64{int64(g.r.IntN(5)), 0, 0, int64(g.r.IntN(9) - 1)}
		if op.N[3] == 0 {
			op.N[3] = -1
		}
		for i := range op.IDs {
			if g.r.IntN(3) == 0 {
				op.IDs[i] = stream.ID{MS: uint64(g.r.IntN(2)) * (uint64(g.nowMS) - 30)}
			}
		}
	}
	if op.Kind.Writes() {
		op.dropOthers()
	}
	return op
}

// TestPiecesDoWhatTheWholeDoes gives two machines the same commands. One carries them out whole,
// the other piece by piece.
func TestPiecesDoWhatTheWholeDoes(t *testing.T) {
	suite.Long(t, "it compares many large commands")
	divided := map[Kind]int{}
	for seed := range uint64(12) {
		g, whole, parted := newRandomOps(seed), New(2), New(2)
		for range 4000 {
			op := g.next()
			if g.r.IntN(4) == 0 {
				op = g.manyOf()
			}
			switch op.Kind {
			case XCfgSet, XGroupCfgSet, XPolicySet: // something may fall due between two pieces
				continue
			case SPop: // each piece has a seed of its own
				continue
			}
			resp3, size := g.r.IntN(2) == 0, int64(1+g.r.IntN(4))
			var again Op
			op.CopyTo(&again, nil)
			want := resp.Writer{RESP3: resp3}
			if op.Kind.Writes() {
				whole.Apply(&op, &want)
			} else {
				whole.Query(&op, &want, op.AtMS)
			}
			got, pieces := inPieces(parted, again, size, resp3)
			if pieces > 1 {
				divided[op.Kind]++
			}
			if op.Kind == Keys || op.Kind == XQueues { // their replies have no fixed order
				got, want.Buf = sortedLines(got), []byte(sortedLines(string(want.Buf)))
			}
			if got != string(want.Buf) {
				t.Fatalf("seed %d: %v %+v in %d pieces of %d:\n%q\nwant\n%q", seed, op.Kind, again, pieces, size, got, want.Buf)
			}
			if pieces > 1 && whole.Digest() != parted.Digest() {
				t.Fatalf("seed %d: %v %+v in %d pieces of %d leaves another state", seed, op.Kind, again, pieces, size)
			}
		}
	}
	for kind, long := range longSpecs {
		if long.Pieces != nil && !drafts(Kind(kind)) && Kind(kind) != SPop && Kind(kind) != ZPop && divided[Kind(kind)] == 0 {
			t.Errorf("%v was never divided", Kind(kind))
		}
	}
}

// TestPopsInPieces takes members out of a set in pieces. Each member must come once, and as many as
// were asked for.
func TestPopsInPieces(t *testing.T) {
	m := New(1)
	add := &Op{Logged: Logged{Kind: SAdd, Key: []byte("s"), AtMS: 1}}
	for i := range 600 {
		add.Args = append(add.Args, fmt.Appendf(nil, "%03d", i))
	}
	m.Apply(add, nil)
	got, pieces := inPieces(m, Op{Logged: Logged{Kind: SPop, Key: []byte("s"), N: [4]int64{500, 7}, Flags: SetCounted, AtMS: 1}}, 396, true)
	members := strings.Split(strings.TrimPrefix(got, "~500\r\n"), "$3\r\n")[1:]
	slices.Sort(members)
	members = slices.Compact(members)
	if pieces != 6 || len(members) != 500 || m.weightAt(0, []byte("s")) != 100 {
		t.Errorf("%d pieces have %d members, and %d are left", pieces, len(members), m.weightAt(0, []byte("s")))
	}
	for _, flags := range []Flags{0, PopMax} {
		for _, resp3 := range []bool{true, false} {
			x, want := newStoreRig(t, 1), resp.Writer{RESP3: resp3}
			pop := Op{Logged: Logged{Kind: ZPop, Args: list("z0"), N: [4]int64{900}, Flags: flags, AtMS: 1}}
			x.whole.Apply(&pop, &want)
			got, pieces := inPieces(x.drafted, pop, 1000, resp3)
			if pieces != 4 || got != string(want.Buf) || x.whole.Digest() != x.drafted.Digest() {
				t.Errorf("%d pieces of ZPOPMIN answer %.100q, want %.100q", pieces, got, want.Buf)
			}
		}
	}
}
