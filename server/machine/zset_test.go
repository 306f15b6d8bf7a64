package machine

import (
	"fmt"
	"math"
	"testing"

	"github.com/streamd/streamd/resp"
)

func (g *randomOps) member() []byte { return fmt.Appendf(nil, "%0*d", 1+g.r.IntN(2)*70, g.r.IntN(300)) }

func (g *randomOps) score() float64 {
	return []float64{float64(g.r.IntN(20)), float64(g.r.IntN(9)) / 4, math.Inf(1), math.Inf(-1), math.Copysign(0, -1)}[min(g.r.IntN(20), 4)]
}

// zsetOp makes op a random op on sorted sets.
func (g *randomOps) zsetOp(op *Op) {
	switch g.r.IntN(15) {
	case 13:
		op.Kind, op.Args, op.Group, op.Flags, op.N[0] = ZMove, [][]byte{g.key()}, g.key(), g.flag(PopMax), int64(1+g.r.IntN(5))
		if g.r.IntN(2) == 0 {
			op.Flags, op.Scores, op.N[0] = RangeByScore|g.flag(RangeAbove)|g.flag(RangeBelow),
				[]float64{g.score(), g.score()}, int64(g.r.IntN(4))
		}
	case 14:
		op.Kind, op.Group, op.Args, op.Flags = ZMoveMember, g.key(), [][]byte{g.member(), g.member(), g.member()}, g.oneOf(ScoreNX, ScoreXX)
	case 12:
		op.Kind, op.Group, op.Flags, op.N[0] = GeoSearchStore, g.key(), g.oneOf(GeoNear, GeoFar)|g.flag(GeoDistances), int64(g.r.IntN(4))
		op.Scores = []float64{1000, float64(g.r.IntN(360) - 180), float64(g.r.IntN(160) - 80), float64(g.r.IntN(20000))}
		if g.r.IntN(2) == 0 {
			op.Scores = append(op.Scores, 5000)
		}
	case 0:
		op.Kind, op.Args = ZRem, [][]byte{g.member(), g.member(), g.member()}
	case 1:
		op.Kind, op.N = ZRemRangeByRank, [4]int64{int64(g.r.IntN(9) - 4), int64(g.r.IntN(9) - 4)}
	case 2:
		op.Kind, op.Flags, op.Scores = ZRemRangeByScore, RangeByScore|g.flag(RangeAbove)|g.flag(RangeBelow), []float64{g.score(), g.score()}
	case 3:
		op.Kind, op.Flags, op.Args = ZRemRangeByLex, RangeByLex,
			[][]byte{append([]byte("["), g.member()...), append([]byte("("), g.member()...)}
	case 4, 5:
		op.Kind, op.Args, op.Flags, op.N[0] = ZPop, [][]byte{g.key(), g.key()}, g.flag(PopMax)|g.flag(PopKeyed), int64(g.r.IntN(6)-1)
	case 6:
		op.Kind, op.Group, op.Flags, op.N = ZRangeStore, g.key(), g.flag(RangeReverse),
			[4]int64{int64(g.r.IntN(5)), int64(-g.r.IntN(5)), 0, -1}
		if g.r.IntN(2) == 0 {
			op.Flags, op.Scores, op.N = op.Flags|RangeByScore, []float64{g.score(), g.score()},
				[4]int64{0, 0, int64(g.r.IntN(3)), int64(g.r.IntN(9) - 1)}
		}
	case 7:
		op.Kind, op.Args = []Kind{ZUnionStore, ZInterStore, ZDiffStore}[g.r.IntN(3)], [][]byte{g.key(), g.key()}
		if op.Kind != ZDiffStore {
			op.Scores, op.N[0] = []float64{g.score(), 1}, int64(g.r.IntN(4))
		}
	default:
		n := 1 + g.r.IntN(5)
		if g.r.IntN(10) == 0 {
			n = 200
		}
		op.Kind, op.Flags = ZAdd, g.oneOf(ScoreNX, ScoreXX, ScoreGT, ScoreLT)|g.flag(ScoreChanged)
		for range n {
			op.Args, op.Scores = append(op.Args, g.member()), append(op.Scores, g.score())
		}
	}
}

// TestSortedSetRest changes a sorted set while a long reply is being written. The reply must show
// the set as it was.
func TestSortedSetRest(t *testing.T) {
	addMany := func(x *world) {
		add := on(ZAdd, "z")
		for i := range 3000 {
			add.Args, add.Scores = append(add.Args, fmt.Appendf(nil, "member %d", i)), append(add.Scores, float64(i%700))
		}
		x.want(add, ":3000")
	}
	byScore := on(ZRange, "z").with(RangeByScore|RangeReverse, 0, 0, 3, -1)
	byScore.Scores = []float64{10, math.Inf(1)}
	for _, op := range []Op{
		on(ZRange, "z").with(0, 0, -1),
		on(ZRange, "z").with(RangeScores|RangeReverse, 5, -5),
		byScore,
		on(ZRandMember, "z").with(RandomCount|RangeScores, 5000),
		{Logged: Logged{Kind: ZUnion, Args: list("z", "none"), Flags: RangeScores}},
	} {
		for _, resp3 := range []bool{false, true} {
			whole, pieces := newWorld(t), newWorld(t)
			addMany(whole)
			addMany(pieces)
			whole.w.RESP3 = resp3
			whole.do(op)
			pieces.w = resp.Writer{RESP3: resp3, Piece: 500}
			pieces.do(op)
			w := pieces.w
			pieces.w = resp.Writer{}
			if len(w.Buf) > 2000 || len(w.Gaps) != 1 {
				t.Errorf("%+v: %d bytes at once, %d gaps", op, len(w.Buf), len(w.Gaps))
			}
			pieces.do(on(ZRemRangeByRank, "z").with(0, 100, 2000))
			pieces.do(Op{Logged: Logged{Kind: ZPop, Args: list("z"), N: [4]int64{50}}})
			if got := fill(&w, 700); got != string(whole.w.Buf) {
				t.Errorf("%+v: %d bytes in pieces, %d whole", op, len(got), len(whole.w.Buf))
			}
		}
	}
}

// TestRandomMembers: each member comes once, and all are equally likely.
func TestRandomMembers(t *testing.T) {
	x := newWorld(t)
	add := on(ZAdd, "z")
	for i := range 5 {
		add.Args, add.Scores = append(add.Args, fmt.Appendf(nil, "%d", i)), append(add.Scores, 0)
	}
	x.do(add)
	seen := map[string]int{}
	for range 6000 {
		seen[x.do(on(ZRandMember, "z").with(RandomCount, 3))]++
	}
	if len(seen) != 60 {
		t.Errorf("%d of 60 orders of 3 members out of 5", len(seen))
	}
	for reply, n := range seen {
		if n < 30 || n > 250 {
			t.Errorf("%s came %d times, 100 are usual", reply, n)
		}
	}
	if got := x.do(on(ZRandMember, "z").with(RandomCount, -1<<40)); got != "-ERR value is out of range" {
		t.Errorf("a reply of 2^40 members that must be written at once: %.50s", got)
	}
}
