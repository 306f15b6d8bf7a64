package origin

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

var servers = flag.String("redis", "redis-server", "the programs to follow, separated by commas")

// eachServer runs a test with each of the servers, once with snapshots that go through a file and
// once with others, which have a mark at the end.
func eachServer(t *testing.T, test func(t *testing.T, path, addr string, client *resp.Client)) {
	for path := range strings.SplitSeq(*servers, ",") {
		for _, diskless := range []string{"no", "yes"} {
			t.Run(path+" diskless "+diskless, func(t *testing.T) {
				addr := startServer(t, path, "--repl-diskless-sync", diskless,
					"--repl-diskless-sync-delay", "0", "--repl-backlog-size", "256mb")
				test(t, path, addr, dialServer(t, addr))
			})
		}
	}
}

// startServer starts a Redis or Valkey on a free port and returns its address.
func startServer(t *testing.T, path string, args ...string) string {
	t.Helper()
	path = suite.Tool(t, path)
	port := strconv.Itoa(suite.FreePort(t))
	addr := "127.0.0.1:" + port
	cmd := exec.Command(path, append([]string{"--port", port, "--bind", "127.0.0.1", "--dir", t.TempDir(), "--save", ""}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	t.Cleanup(suite.Start(t, cmd).Kill)
	return addr
}

// dialServer connects as soon as the server listens.
func dialServer(t *testing.T, addr string) *resp.Client {
	t.Helper()
	for {
		conn, err := net.Dial("tcp", addr)
		if errors.Is(err, syscall.ECONNREFUSED) {
			time.Sleep(2 * time.Millisecond)
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return resp.NewClient(conn)
	}
}

// run sends commands, one a line, and fails if one is refused.
func run(t *testing.T, client *resp.Client, lines ...string) (last resp.Value) {
	t.Helper()
	for _, line := range lines {
		v, err := client.Do(strings.Fields(line)...)
		if err == nil {
			err = v.Err()
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		last = v
	}
	return last
}

// TestFollow: the keys come, then the commands; WAIT counts the link; and it goes on where it was.
func TestFollow(t *testing.T) {
	eachServer(t, func(t *testing.T, _, addr string, client *resp.Client) {
		run(t, client, "SET a 1", "SET b 1", "SELECT 9", "SET b 1")
		sink, l := newCollector(), &Link{Addr: addr}
		follow(t, l, sink, func() bool { return sink.loaded })
		slices.Sort(sink.keys)
		if !slices.Equal(sink.keys, []string{"0 a", "0 b", "9 b"}) {
			t.Errorf("keys %q", sink.keys)
		}
		run(t, client, "SET b 2", "MULTI", "SET c 3", "INCR c", "EXEC")
		follow(t, l, sink, func() bool { return len(sink.done) == 3 })
		run(t, client, "INCR c")
		follow(t, l, sink, func() bool {
			sink.mu.Unlock()
			defer sink.mu.Lock()
			run(t, client, "SELECT 0", "DEL a")
			n, _ := run(t, client, "WAIT 1 0").Int()
			return n == 1
		})
		want := []string{"9: SET b 2", "9: SET c 3", "9: INCR c", "9: INCR c", "0: DEL a"}
		if sink.fulls != 1 || !slices.Equal(sink.done, want) {
			t.Errorf("%d snapshots, commands %q", sink.fulls, sink.done)
		}
	})
}

// TestPromotedSource: the link follows a replica, and goes on where it was when that becomes the
// primary.
func TestPromotedSource(t *testing.T) {
	eachServer(t, func(t *testing.T, path, addr string, first *resp.Client) {
		own := startServer(t, path, "--repl-diskless-sync-delay", "0")
		second := dialServer(t, own)
		run(t, first, "SELECT 3", "SET a 1")
		_, port, _ := net.SplitHostPort(addr)
		run(t, second, "REPLICAOF 127.0.0.1 "+port)
		for !strings.Contains(string(run(t, second, "INFO replication").Text), "master_link_status:up") {
			time.Sleep(2 * time.Millisecond)
		}
		run(t, first, "SET a 2")
		sink, l := newCollector(), &Link{Addr: own}
		follow(t, l, sink, func() bool { return sink.loaded })
		run(t, first, "SET a 3")
		follow(t, l, sink, func() bool { return len(sink.done) > 0 && sink.done[len(sink.done)-1] == "3: SET a 3" })
		before := sink.at.ID
		run(t, second, "REPLICAOF NO ONE", "SELECT 4", "SET b 1")
		follow(t, l, sink, func() bool { return sink.done[len(sink.done)-1] == "4: SET b 1" })
		if sink.fulls != 1 || sink.at.ID == before {
			t.Errorf("%d snapshots, id %s, before %s", sink.fulls, sink.at.ID, before)
		}
	})
}

// TestSlowSink: while the sink is busy with the snapshot, the source gets rid of all that is
// written.
func TestSlowSink(t *testing.T) {
	suite.Long(t, "it follows a real Redis")
	eachServer(t, func(t *testing.T, _, addr string, client *resp.Client) {
		run(t, client, "SET a 1")
		const writes = 20
		text := strings.Repeat("x", 1<<20)
		sink, l := newCollector(), &Link{Addr: addr}
		sink.take = func(item *Item) error {
			if item.Part == nil {
				item.Command[2] = item.Command[2][:1]
				return nil
			}
			for range writes {
				run(t, client, "SET b "+text)
				for waiting(t, client) > 2*len(text) { // the source keeps the last write or two anyway
					time.Sleep(2 * time.Millisecond)
				}
			}
			return nil
		}
		follow(t, l, sink, func() bool { return len(sink.done) == writes })
		if sink.fulls != 1 || sink.done[writes-1] != "0: SET b x" {
			t.Errorf("%d snapshots, last command %s", sink.fulls, sink.done[writes-1])
		}
	})
}

// waiting returns how many bytes a source keeps for its replica.
func waiting(t *testing.T, client *resp.Client) int {
	t.Helper()
	_, after, _ := strings.Cut(string(run(t, client, "CLIENT LIST TYPE replica").Text), " omem=")
	digits, _, ok := strings.Cut(after, " ")
	n, err := strconv.Atoi(digits)
	if !ok || err != nil {
		t.Fatal("the source has no replica")
	}
	return n
}

// cutter passes connections on to a server. It cuts them behind a random number of bytes.
type cutter struct {
	listener net.Listener
	to       string
	cuts     atomic.Int64
	most     int64 // cuts
	running  sync.WaitGroup
}

func newCutter(t *testing.T, to string, cuts int64) *cutter {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &cutter{listener: l, to: to, most: cuts}
	random := rand.New(rand.NewPCG(1, 2))
	c.running.Go(func() {
		for {
			replica, err := l.Accept()
			if err != nil {
				return
			}
			n := random.Int64N(1 << random.IntN(20))
			c.running.Go(func() { c.pass(replica, n) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		c.running.Wait()
	})
	return c
}

// pass passes on n bytes of the server, or all once there were enough cuts.
func (c *cutter) pass(replica net.Conn, n int64) {
	defer func() { _ = replica.Close() }()
	primary, err := net.Dial("tcp", c.to)
	if err != nil {
		return
	}
	defer func() { _ = primary.Close() }()
	c.running.Go(func() {
		_, _ = io.Copy(primary, replica)
		_ = primary.Close()
	})
	if c.cuts.Add(1) <= c.most {
		_, _ = io.CopyN(replica, primary, n)
		return
	}
	_, _ = io.Copy(replica, primary)
}

// TestCuts: the link is cut again and again while the source is written to. Each command arrives
// once, in order.
func TestCuts(t *testing.T) {
	suite.Long(t, "it follows a real Redis")
	const cuts = 50
	eachServer(t, func(t *testing.T, _, addr string, client *resp.Client) {
		run(t, client, "SET n 0")
		var written atomic.Int64
		var stopped atomic.Bool
		var writer sync.WaitGroup
		writer.Go(func() {
			for n := int64(0); !stopped.Load(); written.Store(n) {
				for range 20 {
					client.Queue("SET", "n", strconv.FormatInt(n+1, 10))
					client.Queue("EVAL", "redis.call('SET', 'n', ARGV[1]) redis.call('SET', 'n', ARGV[2])", "0",
						strconv.FormatInt(n+2, 10), strconv.FormatInt(n+3, 10))
					n += 3
				}
				_ = client.Flush()
				for range 40 {
					if v, err := client.Read(); err != nil || v.Err() != nil {
						t.Errorf("write: %v, %v", v.Err(), err)
						return
					}
				}
			}
		})
		defer writer.Wait()
		defer stopped.Store(true)

		proxy := newCutter(t, addr, cuts)
		sink, l := newCollector(), &Link{Addr: proxy.listener.Addr().String()}
		var stored, seen int64 // the last number outside of a transaction, and at all
		sink.take = func(item *Item) error {
			switch {
			case item.Part != nil:
				value, err := rdb.Decode(item.Part.Payload)
				seen, _ = resp.ParseInt(value.Text)
				stored = seen
				return err
			case item.Command != nil:
				n, _ := resp.ParseInt(item.Command[2])
				if n != seen+1 {
					return fmt.Errorf("%d behind %d", n, seen)
				}
				seen = n
			}
			if !item.Together {
				stored = seen
			}
			sink.done = nil
			return nil
		}
		for proxy.cuts.Load() < cuts {
			seen = stored // an open transaction did not happen
			if err := l.Follow(t.Context(), sink.Stored(), sink); !errors.As(err, new(*UnavailableError)) {
				t.Fatal(err)
			}
		}
		seen = stored
		last := int64(-1)
		follow(t, l, sink, func() bool {
			if last < 0 {
				sink.mu.Unlock()
				stopped.Store(true)
				writer.Wait()
				last = written.Load()
				sink.mu.Lock()
			}
			return stored == last
		})
		t.Logf("%d writes, %d snapshots", last, sink.fulls)
	})
}
