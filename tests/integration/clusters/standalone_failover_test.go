package clusters

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// counter keeps a pipeline of writes and reads full until its connection ends.
type counter struct {
	key      string
	conn     *net.TCPConn
	running  sync.WaitGroup
	answered int // the highest result of INCR
}

// startCounter returns when the first writes are answered. Any error reply fails the test.
func startCounter(t *testing.T, p *kit.Process, key string) *counter {
	storedCount(t, p, key) // waits for the key's shard
	c := &counter{key: key, conn: atStandalone(t, p).Conn.(*net.TCPConn)}
	_ = c.conn.SetDeadline(time.Now().Add(kit.Patience))
	window, ended, begun := make(chan struct{}, 50), make(chan struct{}), make(chan struct{})
	c.running.Go(func() {
		for i := 0; ; i++ {
			select {
			case window <- struct{}{}:
				_, _ = fmt.Fprintln(c.conn, []string{"INCR", "EXISTS"}[i%2], key) // the reader sees the end
			case <-ended:
				return
			}
		}
	})
	c.running.Go(func() {
		defer close(ended)
		in := bufio.NewReader(c.conn)
		for i := 0; ; i++ {
			line, err := in.ReadString('\n')
			if errors.Is(err, os.ErrDeadlineExceeded) || line != "" && line[0] != ':' {
				t.Errorf("the counter of %s got %q, %v", key, line, err)
			}
			if err != nil {
				return
			}
			n, _ := strconv.Atoi(strings.TrimSpace(line[1:]))
			c.answered = max(c.answered, n)
			<-window
			if i == cap(window) {
				close(begun)
			}
		}
	})
	select {
	case <-begun:
	case <-ended:
	}
	return c
}

func (c *counter) wait() (answered int) {
	c.running.Wait()
	_ = c.conn.Close()
	return c.answered
}

func storedCount(t *testing.T, p *kit.Process, key string) (n int) {
	kit.Until(t, "the shard answers", func() bool {
		reply, err := kit.NewWire(atStandalone(t, p).Conn).Do("INCRBY", key, "0")
		if err == nil {
			n = int(kit.MustInt(t, reply))
		}
		return err == nil
	})
	return n
}

// idleClients returns a subscriber and a blocked reader for each node.
func idleClients(t *testing.T, nodes ...*kit.Process) (list []*kit.Client) {
	for _, p := range nodes {
		subscriber, reader := atStandalone(t, p), atStandalone(t, p)
		subscriber.Do("SUBSCRIBE", "news")
		reader.Send("BRPOP", "jobs", "0")
		list = append(list, subscriber, reader)
	}
	return list
}

func TestStandalonePortAnswersAllThatRan(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	trio := kit.StartStandaloneTrio(t, kit.Binary, kit.PatientNodes()...)
	restart := func(p *kit.Process) {
		p.StopCleanly()
		p.Start()
	}
	check := func(what string, act func(*kit.Process), at *kit.Process, affected ...*kit.Process) {
		idle := idleClients(t, affected...)
		var counters []*counter
		for i, p := range affected {
			counters = append(counters, startCounter(t, p, strconv.Itoa(i)))
		}
		act(at)
		for _, c := range counters {
			kit.Equal(t, "writes answered in "+what, c.wait(), storedCount(t, at, c.key))
		}
		for _, c := range idle {
			c.WantHangUp()
		}
		trio.Whole()
	}
	for range suite.Scale(1, 1, 10) {
		check("a handover", trio.LeadElsewhere, trio.Leader(), trio.Nodes...)
		check("a restart of the leader", restart, trio.Leader(), trio.Nodes...)
		relay := trio.Follower()
		check("a restart of the relay", restart, relay, relay)
	}
}

// freeze stops the nodes' processes until thaw is called.
func freeze(t *testing.T, nodes ...*kit.Process) (thaw func()) {
	signal := func(s syscall.Signal) {
		for _, p := range nodes {
			kit.Equal(t, "error", p.Cmd.Process.Signal(s), nil)
		}
	}
	signal(syscall.SIGSTOP)
	return func() { signal(syscall.SIGCONT) }
}

func TestStandalonePortLeavesSilentNodes(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	trio := kit.StartStandaloneTrio(t, kit.Binary, kit.PatientNodes()...)
	t.Run("frozen leader", func(t *testing.T) {
		leader := trio.Leader()
		others := kit.Without(trio.Nodes, leader)
		relayed, own := idleClients(t, others...), atStandalone(t, leader)
		own.Want("+OK", "SET", "k", "old")
		thaw := freeze(t, leader)
		for _, c := range relayed {
			c.WantHangUp()
		}
		storedCount(t, others[0], "n")
		atStandalone(t, others[0]).Want("+OK", "SET", "k", "new")
		own.Send("GET", "k")
		thaw()
		own.WantHangUp()
	})
	trio.Whole()
	t.Run("frozen relay", func(t *testing.T) {
		relay, c := trio.Follower(), trio.Leader().Client()
		idle := idleClients(t, relay)
		awaitBlocked(t, c, 1)
		thaw := freeze(t, relay)
		awaitBlocked(t, c, 0)
		thaw()
		idle[1].WantHangUp()
	})
	trio.Whole()
	t.Run("leader without followers", func(t *testing.T) {
		leader := trio.Leader()
		idle := idleClients(t, leader)
		defer freeze(t, kit.Without(trio.Nodes, leader)...)()
		for _, c := range idle {
			c.WantHangUp()
		}
		kit.ClientAt(t, leader.StandaloneAddr()).WantHangUp()
		leader.InLog("standalone-port cannot relay a client")
	})
}

func TestTenThousandReadersReturn(t *testing.T) {
	suite.VeryLong(t, "it opens many connections")
	const readers = 10_000
	suite.NeedFiles(t, readers+readers/2)
	trio := kit.StartStandaloneTrio(t, kit.PlainBinary, "--maxclients", strconv.Itoa(readers+200))
	leader := trio.Leader()
	served := make(chan string, readers)
	for i := range readers {
		go func() {
			for attempt := i; t.Context().Err() == nil; attempt++ {
				if line := popOnce(trio.Nodes[attempt%3].StandaloneAddr()); line != "" {
					served <- line
					return
				}
			}
		}()
	}
	awaitBlocked(t, leader.Client(), readers)
	leader.Kill()
	killed := time.Now()
	c := (&kit.Trio{T: t, Nodes: kit.Without(trio.Nodes, leader)}).Leader().Client()
	awaitBlocked(t, c, readers)
	t.Log("all readers were back after", time.Since(killed))
	c.RunLines("RPUSH jobs" + strings.Repeat(" job", readers))
	for range readers {
		kit.Equal(t, "reply", <-served, "*2\r\n")
	}
}

// popOnce waits for a job, and returns the first line of the reply; "": the connection ended.
func popOnce(addr string) string {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	_, _ = io.WriteString(conn, "BRPOP jobs 0\r\n")
	line, _ := bufio.NewReaderSize(conn, 64).ReadString('\n')
	return line
}
