package standalone

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// onLog tells whether op is on the log's first segment, which was made under the other name, and not on a spare.
func onLog(op crashfs.Op) bool {
	return strings.HasSuffix(op.Name, ".log") || op.Name == "spare-0.tmp"
}

// logFails makes the next operations of a kind on the log fail.
func logFails(h *kit.Hosted, kind crashfs.Kind) {
	h.FS.SetHook(func(op crashfs.Op) error {
		if op.Kind == kind && onLog(op) {
			return syscall.EIO
		}
		return nil
	})
}

func wantInDoubt(c *kit.Client, what string) {
	c.T.Helper()
	if v := c.Read(); !strings.HasPrefix(string(v.Text), "INDOUBT ") {
		c.T.Errorf("%s: %s, want INDOUBT", what, v)
	}
}

// TestRoundInDoubt: when a round cannot be logged, each command of it is answered INDOUBT, those of clients that it woke
// included, and no answer is missing or too many.
func TestRoundInDoubt(t *testing.T) {
	h := kit.Host(t, crashfs.New(), server.Options{})
	c := h.Client()
	c.Want("+OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
	reader, worker, subscriber := h.Client(), h.Client(), h.Client()
	subscriber.Want(`*3["subscribe", "ch", :1]`, "SUBSCRIBE", "ch")
	reader.Send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	worker.Send("XREADGROUP", "GROUP", "g", "w", "BLOCK", "0", "STREAMS", "s", ">")
	for c.Do("CLIENT", "LIST"); kit.InfoField(c, "clients", "blocked_clients") != "2"; {
	}
	logFails(h, crashfs.Write)
	c.Pipeline(kit.Words("XADD", "s", "*", "f", "v"), kit.Words("XLEN", "s"), kit.Words("MULTI"), kit.Words("SET", "a", "b"), kit.Words("EXEC"),
		kit.Words("PUBLISH", "ch", "news"))
	for range 6 {
		wantInDoubt(c, "the round's own command")
	}
	wantInDoubt(reader, "a reader that the round woke")
	wantInDoubt(worker, "a worker that the round woke")
	for _, who := range []*kit.Client{c, reader, worker} {
		who.Want(`"in step"`, "ECHO", "in step")
		if v := who.Do("SET", "x", "y"); !strings.HasPrefix(string(v.Text), "MISCONF ") {
			t.Errorf("SET: %s", v)
		}
	}
}

// TestSnapshotFindsTheLogFailing: BGSAVE and SAVE write the open frame before the round ends. If that fails, what came
// before them in the round is in doubt all the same.
func TestSnapshotFindsTheLogFailing(t *testing.T) {
	for _, command := range []string{"BGSAVE", "SAVE", "BGREWRITEAOF"} {
		h := kit.Host(t, crashfs.New(), server.Options{})
		c := h.Client()
		c.Want("+OK", "SET", "a", "1")
		logFails(h, crashfs.Write)
		c.Pipeline(kit.Words("SET", "a", "2"), kit.Words(command), kit.Words("GET", "a"))
		wantInDoubt(c, "SET before "+command)
		if v := c.Read(); v.Err() == nil {
			t.Errorf("%s: %s", command, v)
		}
		wantInDoubt(c, "GET after "+command)
		c.Want(`"in step"`, "ECHO", "in step")
	}
}

// TestHeldAnswersWhenTheSyncFails: under everysec answers wait for a sync that is slow. When it fails, they are in doubt, and
// reads go on afterwards.
func TestHeldAnswersWhenTheSyncFails(t *testing.T) {
	t.Parallel()
	var offset atomic.Int64
	clock := func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
	h := kit.Host(t, crashfs.New(), server.Options{Clock: clock}, "appendfsync everysec")
	begun, release := make(chan struct{}), make(chan struct{})
	var once sync.Once
	h.FS.SetHook(func(op crashfs.Op) error {
		if op.Kind != crashfs.Sync || !onLog(op) {
			return nil
		}
		once.Do(func() { close(begun) })
		<-release
		return syscall.EIO
	})
	c, other := h.Client(), h.Client()
	c.Want("+OK", "SET", "a", "1")
	select {
	case <-begun:
	case <-time.After(kit.ReplyTimeout):
		t.Fatal("no sync begins")
	}
	offset.Store(int64(3 * time.Second)) // answers are held once a sync takes more than two seconds
	c.Send("SET", "a", "2")
	if err := errors.Join(c.Executed(), c.Silent()); err != nil {
		t.Errorf("a write is not held: %v", err)
	}
	other.Send("GET", "a")
	if err := errors.Join(other.Executed(), other.Silent()); err != nil {
		t.Errorf("a read shows what is not durable: %v", err)
	}
	close(release)
	wantInDoubt(c, "a write held by the sync")
	wantInDoubt(other, "a read held by the sync")
	// On a busy machine the write may only have come when the log had failed: then it was not done.
	now := c.Do("GET", "a").String()
	if now != `"1"` && now != `"2"` {
		t.Errorf("GET: %s", now)
	}
	for _, who := range []*kit.Client{c, other} {
		who.Want(now, "GET", "a")
		if v := who.Do("SET", "x", "y"); !strings.HasPrefix(string(v.Text), "MISCONF ") {
			t.Errorf("SET: %s", v)
		}
	}
}

// TestSyncFailsAlways: no answer but INDOUBT after a failed sync, and Serve ends with the reason.
func TestSyncFailsAlways(t *testing.T) {
	h := kit.Host(t, crashfs.New(), server.Options{}, "appendfsync always")
	c := h.Client()
	c.Want("+OK", "SET", "a", "1")
	logFails(h, crashfs.Sync)
	c.Send("SET", "a", "2")
	wantInDoubt(c, "a write whose sync failed")
	select {
	case <-h.Done:
		if err := h.End(); !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), "appendfsync always") {
			t.Errorf("Serve: %v", err)
		}
	case <-time.After(kit.ReplyTimeout):
		t.Fatal("the server goes on")
	}
}

// TestFailureUnderLoadOnManyLoops lets a write or a sync fail while clients on several loops are at it. Who was answered
// finds the value after the death of the process (and, under always, after a power cut); each command gets one answer.
func TestFailureUnderLoadOnManyLoops(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"always", "everysec"} {
		for _, kind := range []crashfs.Kind{crashfs.Write, crashfs.Sync} {
			for _, loops := range []int{1, 3} {
				t.Run(fmt.Sprintf("%s %s %d", policy, kind, loops), func(t *testing.T) {
					failUnderLoad(t, policy, kind, loops)
				})
			}
		}
	}
}

func failUnderLoad(t *testing.T, policy string, kind crashfs.Kind, loops int) {
	fs := crashfs.New()
	h := kit.Host(t, fs, server.Options{Loops: loops}, "appendfsync "+policy)
	var left atomic.Int64
	left.Store(150)
	if kind == crashfs.Sync && policy == "everysec" {
		left.Store(0) // they come once a second
	}
	fs.SetHook(func(op crashfs.Op) error {
		if op.Kind == kind && left.Add(-1) < 0 {
			return syscall.EIO
		}
		return nil
	})
	y := writers(h.Process, 8)
	if policy == "everysec" && len(y.unanswered) > 0 {
		t.Errorf("%d commands were not answered", len(y.unanswered))
	}
	if policy == "everysec" {
		c := h.Client()
		c.Want(`"in step"`, "ECHO", "in step")
		var entries int64
		for i := range 8 { // some writers may have begun only after the failure
			entries += kit.MustInt(t, c.Do("XLEN", fmt.Sprint("w", i)))
		}
		if entries == 0 {
			t.Error("reads do not go on")
		}
	}
	next := fs.Killed()
	if policy == "always" {
		next = next.PowerCut(nil)
	}
	_ = h.End()
	h = kit.Host(t, next, server.Options{Loops: loops})
	y.audit(h.Client(), 8)
}
