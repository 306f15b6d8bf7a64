package strings_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	_ "github.com/streamd/streamd/server/machine/types"
	"github.com/streamd/streamd/stream"
)

// world applies ops to a machine and hears what an observer hears.
type world struct {
	t     testing.TB
	m     *machine.Machine
	w     resp.Writer
	nowMS int64
	heard []string
}

func newWorld(t testing.TB) *world {
	x := &world{t: t, m: machine.New(4), nowMS: 1_000_000}
	x.m.Observer = x
	return x
}

func (x *world) Changed(db int, key []byte, c machine.Change) {
	text := "changed"
	for i, name := range []string{" dirty", " ready", " gone"} {
		if c&(1<<i) != 0 {
			text += name
		}
	}
	x.heard = append(x.heard, fmt.Sprintf("%d:%s %s", db, key, text))
}

func (x *world) Event(db int, class byte, name string, key []byte, _ [][]byte) {
	x.heard = append(x.heard, fmt.Sprintf("%d:%s %c %s", db, key, class, name))
}

func (x *world) Flushed(int) {}

func (x *world) Trouble([]byte, string) {}

func (x *world) HearsFields() bool { return false }

// do carries out op and returns the reply, with blanks for the ends of lines.
func (x *world) do(op machine.Op) string {
	x.t.Helper()
	x.w.Buf, x.heard = x.w.Buf[:0], nil
	var res machine.Result
	if op.Kind.Writes() {
		if op.AtMS == 0 {
			op.AtMS = x.nowMS
		}
		before := x.m.Ops()
		res = x.m.Apply(&op, &x.w)
		if (res&machine.Changed != 0) != (x.m.Ops() > before) {
			x.t.Fatalf("%+v: result %d, but %d ops", op, res, x.m.Ops()-before)
		}
	} else {
		res = x.m.Query(&op, &x.w, x.nowMS)
	}
	if refused := len(x.w.Buf) > 0 && x.w.Buf[0] == '-'; refused != (res&machine.Refused != 0) || refused && res != machine.Refused {
		x.t.Fatalf("%+v: result %d beside %q", op, res, x.w.Buf)
	}
	return strings.TrimSuffix(strings.ReplaceAll(string(x.w.Buf), "\r\n", " "), " ")
}

// want checks the reply to op.
func (x *world) want(op machine.Op, want string) {
	x.t.Helper()
	if got := x.do(op); got != want {
		x.t.Errorf("%+v: got %q, want %q", op, got, want)
	}
}

// wantHeard checks what the last op told the observer.
func (x *world) wantHeard(want ...string) {
	x.t.Helper()
	if !slices.Equal(x.heard, want) {
		x.t.Errorf("heard %q, want %q", x.heard, want)
	}
}

// fill sets keys to strings: key, value, …
func (x *world) fill(pairs ...string) {
	x.t.Helper()
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.MSet, Args: list(pairs...)}}, "+OK")
}

// addEntry appends an entry to a stream, a key of another type.
func (x *world) addEntry(key string, ms uint64) {
	x.t.Helper()
	got := x.do(machine.Op{
		Logged: machine.Logged{
			Kind: machine.XAdd,
			Key:  []byte(key),
			IDs:  []stream.ID{{MS: ms, Seq: 1}},
			Args: list("f", "v"),
		},
	})
	if got[0] != '$' {
		x.t.Fatalf("XADD: %s", got)
	}
}

func list(items ...string) [][]byte {
	var out [][]byte
	for _, s := range items {
		out = append(out, []byte(s))
	}
	return out
}

// on returns an op on one key with arguments.
func on(k machine.Kind, key string, args ...string) machine.Op {
	return machine.Op{Logged: machine.Logged{Kind: k, Key: []byte(key), Args: list(args...)}}
}

// with returns op with more flags, and numbers instead of its own.
func with(op machine.Op, f machine.Flags, n ...int64) machine.Op {
	op.Flags |= f
	copy(op.N[:], n)
	return op
}
