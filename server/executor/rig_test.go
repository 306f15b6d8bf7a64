package executor_test

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/executortest"
)

// rig is a shard on files in memory, with a clock of its own and clients without sockets. It treats them as a loop does.
type rig struct {
	t       testing.TB
	ex      *executor.Executor
	node    *session.Node
	fs      *crashfs.FS
	log     *aof.Log
	journal journal.Journal
	toldOf  atomic.Pointer[executor.Executor] // syncs, by the journal's goroutine
	now     time.Time
	clock   func() time.Time // instead of now, when it is set
	exited  bool
	sooner  int
	memory  int64 // that the process may take
	logged  logged
	// background runs what writes snapshots.
	background func(func())
	clients    map[string]*fake
	order      []*fake
	freeBytes  int64 // see newReplicaOn
}

// fake is a client: what it sends goes through a parser to Execute, what it is sent is read from its writer.
type fake struct {
	r       *rig
	s       *session.Session
	parser  resp.Parser
	in      []byte
	out     []byte // taken from the writer
	runs    []session.ReplySpan
	parked  bool
	resumed bool
	closed  string
	ended   bool
	// executed, if set, is called after each Execute with what it answered.
	executed func(args [][]byte, out executor.Outcome, answer []byte)
}

func (f *fake) Flush()  {}
func (f *fake) Resume() { f.parked, f.resumed = false, true }
func (f *fake) Close(reason string, now bool) {
	f.closed, f.parked, f.s.CloseAfter = reason, true, true
	f.ended = f.ended || now
}
func (f *fake) RemoteAddr() string { return "127.0.0.1:5000" }
func (f *fake) LocalAddr() string  { return "127.0.0.1:6379" }
func (f *fake) FD() int            { return 9 }
func (f *fake) Buffers() session.Buffers {
	return session.Buffers{Query: len(f.in), Output: len(f.out)}
}
func (f *fake) Room() []byte { return nil }

func newRig(t testing.TB, pairs ...string) *rig {
	t.Helper()
	st := executortest.Settings(t, append([]string{"enable-debug-command", "yes", "cluster-hold-timeout", "0"}, pairs...)...)
	r := &rig{t: t, fs: crashfs.New(), now: time.UnixMilli(1_700_000_000_000), clients: map[string]*fake{}}
	r.background = func(f func()) { go f() }
	// The segment after the first is made at once, so that nothing goes on behind the test's back.
	fsync, _ := st.Get("appendfsync")
	policy, _ := aof.ParsePolicy(fsync)
	r.log = executortest.OpenLog(t, aof.Options{FS: r.fs, Policy: policy, InlineSyncLimit: time.Hour, Spawn: func(f func()) { f() }})
	if st.AppendOnly() {
		r.journal = aof.NewLocal(r.log, func(uint64) {
			if ex := r.toldOf.Load(); ex != nil {
				ex.MoreSettled()
			}
		}, nil)
	}
	r.node = executortest.Node(st)
	r.ex = executortest.New(executor.Options{
		Node: r.node, Log: r.log, Journal: r.journal, Logger: slog.New(slog.NewTextHandler(&r.logged, nil)),
		Clock: r.time, Exit: func() { r.exited = true }, Sooner: func() { r.sooner++ },
		Background:  func(f func()) { r.background(f) },
		MemoryLimit: func() int64 { return r.memory },
	})
	r.toldOf.Store(r.ex)
	t.Cleanup(r.close)
	return r
}

func (r *rig) time() time.Time {
	if r.clock != nil {
		return r.clock()
	}
	return r.now
}

func (r *rig) close() {
	r.ex.Close()
	if r.journal != nil {
		_ = r.journal.Close()
	} else {
		_ = r.log.Close()
	}
}

// client returns the client of this name, which connects when it is first asked for.
func (r *rig) client(name string) *fake {
	if f := r.clients[name]; f != nil {
		return f
	}
	f := &fake{r: r}
	f.s = &session.Session{Conn: f, Local: true}
	r.clients[name] = f
	r.order = append(r.order, f)
	r.locked(func() { r.node.Join(f.s) })
	return f
}

func (r *rig) locked(do func()) {
	r.ex.Lock()
	defer r.ex.Unlock()
	r.ex.BeginBatch()
	do()
	r.ex.EndBatch()
}

// untilExit waits until the executor has the process exit.
func (r *rig) untilExit() {
	r.t.Helper()
	exited := false
	for deadline := time.Now().Add(time.Minute); !exited; <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatal("it goes on, and nobody knows that it was to stop")
		}
		r.locked(func() { exited = r.exited })
	}
}

// send gives a client bytes and lets all go on as far as they can.
func (f *fake) send(data []byte) {
	f.in = append(f.in, data...)
	f.r.locked(func() {
		f.execute()
		f.r.settle()
	})
}

// settle carries out what clients sent behind a command that is over, and drops the dead. Under the lock.
func (r *rig) settle() {
	for again := true; again; {
		again = false
		for _, f := range r.order {
			if f.ended && !f.s.Closed {
				r.ex.Drop(f.s)
			}
			if f.resumed {
				f.resumed, again = false, true
				f.execute()
			}
		}
	}
}

func (f *fake) execute() {
	for !f.parked && !f.s.CloseAfter && !f.s.Closed {
		args, n, err := f.parser.Parse(f.in, f.r.node.Settings.Limits(f.s.Authenticated))
		if err != nil {
			f.Close(err.Error(), false)
			return
		}
		if n == 0 {
			return
		}
		before := len(f.s.W.Buf)
		if len(args) > 0 {
			out := f.r.ex.Execute(f.s, args)
			if f.executed != nil {
				f.executed(args, out, f.s.W.Buf[before:])
			}
			if out == executor.Again {
				f.parked = true
				return
			}
			f.parked = f.parked || out == executor.Parked
		}
		f.in = f.in[n:]
	}
}

// say sends one command, written as an inline one.
func (r *rig) say(name, text string) { r.client(name).send([]byte(text + "\r\n")) }

// heard returns what a client was sent since it was last asked, in the notation of transcripts.
func (f *fake) heard() string {
	f.out = append(f.out, f.s.W.Buf...)
	f.s.W.Buf, f.s.Answers = nil, 0
	f.runs, f.s.ReplySpans = f.s.ReplySpans, nil
	var values []string
	for in := resp.NewReader(bytes.NewReader(f.out)); ; {
		v, err := in.Read()
		if err == io.EOF {
			break
		}
		if err != nil {
			f.r.t.Fatalf("%q: %v", f.out, err)
		}
		values = append(values, v.String())
	}
	f.out = nil
	return strings.Join(values, " ")
}

// talk plays lines "client: COMMAND", "client< reply" (all it heard since; empty for nothing) and "tick ms".
func (r *rig) talk(script string) {
	r.t.Helper()
	for i, line := range strings.Split(strings.TrimSpace(script), "\n") {
		line = strings.TrimSpace(line)
		var ms int64
		if _, err := fmt.Sscanf(line, "tick %d", &ms); err == nil {
			r.tick(ms)
			continue
		}
		at := strings.IndexAny(line, ":<")
		if at < 0 {
			continue
		}
		name, text := line[:at], strings.TrimSpace(line[at+1:])
		if line[at] == ':' {
			r.say(name, text)
			continue
		}
		if got := r.client(name).heard(); got != text {
			r.t.Errorf("line %d: %s heard\n     %s\nwant %s", i+1, name, got, text)
		}
	}
}

// tick lets time pass.
func (r *rig) tick(ms int64) {
	r.ex.Lock() // a snapshot under way asks for the time
	r.now = r.now.Add(time.Duration(ms) * time.Millisecond)
	r.ex.Unlock()
	r.locked(func() {
		r.ex.Tick()
		r.settle()
	})
}

// sleep lets pass what the shard says that a loop may sleep.
func (r *rig) sleep() (wait time.Duration) {
	r.locked(func() { _, wait = r.ex.NextTick() })
	r.tick(wait.Milliseconds())
	return wait
}

// rest lets time pass until ticks are rare.
func (r *rig) rest() {
	r.t.Helper()
	for range 40 {
		if r.sleep() == time.Second {
			return
		}
	}
	r.t.Fatal("ticks are as frequent as ever")
}

// endRound writes the open frame, as a loop that saw no failure yet.
func (r *rig) endRound() (index uint64, doubt bool) {
	seen := 0
	r.locked(func() { index, doubt = r.ex.EndRound(&seen) })
	return index, doubt
}

// checkReplay compares the live machine with one made from the log.
func (r *rig) checkReplay() {
	r.t.Helper()
	if _, doubt := r.endRound(); doubt {
		r.t.Fatal("the log failed")
	}
	m := machine.New(r.node.Machine.Databases())
	var op machine.Op
	err := r.log.Replay(func(in io.Reader, _ uint64) error { return m.Restore(in) }, func(payload []byte, index uint64) error {
		for len(payload) > 0 {
			rest, err := machine.DecodeOp(payload, &op)
			if err != nil {
				return err
			}
			if m.Apply(&op, nil)&machine.Changed == 0 {
				return fmt.Errorf("frame %d: op of kind %d changed nothing", index, op.Kind)
			}
			payload = rest
		}
		return nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	if m.Digest() != r.node.Machine.Digest() {
		r.t.Fatal("the log gives another state than the live one")
	}
}

// nextTick is the executor's.
func (r *rig) nextTick() (now time.Time, wait time.Duration) {
	r.locked(func() { now, wait = r.ex.NextTick() })
	return now, wait
}

// passAtEachReading makes the clock go on by step whenever it is read.
func (r *rig) passAtEachReading(step time.Duration) {
	var passed time.Duration
	r.clock = func() time.Time {
		passed += step
		return r.now.Add(passed)
	}
}
