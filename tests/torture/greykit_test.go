//go:build linux

package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/suite"
)

// The longest pauses that a cluster promises: for a planned action, and once for a fault.
const (
	plannedPause = time.Second
	faultPause   = 10 * time.Second
)

// catchUpWithin bounds the wait for a node behind a slow link.
const catchUpWithin = 6 * time.Minute

// greyCluster is the nodes a, b and c with links, and a writer for each shard.
type greyCluster struct {
	*cluster
	a, b, c *node
	tags    []string // a hash tag of each shard

	writers []*pauseWriter
	stalls  []interval // of the machine's own disk
	running sync.WaitGroup
	cancel  context.CancelFunc
}

// greyProgram skips the test where it cannot run, and returns the program under test.
func greyProgram(t *testing.T) string {
	suite.VeryLong(t, "a catch-up over a slow link takes minutes")
	needs(t, "ip", "nft", "mkfs.ext4", "mount", "mountpoint", "fsfreeze")
	program, err := streamd()
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// newGreyCluster starts a cluster with one shard or three.
func newGreyCluster(t *testing.T, program string, shards int, disk diskKind) *greyCluster {
	flags := []string{"--cluster-shards", strconv.Itoa(shards)}
	c := newCluster(t, program, plan{nodes: 3, disk: disk, links: true, flags: flags})
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.tails())
		}
	})
	tags := []string{"{b}", "{c}", "{a}"} // slots 3300, 7365 and 15495
	return &greyCluster{cluster: c, a: c.nodes[0], b: c.nodes[1], c: c.nodes[2], tags: tags[:shards]}
}

func (g *greyCluster) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// until repeats a step until it succeeds.
func (g *greyCluster) until(timeout time.Duration, step func() error) {
	g.t.Helper()
	err := step()
	for end := time.Now().Add(timeout); err != nil && time.Now().Before(end); err = step() {
		wait(100 * time.Millisecond)
	}
	g.must(err)
}

// slowWire returns a client for commands that may take long.
func (g *greyCluster) slowWire(nodes ...*node) *history.Wire {
	w := (&history.Dialer{Dial: g.fabric.client.dial, Timeout: suite.Timeout}).Wire(addrs(nodes))
	g.t.Cleanup(w.Close)
	return w
}

func (g *greyCluster) stopNode(n *node) {
	g.must(n.stop())
	g.links.close(n)
}

func (g *greyCluster) startNode(n *node, program string) {
	g.must(n.start(program))
	g.links.open(n)
}

// transfer asks a to make a node the leader of all shards.
func (g *greyCluster) transfer(to *node) error {
	id, err := g.id(to)
	g.must(err)
	_, err = ask(g.slowWire(g.a), "CLUSTER", "TRANSFER", id)
	return err
}

// fill adds random entries, in equal parts to all shards. Each is an entry of the log.
func (g *greyCluster) fill(megabytes, entryBytes int) {
	random := rand.NewChaCha8([32]byte{})
	value := make([]byte, entryBytes)
	for _, tag := range g.tags {
		w := g.slowWire(g.up()...)
		for range megabytes * 1e6 / entryBytes / len(g.tags) {
			_, _ = random.Read(value)
			g.until(suite.Timeout, func() error {
				_, err := ask(w, "XADD", tag+"bulk", "*", "v", string(value))
				return err
			})
		}
	}
}

// awaitInfo waits until a field of a node's INFO has a value.
func (g *greyCluster) awaitInfo(n *node, section, field, want string) {
	g.t.Helper()
	g.until(catchUpWithin, func() error {
		info, err := g.ask(n, "INFO", section)
		if err == nil && facts(info)[field] != want {
			err = fmt.Errorf("%s does not get to %s:%s\n%s", n.name, field, want, info)
		}
		return err
	})
}

// awaitReady waits as `streamd ping` lets an operator wait, and checks that so much data has passed
// the node's link by then.
func (g *greyCluster) awaitReady(n *node, leastBytes int64) {
	g.t.Helper()
	began := time.Now()
	g.awaitInfo(n, "health", "ready", "1")
	g.t.Logf("%s is ready after %v", n.name, time.Since(began).Round(time.Second))
	if got := g.links.in[n].Bytes(); got < leastBytes {
		g.t.Errorf("%s says that it is ready, but lacks %d MB", n.name, (leastBytes-got)/1e6)
	}
}

// startWriters returns when each shard has answered a write. A writer rests between its writes.
func (g *greyCluster) startWriters(rest time.Duration) {
	ctx, cancel := context.WithCancel(g.t.Context())
	g.cancel = cancel
	g.t.Cleanup(g.running.Wait)
	for _, tag := range g.tags {
		w := &pauseWriter{key: tag + "probe", wire: g.dialer.Wire(addrs(g.nodes))}
		g.until(suite.Timeout, w.add)
		g.writers = append(g.writers, w)
		g.running.Go(func() { w.run(ctx, rest) })
	}
	g.running.Go(func() {
		for ; ctx.Err() == nil; wait(100 * time.Millisecond) {
			began := time.Now()
			if replaceFile(filepath.Join(g.dir, "probe")) == nil && time.Since(began) > plannedPause/4 {
				g.stalls = append(g.stalls, interval{began, time.Now()})
			}
		}
	})
}

// judge stops the writers. Each shard may have paused once for each fault, and must have all
// answered writes. All running nodes must get the same data.
func (g *greyCluster) judge(faults int) {
	g.t.Helper()
	g.cancel()
	g.running.Wait()
	for _, w := range g.writers {
		var longest time.Duration
		var long []string
		for _, gap := range w.gaps {
			pause := gap.without(g.stalls).Round(time.Millisecond)
			longest = max(longest, pause)
			if pause > plannedPause {
				long = append(long, fmt.Sprintf("%v at %s", pause, gap.from.Format(time.TimeOnly)))
			}
		}
		g.t.Logf("%s: %d writes, longest pause %v", w.key, len(w.ids), longest)
		if len(long) > faults || longest > faultPause {
			g.t.Errorf("the shard of %s paused for %q", w.key, long)
		}
		reader := g.slowWire(g.up()...)
		g.until(suite.Timeout, func() error { return w.verify(reader) })
	}
	g.until(catchUpWithin, g.sameDigests)
	for _, n := range g.nodes {
		g.must(n.complaints())
	}
}

func (g *greyCluster) sameDigests() error {
	var digests []string
	for _, n := range g.up() {
		w := (&history.Dialer{Dial: g.fabric.client.dial, Timeout: suite.Timeout}).Wire([]string{n.addr()}, "READONLY")
		digest, err := ask(w, "DEBUG", "DIGEST")
		w.Close()
		if err != nil {
			return err
		}
		digests = append(digests, digest)
	}
	if slices.Min(digests) != slices.Max(digests) {
		return fmt.Errorf("the nodes have the digests %q", digests)
	}
	return nil
}

type interval struct{ from, to time.Time }

// without returns the length of the interval outside of others, which do not overlap each other.
func (i interval) without(others []interval) time.Duration {
	length := i.to.Sub(i.from)
	left := length
	for _, o := range others {
		left -= max(min(o.to.Sub(i.from), length)-max(o.from.Sub(i.from), 0), 0)
	}
	return left
}

// pauseWriter adds entries to one stream, and notes the gaps between the answers.
type pauseWriter struct {
	key  string
	wire *history.Wire
	ids  []string
	gaps []interval
}

func (w *pauseWriter) add() error {
	id, err := ask(w.wire, "XADD", w.key, "*", "n", strconv.Itoa(len(w.ids)))
	if err == nil {
		w.ids = append(w.ids, id)
	}
	return err
}

func (w *pauseWriter) run(ctx context.Context, rest time.Duration) {
	defer w.wire.Close()
	for ctx.Err() == nil {
		began := time.Now()
		for w.add() != nil && ctx.Err() == nil {
			wait(10 * time.Millisecond)
		}
		w.gaps = append(w.gaps, interval{began, time.Now()})
		wait(rest)
	}
}

// verify checks that the stream has the answered entries, in their order.
func (w *pauseWriter) verify(reader *history.Wire) error {
	reply, _, err := reader.Do(context.Background(), "XRANGE", w.key, "-", "+")
	if err != nil {
		return err
	}
	missing := w.ids
	for _, entry := range reply.Elems {
		if len(missing) > 0 && text(entry.Elems[0]) == missing[0] {
			missing = missing[1:]
		}
	}
	if reply.Err() == nil && len(missing) > 0 {
		return fmt.Errorf("%s lacks the answered entry %s", w.key, missing[0])
	}
	return reply.Err()
}
