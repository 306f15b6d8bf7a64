package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/inprocess"
	"github.com/streamd/streamd/tests/suite"
)

const segment = "/data/00000000000000000001.log"

// payload is n XADDs with values of this many bytes.
func payload(n, size int) []byte {
	var b []byte
	for i := range n {
		b = machine.AppendOp(b, &machine.Op{Logged: machine.Logged{Kind: machine.XAdd, AtMS: 1, Flags: machine.AddAutoID, Key: []byte("s"),
			Args: [][]byte{[]byte("f"), bytes.Repeat([]byte{byte(i)}, size)}, IDs: []stream.ID{{}}}})
	}
	return b
}

// refused is an op that no machine without the key carries out.
func refused() []byte {
	return machine.AppendOp(nil, &machine.Op{Logged: machine.Logged{Kind: machine.XSetID, AtMS: 1, Key: []byte("none"), IDs: []stream.ID{{MS: 1}, {}}}})
}

// written returns a directory with these frames, and a file that a start removes.
func written(t *testing.T, frames [][]byte) *crashfs.FS {
	t.Helper()
	fs := crashfs.New()
	l, _, err := aof.Open(aof.Options{Dir: "/data", FS: fs, Policy: aof.No, Spawn: func(f func()) { f() }}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, frame := range frames {
		if _, err := l.Append(frame); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	fs = fs.Killed()
	fs.WriteFile("/data/spare-7.tmp", []byte("left"))
	return fs
}

// open starts a server on fs.
func open(t *testing.T, fs *crashfs.FS) (*server.Server, error) {
	t.Helper()
	s, err := inprocess.Open(t, server.Options{FS: fs})
	return s.Server, err
}

// inOrder is what a start without anything beside it says to the log.
func inOrder(fs *crashfs.FS) error {
	m := machine.New(16)
	_, _, err := aof.Open(aof.Options{Dir: "/data", FS: fs, Spawn: func(f func()) { f() }}, nil, func(payload []byte, index uint64) error {
		if err := m.Replay(payload); err != nil {
			return fmt.Errorf("frame %d: %w", index, err)
		}
		return nil
	})
	return err
}

// An op that cannot be decoded or carried out, wherever it stands, makes the start fail as if the log had been read and applied
// in one go, before anything is changed.
func TestABadOpStopsTheStart(t *testing.T) {
	const many = 4000 // several batches
	small, cut := payload(1, 100), payload(1, 100)[:20]
	for name, bad := range map[string]map[int][]byte{
		"malformed at the start":          {1: cut},
		"malformed half way":              {many / 2: append(payload(3, 100), cut...)},
		"malformed at the end":            {many: cut},
		"malformed behind what is larger": {many / 2: append(payload(3, 200_000), cut...)},
		"refused at the start":            {1: refused()},
		"refused half way":                {many / 2: append(payload(1000, 100), refused()...)},
		"refused at the end":              {many: refused()},
		"refused, then malformed":         {many - 2: refused(), many - 1: cut},
		"refused and malformed":           {many - 2: append(refused(), cut...)},
	} {
		t.Run(name, func(t *testing.T) {
			frames := make([][]byte, many)
			for i := range frames {
				if frames[i] = small; bad[i+1] != nil {
					frames[i] = bad[i+1]
				}
			}
			fs := written(t, frames)
			want := inOrder(fs)
			if want == nil || errors.As(want, new(*aof.DamageError)) {
				t.Fatalf("the log is to have a bad op: %v", want)
			}
			before := runtime.NumGoroutine()
			fs.SetHook(func(op crashfs.Op) error {
				if op.N > 0 && op.Kind != crashfs.Mkdir {
					t.Errorf("%v", op)
				}
				return nil
			})
			_, err := open(t, fs)
			if err == nil || err.Error() != want.Error() {
				t.Errorf("got %v, want %v", err, want)
			}
			for end := time.Now().Add(suite.Timeout); runtime.NumGoroutine() > before; runtime.Gosched() {
				if time.Now().After(end) {
					t.Fatalf("%d goroutines, %d before", runtime.NumGoroutine(), before)
				}
			}
		})
	}
}

// Damage of the file ends a start in the same way, unless an op before it was refused.
func TestDamageStopsTheStart(t *testing.T) {
	for _, refusedBefore := range []bool{false, true} {
		frames := make([][]byte, 2000)
		for i := range frames {
			frames[i] = payload(1, 100)
		}
		if refusedBefore {
			frames[1000] = refused()
		}
		fs := written(t, frames)
		file := bytes.Clone(fs.ReadFile(segment))
		file[250_000] ^= 1 // of a frame behind the one refused
		fs.WriteFile(segment, file)
		want := inOrder(fs)
		got, err := open(t, fs)
		if got != nil {
			_ = got.Close()
		}
		if err == nil || fmt.Sprint(err) != fmt.Sprint(want) || refusedBefore == errors.As(err, new(*aof.DamageError)) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
