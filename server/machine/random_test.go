package machine

import (
	"fmt"
	"math/rand/v2"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
)

// randomOps makes ops of all kinds on few keys, so that they meet.
type randomOps struct {
	r     *rand.Rand
	nowMS int64
}

func newRandomOps(seed uint64) *randomOps {
	return &randomOps{r: rand.New(rand.NewPCG(seed, 0)), nowMS: 1_000_000}
}

func (g *randomOps) key() []byte { return fmt.Appendf(nil, "k%d", g.r.IntN(12)) }

func (g *randomOps) group() []byte { return fmt.Appendf(nil, "g%d", g.r.IntN(3)) }

func (g *randomOps) text() []byte {
	if g.r.IntN(3) == 0 {
		return fmt.Appendf(nil, "%d", g.r.IntN(100))
	}
	return fmt.Appendf(nil, "%0*d", 1+g.r.IntN(60), g.r.IntN(1000))
}

func (g *randomOps) id() stream.ID {
	return stream.ID{MS: uint64(g.nowMS) - uint64(g.r.IntN(60)), Seq: uint64(g.r.IntN(3))}
}

func (g *randomOps) flag(f Flags) Flags {
	if g.r.IntN(2) == 0 {
		return 0
	}
	return f
}

// oneOf returns one of fs or none.
func (g *randomOps) oneOf(fs ...Flags) Flags {
	if i := g.r.IntN(len(fs) + 1); i < len(fs) {
		return fs[i]
	}
	return 0
}

// next returns an op that DecodeOp would accept.
func (g *randomOps) next() Op {
	g.nowMS += int64(g.r.IntN(5))
	op := Op{Logged: Logged{DB: g.r.IntN(2), AtMS: g.nowMS, Key: g.key()}}
	if g.r.IntN(20) == 0 {
		g.optionOp(&op)
	} else if g.r.IntN(6) == 0 {
		g.listOp(&op)
	} else if g.r.IntN(6) == 0 {
		g.zsetOp(&op)
	} else if g.r.IntN(7) == 0 {
		g.setOp(&op)
	} else if g.r.IntN(4) == 0 {
		g.hashOp(&op)
	} else if g.r.IntN(3) == 0 {
		g.keyOp(&op)
	} else if g.r.IntN(3) == 0 {
		g.groupOp(&op)
	} else {
		g.streamOp(&op)
	}
	op.dropOthers()
	return op
}

// dropOthers empties the fields that ops of this kind do not have.
func (op *Op) dropOthers() {
	for i, field := range []*[]byte{&op.Key, &op.Group, &op.Consumer} {
		if opRules[op.Kind].fields&(hasKey<<i) == 0 {
			*field = nil
		}
	}
}

// optionOp sets options of a stream, a group, or all whose names match, or has a stream do what they ask for.
func (g *randomOps) optionOp(op *Op) {
	pairs := [][]string{
		{"KEEP", "30ms"}, {"KEEP", "forever"},
		{"MAXLEN", "20"}, {"MAXLEN", "default"}, {"MAXAGE", "50ms"}, {"MAXBYTES", "1kb"}, {"TRIMMODE", "ACKED"}, {"DELETEACKED", "yes"}, {"DELETEACKED", "default"},
		{"GROUPIDLE", "20ms"}, {"OVERFLOW", "REJECT"}, {"OVERFLOW", "default"}, {"TTL", "40ms"}, {"UNIQUEFIELD", "field"},
		{"TRACE", "100ms"}, {"TRACE", "default"},
		{"VISIBILITY", "30ms"}, {"VISIBILITY", "default"}, {"BACKOFF", "1ms,5ms"}, {"MAXDELIVER", "2"}, {"DLQ", "k1"}, {"CONSUMERTTL", "50ms"},
		{"KEYFIELD", "f"}, {"KEYORDER", "yes"}, {"KEYORDER", "default"}, {"KEYTURNS", "yes"}, {"MAXPENDING", "3"}, {"KEYRATE", "2/20ms"}, {"SINGLE", "20ms"},
		{"EXPIRED", "DLQ"}, {"FILTER", `.field < "m"`}, {"FILTER", ".field > 5"}, {"FILTER", "default"},
	}
	const ofGroups = 14 // from there on
	switch g.r.IntN(14) {
	case 13:
		g.libraryOp(op)
	case 12:
		op.Kind, op.IDs, op.N[0] = XDelay, []stream.ID{g.id()}, int64(g.r.IntN(20))
	case 10:
		op.Kind, op.Name, op.Group, op.Args = XTotalSet, g.group(), g.key(), list("field", "field", "", "field", "")
		op.N[0], op.N[1] = int64(10+20*g.r.IntN(2)), 10
	case 11:
		op.Kind, op.Name = XTotalDel, g.group()
	case 8:
		op.Kind, op.Name, op.N[0], op.Args = XScheduleSet, g.group(), 200, list("field", "run")
	case 9:
		op.Kind, op.Name = []Kind{XScheduleDel, XScheduleRun}[g.r.IntN(2)], g.group()
	case 0:
		op.Kind, op.Args = XCfgSet, list(pairs[g.r.IntN(ofGroups)]...)
	case 1:
		op.Kind, op.Group, op.Args = XGroupCfgSet, g.group(), list(pairs[ofGroups+g.r.IntN(len(pairs)-ofGroups)]...)
	case 2:
		op.Kind, op.Args = XPolicySet, append(list("k"+g.oneText("*", "1*", "[2-6]"), ""), list(pairs[g.r.IntN(len(pairs))]...)...)
	case 3:
		op.Kind = XPolicyDel
	case 4:
		op.Kind, op.N[0] = Resumed, int64(1+g.r.IntN(20))
	default:
		op.Kind, op.N[0] = StreamDue, int64(1+g.r.IntN(10))
	}
}

func (g *randomOps) oneText(texts ...string) string { return texts[g.r.IntN(len(texts))] }

func (g *randomOps) streamOp(op *Op) {
	switch g.r.IntN(10) {
	case 0:
		op.Kind, op.IDs = XDel, []stream.ID{g.id(), g.id(), g.id()}
	case 1:
		op.Kind, op.IDs, op.Flags = XDelEx, []stream.ID{g.id(), g.id()}, g.oneOf(RefDelete, RefAcked)
	case 2:
		op.Kind, op.IDs, op.N[0] = XTrim, []stream.ID{g.id()}, int64(g.r.IntN(40))
		op.Flags = TrimMaxLen | g.flag(TrimApprox) | g.oneOf(RefDelete, RefAcked)
	case 3:
		op.Kind, op.N[0] = StreamDue, 100
	default:
		op.Kind, op.Flags = XAdd, AddAutoID|g.flag(AddIdmp)
		op.IDs = []stream.ID{{}}
		if op.Flags&AddIdmp != 0 {
			op.Group, op.Consumer = g.group(), g.text()
		}
		for range 1 + g.r.IntN(3) {
			op.Args = append(op.Args, []byte("field"), g.text())
		}
		if g.r.IntN(20) == 0 {
			op.Flags |= TrimMaxLen
			op.N[0] = int64(20 + g.r.IntN(200))
		}
		if g.r.IntN(10) == 0 {
			op.Flags |= AddDelay
			op.N[2] = int64(g.r.IntN(500))
		}
		if g.r.IntN(10) == 0 {
			op.Flags, op.Name, op.Numbers = op.Flags|AddTTL|g.flag(AddReplace), g.group(), []int64{int64(g.r.IntN(200))}
		}
	}
}

func (g *randomOps) groupOp(op *Op) {
	op.Group, op.Consumer = g.group(), g.group()
	switch g.r.IntN(9) {
	case 0:
		op.Kind, op.IDs, op.Flags, op.N[0] = XGroupCreate, []stream.ID{g.id()}, GroupMkStream, -1
	case 1:
		op.Kind, op.IDs = XAck, []stream.ID{g.id(), g.id(), g.id()}
	case 2:
		op.Kind, op.IDs = XAckDel, []stream.ID{g.id(), g.id()}
		if g.r.IntN(2) == 0 {
			op.Kind, op.Flags, op.Args = XAckAdd, AddAutoID, [][]byte{op.Key, op.Group, op.Consumer, []byte("field"), g.text()}
			op.Key, op.Group, op.Consumer = g.key(), nil, nil
		}
	case 3:
		op.Kind, op.IDs, op.N = XNack, []stream.ID{g.id(), g.id()}, [4]int64{int64(g.r.IntN(3)), -1}
		if op.Consumer = nil; op.IDs[0].Less(op.IDs[1]) {
			op.Flags, op.Consumer = NackError, []byte(op.IDs[1].String())
		}
	case 4:
		op.Kind, op.IDs, op.N, op.Flags = XClaim, []stream.ID{g.id(), g.id()}, [4]int64{0, -1}, g.flag(ClaimForce)
	case 5:
		op.Kind, op.IDs, op.N = XAutoClaim, []stream.ID{{}}, [4]int64{int64(g.r.IntN(50)), 5}
	case 6:
		if g.r.IntN(10) == 0 {
			op.Kind = []Kind{XGroupDestroy, XGroupDelCons, XGroupAddCons}[g.r.IntN(3)]
			return
		}
		fallthrough
	default:
		op.Kind, op.Args, op.IDs = XReadGroup, [][]byte{op.Key}, []stream.ID{stream.MaxID}
		op.Key, op.N, op.Flags = nil, [4]int64{int64(1 + g.r.IntN(10)), 0, 0, -1}, g.flag(ReadNoAck)
	}
}

func (g *randomOps) keyOp(op *Op) {
	switch g.r.IntN(25) {
	case 17:
		op.Kind, op.Args, op.Flags = Restore, [][]byte{rdb.AppendString(nil, g.text())}, g.oneOf(RestoreReplace, RestoreJoin)
	case 0:
		op.Kind, op.Group, op.Flags = Rename, g.key(), g.flag(RenameNX)
	case 1, 2:
		op.Kind, op.Group, op.Flags, op.N[0] = Copy, g.key(), g.flag(CopyReplace), int64(g.r.IntN(3)-1)
	case 3:
		op.Kind, op.N[0] = Move, int64(g.r.IntN(2))
	case 4:
		op.Kind, op.N[0], op.Flags = ExpireAt, g.nowMS+int64(g.r.IntN(60)-5), g.oneOf(ExpireNX, ExpireXX, ExpireGT, ExpireLT)
	case 5:
		op.Kind = Persist
	case 18, 19:
		op.Kind, op.Flags = Bless, g.flag(g.flag(BlessClear))
	case 6:
		op.Kind = Expire
	case 7:
		op.Kind, op.Args, op.Key = Del, [][]byte{g.key(), g.key()}, nil
	case 8:
		if g.r.IntN(4) == 0 {
			op.Kind, op.N = SwapDB, [4]int64{0, 1}
		} else if op.Kind = GetDel; g.r.IntN(2) == 0 {
			op.Kind, op.Args, op.Flags = DelEx, [][]byte{g.text()}, []Flags{IfEq, IfNe, IfDeq, IfDne}[g.r.IntN(4)]
		}
	case 9:
		if g.r.IntN(20) == 0 {
			op.Kind = []Kind{FlushDB, FlushAll}[g.r.IntN(2)]
		} else {
			op.Kind, op.N = SetParams, [4]int64{int64(g.r.IntN(5000)), int64(g.r.IntN(150)), 100, 100}
			op.Args = list("hash-max-listpack-entries", g.oneText("1", "5", "20"), "zset-max-listpack-entries", g.oneText("1", "5", "20"),
				"set-max-listpack-entries", g.oneText("1", "5", "20"))
		}
	case 10:
		op.Kind, op.Args, op.N[0] = SetRange, [][]byte{g.text()}, int64(g.r.IntN(80))
	case 11, 12:
		op.Kind, op.Args = Append, [][]byte{g.text()}
	case 13:
		op.Kind, op.N[0] = IncrBy, int64(g.r.IntN(1000)-500)
		if g.r.IntN(2) == 0 {
			op.Kind, op.N, op.Flags = IncrEx, [4]int64{0, op.N[0], -300, 300}, g.oneOf(IncrSaturate, IncrPersist)
		}
	case 14:
		op.Kind, op.Args = IncrByFloat, [][]byte{fmt.Appendf(nil, "%g", g.r.NormFloat64())}
	case 15:
		op.Kind, op.Flags, op.N[0] = GetEx, g.oneOf(GetExPersist, GetExExpire), g.nowMS+int64(g.r.IntN(60)-5)
	case 16:
		op.Kind, op.Args, op.Key, op.Flags = MSet, [][]byte{g.key(), g.text(), g.key(), g.text()}, nil, g.oneOf(SetNX, SetXX, SetKeepTTL)
	default:
		op.Kind, op.Args, op.Flags = Set, [][]byte{g.text()}, g.oneOf(SetNX, SetXX, SetGet, SetKeepTTL)
		if g.r.IntN(2) == 0 {
			op.Flags &^= SetKeepTTL
			op.N[0] = g.nowMS + int64(g.r.IntN(60))
		}
	}
}
