package executor_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// inside is a Client for tests.
type inside struct {
	t *testing.T
	*executor.Client
}

func (r *rig) inside(t *testing.T, o executor.ClientOptions) inside {
	c := inside{t, r.ex.NewClient(o)}
	t.Cleanup(c.Close)
	return c
}

// want runs a command, written as an inline one, and compares its reply.
func (c inside) want(reply, command string) {
	c.t.Helper()
	v, err := c.Do(context.Background(), strings.Fields(command)...)
	if got := v.String(); err != nil || got != reply {
		c.t.Errorf("%s: %s, %v; want %s", command, got, err, reply)
	}
}

// under is a command that is under way.
type under struct {
	reply resp.Value
	err   error
	done  chan struct{}
}

// start begins a command. It returns when the command waits or is done.
func (c inside) start(ctx context.Context, command string) *under {
	u := &under{done: make(chan struct{})}
	go func() {
		defer close(u.done)
		u.reply, u.err = c.Do(ctx, strings.Fields(command)...)
	}()
	synctest.Wait()
	return u
}

// waits reports whether the command is still under way.
func (u *under) waits() bool {
	synctest.Wait()
	select {
	case <-u.done:
		return false
	default:
		return true
	}
}

func TestClientDo(t *testing.T) {
	r := newRig(t)
	a, b := r.inside(t, executor.ClientOptions{}), r.inside(t, executor.ClientOptions{DB: 3, RESP3: true})
	a.want("+OK", "SET k 1")
	a.want(":2", "INCR k")
	a.want(`"2"`, "GET k")
	b.want("_", "GET k")
	b.want("+OK", "SELECT 0")
	b.want(`"2"`, "GET k")
	a.want("-ERR unknown command 'NONSENSE'", "NONSENSE")
	a.want("+OK", "WATCH k")
	a.want("+OK", "MULTI")
	a.want("+QUEUED", "GET k")
	b.want("+OK", "SET k 3")
	a.want("*-1", "EXEC")
	a.want("-ERR this command needs a connection on which more than one reply can be sent", "SUBSCRIBE x")
	a.want(":0", "PUBLISH x y")
	r.talk("s: SUBSCRIBE x")
	r.client("s").heard()
	a.want(":1", "PUBLISH x y")
	r.talk(`s< *3["message", "x", "y"]`)
	a.want("+OK", "CLIENT SETNAME inside")
	r.say("s2", "CLIENT LIST")
	if got := r.client("s2").heard(); !strings.Contains(got, " addr=in-process:0 ") || !strings.Contains(got, "name=inside") {
		t.Errorf("CLIENT LIST: %s", got)
	}
	r.checkReplay()
}

// TestClientIsNobodyByItself: a Client has the rights of the user that its options name. Without
// one it has to log in.
func TestClientIsNobodyByItself(t *testing.T) {
	r := newRig(t, "requirepass", "secret", "enable-debug-command", "local")
	stranger := r.inside(t, executor.ClientOptions{})
	stranger.want("-NOAUTH Authentication required.", "GET k")
	stranger.want("+OK", "AUTH secret")
	stranger.want("$-1", "GET k")
	if v, err := stranger.Do(t.Context(), "DEBUG", "JMAP"); err != nil || !strings.HasPrefix(v.String(), "-ERR DEBUG command not allowed") {
		t.Errorf("DEBUG from elsewhere: %s, %v", v, err)
	}
	r.inside(t, executor.ClientOptions{User: "default"}).want("$-1", "GET k")
}

func TestClientBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a, b := r.inside(t, executor.ClientOptions{}), r.inside(t, executor.ClientOptions{})
		b.want("+OK", "XGROUP CREATE s g $ MKSTREAM")
		read := a.start(t.Context(), "XREADGROUP GROUP g me BLOCK 0 STREAMS s >")
		if !read.waits() {
			t.Fatalf("%s, %v though there is nothing", read.reply, read.err)
		}
		b.want(`"1-0"`, "XADD s 1-0 f v")
		if want := `*1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]`; read.waits() || read.reply.String() != want {
			t.Errorf("%s, %v", read.reply, read.err)
		}

		// A blocked read that is cancelled gets no entries, and its Client can go on.
		ctx, cancel := context.WithCancel(t.Context())
		read = a.start(ctx, "XREADGROUP GROUP g me BLOCK 0 STREAMS s >")
		cancel()
		if read.waits() || !errors.Is(read.err, executor.ErrNotDone) || !errors.Is(read.err, context.Canceled) {
			t.Errorf("%s, %v after its context ended", read.reply, read.err)
		}
		b.want(`"2-0"`, "XADD s 2-0 f v")
		a.want(`*4[:1, "1-0", "1-0", *1[*2["me", "1"]]]`, "XPENDING s g")
		if _, err := a.Do(ctx, "GET", "k"); !errors.Is(err, executor.ErrNotDone) {
			t.Errorf("%v with a context that had ended", err)
		}

		// CLIENT PAUSE holds the commands of a Client as it holds all others.
		b.want("+OK", "CLIENT PAUSE 1000 WRITE")
		set := a.start(t.Context(), "SET k v")
		if !set.waits() {
			t.Errorf("%s, %v during CLIENT PAUSE", set.reply, set.err)
		}
		r.tick(1001)
		if set.waits() || set.reply.String() != "+OK" {
			t.Errorf("%s, %v after CLIENT PAUSE", set.reply, set.err)
		}

		// Closing a Client ends its command, whether its owner or another client closes it.
		read = a.start(t.Context(), "XREAD BLOCK 0 STREAMS s $")
		a.Close()
		if read.waits() || !errors.Is(read.err, executor.ErrClientClosed) {
			t.Errorf("%s, %v when closed", read.reply, read.err)
		}
		if _, err := a.Do(t.Context(), "PING"); !errors.Is(err, executor.ErrClientClosed) || !errors.Is(err, executor.ErrNotDone) {
			t.Errorf("%v after it was closed", err)
		}
		c := r.inside(t, executor.ClientOptions{})
		read = c.start(t.Context(), "XREAD BLOCK 0 STREAMS s $")
		b.want(":1", "CLIENT KILL ID "+fmt.Sprint(r.node.Clients.Count()+1))
		if read.waits() || !errors.Is(read.err, executor.ErrClientClosed) {
			t.Errorf("%s, %v when killed", read.reply, read.err)
		}
		b.want("+OK", "QUIT")
		if _, err := b.Do(t.Context(), "PING"); !errors.Is(err, executor.ErrClientClosed) {
			t.Errorf("%v after QUIT", err)
		}
		last := r.inside(t, executor.ClientOptions{}).start(t.Context(), "XREAD BLOCK 0 STREAMS s $")
		r.ex.Close()
		if last.waits() || !errors.Is(last.err, executor.ErrClientClosed) {
			t.Errorf("%s, %v when the server ended", last.reply, last.err)
		}
		r.inside(t, executor.ClientOptions{}).Close()
	})
}

// slowGroup is a group whose entries a test settles while a client waits for them.
type slowGroup struct {
	*group
	mu sync.Mutex
}

func (g *slowGroup) Settled(index uint64) (bool, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.group.Settled(index)
}

func (g *slowGroup) settle(ex *executor.Executor, index uint64, fate error) {
	g.mu.Lock()
	g.settled, g.fate = index, fate
	g.mu.Unlock()
	ex.MoreSettled()
}

// TestClientWaitsForTheLog: a reply leaves when the changes that it tells of are committed. If they
// are not, the client gets an error that says so.
func TestClientWaitsForTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, plain := newReplicaOf(t, func(g *group) journal.Group { return &slowGroup{group: g} })
		g := plain.(*slowGroup)
		a := r.inside(t, executor.ClientOptions{})
		a.want("-CLUSTERDOWN The cluster is down", "SET k v")
		r.ex.Replica(0).Lead(true)
		r.leader(0)
		for _, tt := range []struct {
			fate error
			want string
		}{
			{nil, "+OK"},
			{journal.ErrRefused, "-TRYAGAIN the leader of the shard changed before this was done; nothing was changed"},
			{
				journal.ErrInDoubt,
				"-INDOUBT the leader of the shard changed before this was known to be replicated: it may or may not survive",
			},
		} {
			set := a.start(t.Context(), "SET k v")
			if !set.waits() {
				t.Fatalf("%s, %v before it was committed", set.reply, set.err)
			}
			settled := g.written
			if tt.fate != nil {
				settled--
			}
			g.settle(r.ex, settled, tt.fate)
			if set.waits() || set.reply.String() != tt.want {
				t.Errorf("%s, %v; want %s", set.reply, set.err, tt.want)
			}
			g.settle(r.ex, g.written, nil)
		}
		ctx, cancel := context.WithCancel(t.Context())
		set := a.start(ctx, "SET k w")
		cancel()
		if set.waits() || !errors.Is(set.err, context.Canceled) || errors.Is(set.err, executor.ErrNotDone) {
			t.Errorf("%v: it may be done", set.err)
		}
		if _, _, err := r.node.Settings.Set([]settings.Pair{{Name: "cluster-forward", Value: "yes"}}); err != nil {
			t.Fatal(err)
		}
		r.ex.Replica(0).Lead(false)
		r.leader(1)
		a.want("-MOVED 7629 10.0.0.2:2", "SET k v")
	})
}

// messenger is a session.Messenger for nodes without loops. Messages wait for a loop to take them.
type messenger struct{ session.Messenger }

// TestClientPublishes: the next round of a loop sends other nodes the messages that a Client
// published, but not before the Client's round is committed.
func TestClientPublishes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, plain := newReplicaOf(t, func(g *group) journal.Group { return &slowGroup{group: g} })
		g := plain.(*slowGroup)
		r.node.Messenger = messenger{}
		r.ex.Replica(0).Lead(true)
		r.leader(0)
		a := r.inside(t, executor.ClientOptions{})
		a.want("+OK", "MULTI")
		a.want("+QUEUED", "SET k v")
		a.want("+QUEUED", "PUBLISH x y")
		told := r.sooner
		exec := a.start(t.Context(), "EXEC")
		if !exec.waits() || r.sooner == told {
			t.Errorf("%s, %v; a loop was told: %v", exec.reply, exec.err, r.sooner > told)
		}
		r.round()
		r.locked(func() {
			list := r.ex.TakeMessages(0)
			if len(list) != 1 || len(list[0].Waits) != 1 || list[0].Waits[0].Index != g.written {
				t.Errorf("messages %+v, written %d", list, g.written)
			}
		})
		g.settle(r.ex, g.written, nil)
	})
}

// TestClientHearsOfALostLog: if a write could not be logged, the client that made it and the client
// that was served by it both get INDOUBT.
func TestClientHearsOfALostLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "appendfsync", "always")
		a, b := r.inside(t, executor.ClientOptions{}), r.inside(t, executor.ClientOptions{})
		read := a.start(t.Context(), "XREAD BLOCK 0 STREAMS s $")
		r.fs.SetHook(func(crashfs.Op) error { return errors.New("no more") })
		for name, u := range map[string]*under{"the writer": b.start(t.Context(), "XADD s * f v"), "the reader": read} {
			if u.waits() || !strings.HasPrefix(u.reply.String(), "-INDOUBT ") {
				t.Errorf("%s was told %s, %v", name, u.reply, u.err)
			}
		}
		a.want("+OK", "SELECT 0") // SELECT needs no log
	})
}

// TestClientWaitsForASlowSync: replies are held while a sync takes long, and leave when it is over.
func TestClientWaitsForASlowSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a := r.inside(t, executor.ClientOptions{})
		a.want("+OK", "SET k 1")
		r.fs.SetHook(func(op crashfs.Op) error {
			if op.Kind == crashfs.Sync {
				time.Sleep(4 * time.Second)
			}
			return nil
		})
		time.Sleep(4 * time.Second) // the sync began one second in
		u := a.start(t.Context(), "SET k 2")
		if !u.waits() {
			t.Errorf("answered %s while a sync takes longer than it may", u.reply)
		}
		time.Sleep(2 * time.Second)
		if u.waits() || u.reply.String() != "+OK" {
			t.Errorf("got %s, %v after the sync", u.reply, u.err)
		}
		r.fs.SetHook(nil)
	})
}

// TestClientsInParallel has many goroutines run commands, on clients of their own and on one.
func TestClientsInParallel(t *testing.T) {
	r := newRig(t)
	one := r.inside(t, executor.ClientOptions{})
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			own := r.inside(t, executor.ClientOptions{})
			for range 50 {
				for _, c := range []inside{own, one} {
					if _, err := c.Do(t.Context(), "INCR", "n"); err != nil {
						t.Error(err)
					}
				}
			}
		})
	}
	all.Wait()
	one.want(`"800"`, "GET n")
	long := strings.Repeat("x", 300<<10)
	for range 20 {
		one.want("+OK", "SET long "+long)
		one.want(`"`+long+`"`, "GET long")
	}
	r.checkReplay()
}

// TestMonitorsDoNotSeeWhatActsForACommand: MONITOR shows a MIGRATE, but not the commands that
// MIGRATE runs on this server.
func TestMonitorsDoNotSeeWhatActsForACommand(t *testing.T) {
	r := newRig(t)
	r.talk("m: MONITOR\nm< +OK")
	c := r.inside(t, executor.ClientOptions{Trusted: true})
	c.want("$-1", "DUMP k")
	c.want(":0", "EVAL return(redis.call('DEL','k')) 0")
	r.talk("a: PING\nm< +1700000000.000000 [0 127.0.0.1:5000] \"PING\"")
}
