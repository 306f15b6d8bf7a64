package machine

import (
	"fmt"
	"testing"

	"github.com/streamd/streamd/resp"
)

// BenchmarkTypes measures the commands of queue libraries in turns, as `streamd bench commands`
// sends them. The time includes encoding the ops for the log.
func BenchmarkTypes(b *testing.B) {
	defer func(n int) { maxRecent = n }(maxRecent)
	maxRecent = 1 << 8
	hashes := func(keys int) []Op {
		var ops []Op
		for i := range keys {
			key, field := fmt.Appendf(nil, "bench:%d", i), fmt.Appendf(nil, "f%d", i%20)
			ops = append(ops,
				Op{Logged: Logged{Kind: HashSet, Key: key, Args: [][]byte{field, fmt.Appendf(nil, "%032d", i)}}},
				Op{Logged: Logged{Kind: HashGet, Key: key, Args: [][]byte{field}}},
				Op{Logged: Logged{Kind: HashIncr, Key: key, Args: list("count"), N: [4]int64{1}}})
		}
		return ops
	}
	var sets, sorted []Op
	for i := range 1 << 15 {
		text := fmt.Appendf(nil, "%032d", i*7919)
		sets = append(sets, Op{
			Logged: Logged{Kind: SAdd, Key: []byte("set"), Args: [][]byte{text}},
		}, Op{Logged: Logged{Kind: SPop, Key: []byte("set"), N: [4]int64{1}}})
		sorted = append(sorted,
			Op{Logged: Logged{Kind: ZAdd, Key: []byte("zset"), Args: [][]byte{text}, Scores: []float64{float64(i * 7919 % 1_000_003)}}},
			Op{Logged: Logged{Kind: ZPop, Args: list("zset"), N: [4]int64{-1}}})
	}
	var lists []Op
	for i := range 1 << 10 {
		lists = append(lists,
			Op{Logged: Logged{Kind: ListPush, Key: []byte("list"), Args: list(fmt.Sprintf("%032d", i))}},
			Op{Logged: Logged{Kind: ListPop, Args: list("list"), Flags: ListLeft, N: [4]int64{1}}})
	}
	for _, bm := range []struct {
		name string
		ops  []Op
	}{
		{"hash", hashes(200)},
		{"hash-many-keys", hashes(100_000)},
		{"list", lists},
		{"set", sets},
		{"zset", sorted},
	} {
		b.Run(bm.name, func(b *testing.B) {
			m := New(1)
			for i := range 1000 {
				text := list(fmt.Sprint("member ", i))
				m.Apply(&Op{Logged: Logged{Kind: SAdd, Key: []byte("set"), Args: text}}, nil)
				m.Apply(&Op{
					Logged: Logged{
						Kind:   ZAdd,
						Key:    []byte("zset"),
						Args:   text,
						Scores: []float64{float64(i * 7919 % 1_000_003)},
					},
				}, nil)
			}
			var w resp.Writer
			var frame []byte
			b.ReportAllocs()
			for i, at := 0, 0; b.Loop(); i++ {
				op := &bm.ops[at]
				at++
				if at == len(bm.ops) {
					at = 0
				}
				w.Buf, frame = w.Buf[:0], frame[:0]
				op.AtMS = int64(i >> 10)
				switch {
				case !op.Kind.Writes():
					m.Query(op, &w, op.AtMS)
					continue
				case op.Kind == SPop:
					op.N[1] = m.Random()
				}
				if m.Apply(op, &w)&Changed != 0 {
					frame = AppendOp(frame, op)
				}
			}
		})
	}
}
