package executor_test

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/holdfile"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/executortest"
)

// buggy is a rig that can be restarted, with a bug in the middle of all changes of one key.
type buggy struct {
	*rig
	bad     string // the key of the bug, "" none
	aborted bool
}

// bug is the observer that panics for a buggy.
type bug struct {
	machine.Observer
	b *buggy
}

func (o bug) Changed(db int, key []byte, c machine.Change) {
	if string(key) == o.b.bad {
		panic("a bug")
	}
	o.Observer.Changed(db, key, c)
}

func newBuggy(t *testing.T) *buggy {
	b := &buggy{rig: newRig(t)}
	b.start()
	return b
}

// start drops the executor as a kill would, and starts another one on the files. A replica starts
// empty.
func (b *buggy) start() {
	b.t.Helper()
	holds, err := holdfile.Open(b.fs, "/data")
	if err != nil {
		b.t.Fatal(err)
	}
	m := machine.New(16)
	b.node, b.clients, b.order = session.NewNode(m, b.node.Settings), map[string]*fake{}, nil
	o := executor.Options{
		Node: b.node, Logger: slog.New(slog.DiscardHandler), Clock: b.time,
		Replicated: b.log == nil, Holds: holds, Abort: func(any, []byte) { b.aborted = true },
	}
	o.Guard(0, m)
	if !o.Replicated {
		o.Log, o.Journal = b.log, b.journal
		err := b.log.Replay(func(in io.Reader, _ uint64) error { return m.Restore(in) },
			func(ops []byte, _ uint64) error { return m.Replay(ops) })
		if err != nil {
			b.t.Fatal(err)
		}
	}
	b.ex = executortest.New(o)
	m.Observer = bug{m.Observer, b}
}

// do sends commands, which must not fail, and logs their changes.
func (b *buggy) do(commands string) {
	b.t.Helper()
	for command := range strings.SplitSeq(commands, "; ") {
		b.say("a", command)
		if got := b.client("a").heard(); got == "" || got[0] == '-' {
			b.t.Fatalf("%s: %q", command, got)
		}
	}
	b.round()
}

func (b *buggy) wants(command, part string) {
	b.t.Helper()
	b.say("a", command)
	if got := b.client("a").heard(); !strings.Contains(got, part) {
		b.t.Errorf("%s: %s, want %s in it", command, got, part)
	}
}

// crash lets a second pass, plays a dialogue that meets the bug in k, and starts again.
func (b *buggy) crash(dialogue string) {
	b.t.Helper()
	b.bad, b.aborted, b.now = "k", false, b.now.Add(time.Second)
	func() {
		defer func() { _ = recover() }()
		b.talk(dialogue)
	}()
	if !b.aborted {
		b.t.Fatal("the process did not end")
	}
	b.start()
}

const (
	delayedEntry = "XADD k DELAY 100ms * f v"
	newPolicy    = "XADD k 1-1 f v; XGROUP CREATE k g 0; XREADGROUP GROUP g c STREAMS k >; " +
		"XNACK k g FAIL IDS 1 1-1; XPOLICY SET p MATCH * VISIBILITY 1h"
)

func TestPanicInTimedWorkHoldsTheKey(t *testing.T) {
	for _, tt := range []struct{ work, setup, read, held, lifted string }{
		{"stream", delayedEntry, "XLEN k", ":0", ":1"},
		{"expiry", "SET k v PX 100", "GET k", `"v"`, "-1"},
		{"expiry", "XADD k 1-1 f v; PEXPIRE k 100", "XLEN k", ":1", ":0"},
		{"field-expiry", "HSET k f v; HPEXPIRE k 100 FIELDS 1 f", "HGET k f", `"v"`, "-1"},
		{"field-expiry", "SADD k m; SPEXPIRE k 100 MEMBERS 1 m", "SISMEMBER k m", ":1", ":0"},
		{"rollout", newPolicy, "XLEN k", ":1", ":1"},
	} {
		for _, trigger := range []string{"tick 0", "a: " + tt.read, `a: EVAL "return redis.pcall('TYPE', KEYS[1])" 1 k`} {
			t.Run(tt.work+"/"+trigger, func(t *testing.T) {
				b := newBuggy(t)
				b.do(tt.setup)
				b.crash(trigger)
				for range 2 {
					b.do("DEL other; XADD other DELAY 10ms * f v; SET brief v PX 10")
					b.rest() // no busy loop
					b.wants("XLEN other", ":1")
					b.wants("DBSIZE", ":2")
					b.wants("KEYS k", `"k"`)
					b.wants("DUMP k", `\x`)
					b.wants(tt.read, tt.held)
					b.wants("XHOLD LIST", `"db", :0, "key", "k", "work", "`+tt.work+`", "cause", "a bug"`)
					b.wants("INFO queues", "keys_on_hold:1")
					b.round()
					b.start()
				}
				b.wants("XHOLD LIFT k", ":1")
				b.crash("tick 0") // the bug is still there
				b.rest()
				b.bad = ""
				b.wants("XHOLD LIFT k", ":1")
				b.rest()
				if _, due := b.node.Machine.Deadline(0, []byte("k")); due {
					t.Error("no tick has removed the key")
				}
				b.wants(tt.read, tt.lifted)
				b.checkReplay()
				b.start()
				b.wants("XHOLD LIST", "*0")
			})
		}
	}
}

func TestHoldFollowsItsKey(t *testing.T) {
	const stays, ends = `*1[*10["db", :0, "key", "k"`, "*0"
	for commands, want := range map[string]string{
		"RENAME k n; SET k v":        `*1[*10["db", :0, "key", "n"`,
		"MOVE k 3":                   `*1[*10["db", :3, "key", "k"`,
		"SWAPDB 2 0":                 `*1[*10["db", :2, "key", "k"`,
		"COPY k n":                   stays,
		"SELECT 1; SET k v; FLUSHDB": stays,
		"SAVE; DEBUG RELOAD":         stays,
		"DEL k; XADD k * f v":        ends,
		"SET n v; RENAME n k":        ends,
		"FLUSHALL; SET k v":          ends,
	} {
		for _, stored := range []bool{false, true} {
			t.Run(commands, func(t *testing.T) {
				b := newBuggy(t)
				b.do("SET k v; RENAME k old; SWAPDB 0 1; FLUSHALL; " + delayedEntry) // each start replays these
				b.crash("tick 0")
				b.wants("XQUEUES", `"trouble", "on-hold"`)
				b.bad = ""
				b.do(commands)
				b.wants("XHOLD LIST", want)
				if stored {
					b.tick(100)
				}
				b.start()
				b.wants("XHOLD LIST", want)
			})
		}
	}
}

func TestRollbackKeepsHold(t *testing.T) {
	b := newBuggy(t)
	b.do(delayedEntry)
	b.crash("tick 0")
	b.bad = ""
	m := b.node.Machine
	m.Savepoint()
	m.Apply(&machine.Op{Logged: machine.Logged{Kind: machine.Del, Args: [][]byte{[]byte("k")}}}, nil)
	m.Rollback()
	b.bad = "k"
	b.rest()
	b.wants("XLEN k", ":0")
}

// TestHeldRollout: the stream cannot change, and no snapshot loses what it lacks.
func TestHeldRollout(t *testing.T) {
	b := newBuggy(t)
	b.do(newPolicy)
	b.crash("tick 0")
	b.wants("SAVE", "on hold")
	b.wants("XADD k * f v", "on hold")
	b.wants(`EVAL "return redis.call('RENAME', 'k', 'n')" 0`, "on hold")
	b.bad = ""
	b.do("DEL k; XADD k * f v")
	b.rest()
	b.start()
	b.wants("XHOLD LIST", "*0")
	if len(b.node.Machine.Holds()) != 1 {
		t.Error("the hold is forgotten, but the log still has the stream")
	}
	b.do("SAVE")
	b.start()
	b.tick(100)
	if _, err := b.fs.Open("/data/holds", false); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file of holds: %v", err)
	}
}

func TestLiftedRolloutCatchesUp(t *testing.T) {
	b := newBuggy(t)
	b.do(newPolicy)
	b.crash("tick 0")
	b.rest()
	b.bad = ""
	b.do("XHOLD LIFT k; SAVE")
	b.wants("XREADGROUP GROUP g c STREAMS k >", "1-1") // only with the policy's VISIBILITY
	b.checkReplay()
}

// TestHoldOnReplica: a node keeps its hold while it rebuilds its state and when it leads again. As
// a follower it applies all that a leader without the hold logs.
func TestHoldOnReplica(t *testing.T) {
	for _, setup := range []string{delayedEntry, newPolicy} {
		leader, log := newReplica(t)
		leader.ex.Replica(0).Lead(true)
		leader.leader(0)
		(&buggy{rig: leader}).do("SET k v; DEL k; " + setup)

		r, _ := newReplica(t)
		b := &buggy{rig: r}
		b.fs = crashfs.New()
		if b.fs.MkdirAll("/data") != nil {
			t.Fatal("no directory")
		}
		follow := func(leads bool) {
			b.bad = ""
			b.ex.Join(&group{})
			b.tick(0) // with an empty state
			for _, frame := range log.frames {
				if err := b.ex.Replica(0).Commit(frame); err != nil {
					t.Fatal(err)
				}
			}
			b.ex.Replica(0).Lead(leads)
			b.leader(0)
		}
		b.start()
		follow(true)
		b.crash("tick 0")
		follow(true)
		b.bad = "k"
		b.rest()
		b.wants("XQUEUES", "on-hold")

		leader.tick(2000)
		(&buggy{rig: leader}).do("XADD k * f v")
		b.start()
		follow(false)
		if b.node.Machine.Digest() != leader.node.Machine.Digest() {
			t.Errorf("%s: the replicas differ", setup)
		}
	}
}

func TestDumpOnHoldHasDelayedEntries(t *testing.T) {
	b := newBuggy(t)
	b.do("XADD k * f first; XSCHEDULE SET k tick EVERY 1h * f run; XADD k DELAY 1h * f late; " + delayedEntry)
	b.crash("tick 0")
	b.do(`EVAL "return redis.call('RESTORE', 'n', 0, redis.call('DUMP', 'k'))" 0`)
	b.wants("XLEN n", ":3")
	b.wants("XREVRANGE n + - COUNT 1", `"1700000001000-0", *2["f", "late"]`)
	b.wants("XLEN k", ":1")
	b.checkReplay()
}
