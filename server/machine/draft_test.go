package machine

import (
	"fmt"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// storeRig has machines with the same large sets and sorted sets. One makes drafts, and another one
// replays what that one logs.
type storeRig struct {
	t                       *testing.T
	r, timing               *rand.Rand
	whole, drafted, replica *Machine
}

func newStoreRig(t *testing.T, seed uint64) *storeRig {
	x := &storeRig{t: t, r: rand.New(rand.NewPCG(seed, 1)), whole: New(1), drafted: New(1), replica: New(1)}
	x.timing = rand.New(rand.NewPCG(seed, 2))
	for i, n := range []int{5200, 5200, 4500, 40} {
		x.do(x.members("z", i, i*700, n))
		x.do(x.members("s", i, i*700, n))
		if seed%2 == 1 {
			timed := x.members("s", i, i*900, n/2)
			timed.Kind, timed.Flags, timed.N[0] = SExpire, ElementsAt, int64(1000+i)
			x.do(timed)
		}
	}
	return x
}

// members returns an op that adds n members to a set or sorted set.
func (x *storeRig) members(kind string, set, from, n int) *Op {
	op := &Op{Logged: Logged{Kind: SAdd, Key: fmt.Appendf(nil, "%s%d", kind, set), AtMS: 1}}
	if kind == "z" {
		op.Kind = ZAdd
	}
	for i := range n {
		op.Args = append(op.Args, fmt.Appendf(nil, "m%d", from+i))
		if kind == "z" {
			op.Scores = append(op.Scores, x.score())
		}
	}
	return op
}

func (x *storeRig) score() float64 {
	if x.r.IntN(50) == 0 {
		return []float64{math.Inf(1), math.Inf(-1), math.Copysign(0, -1)}[x.r.IntN(3)]
	}
	return float64(x.r.IntN(900)) / 3
}

// do lets all machines carry out an op whole.
func (x *storeRig) do(op *Op) {
	for _, m := range []*Machine{x.whole, x.drafted, x.replica} {
		var again Op
		op.CopyTo(&again, nil)
		m.Apply(&again, nil)
	}
}

// replay lets the replica carry out what was logged of a STORE, and reports whether it made a
// draft.
func (x *storeRig) replay(op *Op) (foreseen bool) {
	frame := AppendOp(nil, op)
	if MayForesee(frame) {
		for work := x.replica.Foresee(frame); work != nil; work = x.replica.Foresee(frame) {
			work(&atomic.Bool{})
			foreseen = true
		}
	}
	if err := x.replica.Replay(frame); err != nil {
		x.t.Fatal(err)
	}
	return foreseen
}

// change changes some of the sets at random.
func (x *storeRig) change() {
	for range x.r.IntN(4) {
		op := x.members([]string{"z", "s"}[x.r.IntN(2)], x.r.IntN(4), x.r.IntN(8000), 1+x.r.IntN(5))
		if x.r.IntN(3) == 0 {
			op.Kind, op.Scores = map[Kind]Kind{ZAdd: ZRem, SAdd: SRem}[op.Kind], nil
		}
		if op.Kind == SAdd {
			x.time(op)
		}
		if x.r.IntN(4) == 0 {
			op.Key = []byte("to") // some ops store into one of their sources
		}
		x.do(op)
	}
	switch x.r.IntN(30) {
	case 0:
		x.do(&Op{Logged: Logged{Kind: ZRemRangeByRank, Key: []byte("z2"), N: [4]int64{10, int64(x.r.IntN(1500))}, AtMS: 1}})
		x.do(x.members("z", 2, 9000, 1200))
	case 1:
		x.do(&Op{Logged: Logged{Kind: Del, Args: list([]string{"z3", "s3"}[x.r.IntN(2)]), AtMS: 1}})
	case 2:
		x.do(&Op{Logged: Logged{Kind: Copy, Key: []byte("z3"), Group: []byte("s3"), N: [4]int64{-1}, Flags: CopyReplace, AtMS: 1}})
	}
}

// time may turn an SADD into an op that sets or removes deadlines.
func (x *storeRig) time(op *Op) {
	switch x.timing.IntN(4) {
	case 0:
		op.Kind, op.Flags, op.N[0] = SAddEx, ElementsAt, int64(1000+x.timing.IntN(9))
	case 1:
		op.Kind, op.Flags, op.N[0] = SExpire, ElementsAt, int64(1000+x.timing.IntN(9))
	case 2:
		op.Kind = SAddEx
	}
}

// store returns a random STORE.
func (x *storeRig) store() *Op {
	op := &Op{Logged: Logged{Kind: SStore, Key: []byte("to"), N: [4]int64{int64(x.r.IntN(3))}, AtMS: 1}}
	kind := "s"
	switch x.r.IntN(3) {
	case 0:
		op.Kind, op.N[0], kind = []Kind{ZUnionStore, ZInterStore, ZDiffStore}[x.r.IntN(3)], 0, "z"
	case 1:
		op.Kind, op.Group, op.Key = ZRangeStore, op.Key, fmt.Appendf(nil, "z%d", x.r.IntN(3))
		if x.r.IntN(3) == 0 {
			return x.search(op)
		}
		op.N = [4]int64{int64(x.r.IntN(300)), int64(-x.r.IntN(300)), 0, -1}
		op.Flags = []Flags{0, RangeReverse}[x.r.IntN(2)]
		if x.r.IntN(2) == 0 {
			op.Flags, op.Scores = op.Flags|RangeByScore, []float64{float64(x.r.IntN(3)), math.Inf(1)}
			op.N = [4]int64{0, 0, int64(x.r.IntN(2) * 100), int64(x.r.IntN(2)*5001 - 1)}
		}
		if x.r.IntN(2) == 0 {
			return x.removal(op)
		}
		return op
	}
	for range 1 + x.r.IntN(3) {
		from := kind
		if kind == "z" && x.r.IntN(5) == 0 {
			from = "s"
		}
		op.Args = append(op.Args, fmt.Appendf(nil, "%s%d", from, x.r.IntN(4)))
		if op.Kind == ZUnionStore || op.Kind == ZInterStore {
			op.Scores, op.N[0] = append(op.Scores, float64(x.r.IntN(3))), int64(x.r.IntN(4))
		}
	}
	return op
}

// search turns a ZRANGESTORE into a GEOSEARCHSTORE. All scores of the sets are places within a few
// metres.
func (x *storeRig) search(op *Op) *Op {
	op.Kind, op.Flags = GeoSearchStore, []Flags{0, GeoDistances}[x.r.IntN(2)]
	op.Scores, op.N[0] = []float64{1, -180, -85.05112878, float64(1 + x.r.IntN(5))}, int64(max(x.r.IntN(200)-100, 0))
	if x.r.IntN(3) == 0 {
		op.Args = list(fmt.Sprintf("m%d", x.r.IntN(5000)))
	}
	return op
}

// removal turns a ZRANGESTORE into an op that removes the range from a copy of the set.
func (x *storeRig) removal(op *Op) *Op {
	x.do(&Op{Logged: Logged{Kind: Copy, Key: op.Key, Group: op.Group, N: [4]int64{-1}, Flags: CopyReplace, AtMS: 1}})
	op.Kind, op.Key, op.Group, op.N[2], op.N[3] = ZRemRangeByRank, op.Group, nil, 0, 0
	op.Flags &^= RangeReverse
	if op.Flags != 0 {
		op.Kind = ZRemRangeByScore
	}
	return op
}

// TestDraftsAreWhatTheWholeStores changes the sources of a STORE while its draft is made. The STORE
// must store the same as one without a draft.
func TestDraftsAreWhatTheWholeStores(t *testing.T) {
	suite.Long(t, "it compares many large commands")
	made, caughtUp, foreseen := map[Kind]int{}, 0, 0
	for seed := range uint64(2) {
		x := newStoreRig(t, seed)
		for range 40 {
			op := x.store()
			var again Op
			op.CopyTo(&again, nil)
			p, works := x.drafted.InPieces(&again), 0
			var got, want resp.Writer
			if p == nil {
				if x.drafted.Apply(&again, &got)&Changed != 0 {
					x.replay(&again)
				}
			} else {
				var stopped atomic.Bool
				for work := p.Aside(x.drafted, 1); work != nil; work = p.Aside(x.drafted, 1) {
					x.change()
					work(&stopped)
					works++
					if works < 3 {
						x.change()
					}
				}
				next := p.Next(x.drafted, 1)
				if works > 0 && x.drafted.Drafted(next) != nil {
					made[op.Kind]++
				}
				if works > 1 && p.draft.begun == 1 {
					caughtUp++
				}
				one := resp.Writer{}
				res := x.drafted.Apply(next, &one)
				if res&Changed != 0 && x.replay(next) {
					foreseen++
				}
				p.Took(x.drafted, &one, res)
				p.Answer(&got)
			}
			x.whole.Apply(op, &want)
			if string(got.Buf) != string(want.Buf) {
				t.Fatalf("seed %d: %v %v of %q answers %q, want %q", seed, op.Kind, op.N, op.Args, got.Buf, want.Buf)
			}
			if x.whole.Digest() != x.drafted.Digest() {
				t.Fatalf("seed %d: %v %v of %q %q leaves another state", seed, op.Kind, op.N, op.Key, op.Args)
			}
		}
		if x.replica.Digest() != x.whole.Digest() {
			t.Fatalf("seed %d: the replica has another state", seed)
		}
	}
	for _, kind := range []Kind{
		SStore, ZUnionStore, ZInterStore, ZDiffStore, ZRangeStore, ZRemRangeByRank, ZRemRangeByScore, GeoSearchStore,
	} {
		if made[kind] < 3 {
			t.Errorf("%v took %d drafts", kind, made[kind])
		}
	}
	if foreseen < 20 {
		t.Errorf("the replica has made %d drafts", foreseen)
	}
	if caughtUp == 0 {
		t.Error("no draft has caught up with many changes")
	}
}
