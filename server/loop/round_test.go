package loop_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/loop"
	"github.com/streamd/streamd/tests/suite"
)

// group is an journal.Group in which everything is settled at once.
type group struct {
	journal.Group
	written  atomic.Uint64
	frames   atomic.Int64
	largest  atomic.Int64
	confirms atomic.Int64
	keys     int64 // named key:… in the frames; guarded by the executor's lock
}

func (g *group) Append(frame []byte) (uint64, error) {
	g.frames.Add(1)
	g.keys += int64(bytes.Count(frame, []byte("key:")))
	g.largest.Store(max(g.largest.Load(), int64(len(frame))))
	return g.written.Add(1), nil
}

func (g *group) Confirm() uint64 {
	g.confirms.Add(1)
	return g.written.Add(1)
}

func (g *group) Written() uint64              { return g.written.Load() }
func (g *group) Settled(uint64) (bool, error) { return true, nil }
func (g *group) Ready() error                 { return nil }
func (g *group) Err() error                   { return nil }
func (g *group) Clean() bool                  { return true }
func (g *group) LogBytes() int64              { return 0 }
func (g *group) SnapshotBytes() int64         { return 0 }
func (g *group) Synced() uint64               { return g.written.Load() }
func (g *group) Request()                     {}
func (g *group) DelayedFsyncs() int64         { return 0 }

// TestRoundIsOneFrame has many clients ask while the shard is held, so that the loop finds all of them in one round, or two when it was on its
// way already. In a cluster each round is one frame, and what only reads one confirmation.
func TestRoundIsOneFrame(t *testing.T) {
	r := newRigOf(t, rigOptions{loops: 1, replicated: true})
	g := &group{}
	r.ex.Join(g)
	r.ex.Replica(0).Lead(true)
	all := make([]*client, 60)
	for i := range all {
		all[i] = r.client()
		all[i].want("+PONG", "PING")
	}
	// together sends one command on each connection and returns how many frames and confirmations that took.
	together := func(reply string, words ...string) (frames, confirms int64) {
		frames, confirms = g.frames.Load(), g.confirms.Load()
		r.ex.Lock()
		for _, c := range all {
			c.send(words...)
		}
		r.ex.Unlock()
		for _, c := range all {
			c.want(reply)
		}
		return g.frames.Load() - frames, g.confirms.Load() - confirms
	}
	for _, tt := range []struct {
		words            []string
		frames, confirms int64 // at most
	}{
		{[]string{"SET", "k", "v"}, 2, 0}, {[]string{"STRLEN", "k"}, 0, 2},
	} {
		reply := map[string]string{"SET": "+OK", "STRLEN": ":1"}[tt.words[0]]
		frames, confirms := together(reply, tt.words...)
		if frames > tt.frames || confirms > tt.confirms || frames+confirms == 0 {
			t.Errorf("%v: %d frames, %d confirmations", tt.words, frames, confirms)
		}
	}
	// What is large does not wait for the rest of the round.
	large := strings.Repeat("x", 20<<10)
	if frames, _ := together("+OK", "SET", "k", large); frames < 4 || g.largest.Load() > 16*21<<10 {
		t.Errorf("%d frames of at most %d bytes for %d values of %d", frames, g.largest.Load(), len(all), len(large))
	}
}

// stallRound calls meanwhile while the only loop has read a command of c, and waits for the lock.
// The loop is paused first, or a tick could make it wait for the lock before it has read anything.
func (r *rig) stallRound(c *client, command string, meanwhile func()) {
	r.t.Helper()
	r.all[0].Pause()
	c.raw(requests(command))
	r.ex.Lock()
	defer r.ex.Unlock()
	r.all[0].Start()
	c.taken()
	meanwhile()
}

// TestSyncIsShared: who comes while a round is carried out that ends with a sync is a part of it.
func TestSyncIsShared(t *testing.T) {
	suite.NeedLinux(t, "it asks the kernel whether the loop has read a socket")
	r := newRig(t, 1, "appendfsync", "always")
	a, b := r.client(), r.client()
	a.want("+PONG", "PING")
	b.want("+PONG", "PING")
	before := r.log.Written()
	r.stallRound(a, "SET a 1", func() { b.send("SET", "b", "1") })
	a.want("+OK")
	b.want("+OK")
	if n := r.log.Written() - before; n != 1 {
		t.Errorf("%d frames, want one", n)
	}
}

// TestCrowdIsAnsweredInParts has 200 clients wait for one round, which only a sync keeps whole.
func TestCrowdIsAnsweredInParts(t *testing.T) {
	for fsync, inParts := range map[string]bool{"everysec": true, "always": false} {
		r := newRig(t, 1, "appendfsync", fsync)
		all := make([]*client, 200)
		for i := range all {
			all[i] = r.client()
			all[i].want("+PONG", "PING")
		}
		before := r.log.Written()
		r.ex.Lock()
		for _, c := range all {
			c.send("SET", "k", "v")
		}
		r.all[0].AwaitReports(len(all) - 1) // the first one has woken the loop
		r.ex.Unlock()
		for _, c := range all {
			c.want("+OK")
		}
		if n := r.log.Written() - before; (n >= 4) != inParts {
			t.Errorf("appendfsync %s: %d frames", fsync, n)
		}
	}
}

// TestNothingIsAheadOfTheGroup takes the lock again and again while clients make keys: those that are there were appended.
func TestNothingIsAheadOfTheGroup(t *testing.T) {
	r := newRigOf(t, rigOptions{loops: 2, replicated: true})
	g := &group{}
	r.ex.Join(g)
	r.ex.Replica(0).Lead(true)
	all := make([]*client, 60)
	for i := range all {
		all[i] = r.client()
	}
	for n := range 30 {
		r.ex.Lock()
		for i, c := range all {
			c.send("SET", fmt.Sprintf("key:%d:%d", i, n), "v")
		}
		made, appended := int64(0), int64(0)
		for made == appended && made < int64((n+1)*len(all)) {
			r.ex.Unlock()
			r.ex.Lock()
			made, appended = r.node.Machine.Len(0), g.keys
		}
		r.ex.Unlock()
		if made != appended {
			t.Fatalf("%d keys are there, and %d were appended, while no loop has the lock", made, appended)
		}
		for _, c := range all {
			c.want("+OK")
		}
	}
}

// TestServedClientTakesNoRound: serving a blocked client is part of the round of the command that
// brought the data. If that client has sent more, it needs the next round.
func TestServedClientTakesNoRound(t *testing.T) {
	suite.NeedLinux(t, "it asks the kernel whether the loop has read a socket")
	noAlarms := func(l *loop.Loop) { l.DivertAlarms(func(time.Time) {}) } // each would take a round
	r := newRigOf(t, rigOptions{loops: 1, prepare: noAlarms}, "appendonly", "no")
	waiter, pusher := r.client(), r.client()
	rounds := func() int64 {
		r.ex.Lock()
		defer r.ex.Unlock()
		return r.node.Stats.LoopCycles
	}
	const jobs = 200
	before := rounds()
	for range jobs {
		waiter.send("BLPOP", "q", "0")
		waiter.taken()
		pusher.want(":1", "RPUSH", "q", "job")
		waiter.want(`*2["q", "job"]`)
	}
	if n := rounds() - before; n >= 3*jobs {
		t.Errorf("%d rounds for %d requests", n, 2*jobs)
	}
	waiter.send("BLPOP", "q", "0")
	waiter.send("PING")
	waiter.taken()
	pusher.want(":1", "RPUSH", "q", "job")
	waiter.want(`*2["q", "job"]`)
	waiter.want("+PONG")
}

// TestWorkEndsATurn: a short pipeline with much work in it takes several rounds.
func TestWorkEndsATurn(t *testing.T) {
	r := newRigOf(t, rigOptions{loops: 1, replicated: true})
	g := &group{}
	r.ex.Join(g)
	r.ex.Replica(0).Lead(true)
	c := r.client()
	c.want("+OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM", "FILTER", strings.Repeat(".a/9**600>1 or ", 200)+".z")
	const adds = 20
	before := g.frames.Load()
	r.ex.Lock()
	for range adds {
		c.send("XADD", "s", "*", "a", "1")
	}
	r.ex.Unlock()
	for range adds {
		c.read()
	}
	if rounds := g.frames.Load() - before; rounds < adds {
		t.Errorf("%d rounds for %d commands that each take a turn", rounds, adds)
	}
}
