package streams

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// world applies ops to a machine. The tests in package machine cover what clients see; those here
// are about functions of this package.
type world struct {
	t     *testing.T
	m     *machine.Machine
	w     resp.Writer
	nowMS int64
}

func newWorld(t *testing.T) *world { return &world{t: t, m: machine.New(1), nowMS: 1_000_000} }

// do carries out op and returns the reply, its line ends as blanks.
func (x *world) do(op machine.Op) string {
	x.w.Buf, op.AtMS = x.w.Buf[:0], x.nowMS
	x.m.Apply(&op, &x.w)
	return strings.TrimSuffix(strings.ReplaceAll(string(x.w.Buf), "\r\n", " "), " ")
}

// want checks the reply to op.
func (x *world) want(op machine.Op, want string) {
	x.t.Helper()
	if got := x.do(op); got != want {
		x.t.Errorf("%+v: got %q, want %q", op, got, want)
	}
}

// add appends an entry with the id ms-0 to a stream.
func (x *world) add(key string, ms uint64) {
	x.t.Helper()
	got := x.do(machine.Op{Logged: machine.Logged{Kind: machine.XAdd, Key: []byte(key), IDs: id(ms), Args: list("f", "v")}})
	if got[0] != '$' {
		x.t.Fatalf("XADD: %s", got)
	}
}

// read is XREADGROUP with `>` for each key.
func read(group, consumer string, claimMS int64, keys ...string) machine.Op {
	op := machine.Op{
		Logged: machine.Logged{
			Kind:     machine.XReadGroup,
			Group:    []byte(group),
			Consumer: []byte(consumer),
			Args:     list(keys...),
			N:        [4]int64{0, 0, 0, claimMS},
		},
	}
	for range keys {
		op.IDs = append(op.IDs, stream.MaxID)
	}
	return op
}

func id(ms uint64) []stream.ID { return []stream.ID{{MS: ms}} }

func list(items ...string) (out [][]byte) {
	for _, s := range items {
		out = append(out, []byte(s))
	}
	return out
}
