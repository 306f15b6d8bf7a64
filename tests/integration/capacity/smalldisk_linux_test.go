package capacity

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/slowlink"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// jobsPerMiB is how many entries addMiB adds.
const jobsPerMiB = 4

// smallDisk returns a data directory on a file system of its own.
func smallDisk(t *testing.T, mib int) string {
	t.Helper()
	dir := suite.ShortDir(t)
	if err := kit.MountMemory(dir, strconv.Itoa(mib)+"m", false); err != nil {
		t.Skipf("mount tmpfs: %v", err)
	}
	t.Cleanup(func() { kit.Unmount(dir) })
	return filepath.Join(dir, "data")
}

func dirOnSmallDisk(p *kit.Process) string { return p.Args[len(p.Args)-1] }

// trioOnDisks starts a cluster whose first node leads. The line carries the traffic to its last node.
func trioOnDisks(t *testing.T, mibs ...int) (*kit.Trio, *slowlink.Line) {
	t.Helper()
	c := &kit.Trio{T: t}
	line := new(slowlink.Line)
	begin := []string{"--cluster-bootstrap", "yes"}
	for i, mib := range mibs {
		args, peer := kit.NodeSettings(t, slices.Concat(begin, kit.PatientNodes())...)
		switch i {
		case 0:
			begin = []string{"--cluster-join", peer}
		case len(mibs) - 1:
			l := kit.Must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
			proxy := slowlink.Start(l, func(ctx context.Context, _ net.Addr) (slowlink.Route, error) {
				server, err := new(net.Dialer).DialContext(ctx, "tcp", peer)
				return slowlink.Route{Server: server, Out: line, Back: new(slowlink.Line)}, err
			})
			t.Cleanup(proxy.Close)
			args = append(args, "--cluster-announce-bus-port", kit.PortIn(l.Addr().String()))
		}
		c.Nodes = append(c.Nodes, kit.StartTCP(t, kit.Binary, append(args, "--cluster-forward", "yes", "--dir", smallDisk(t, mib))...))
	}
	t.Cleanup(func() {
		if t.Failed() {
			c.Logs()
		}
	})
	c.Whole()
	return c, line
}

// addMiB adds a MiB to the stream "jobs", and returns the last error.
func addMiB(c *kit.Client, options ...string) (err error) {
	add := slices.Concat([]string{"XADD", "jobs"}, options, []string{"*", "f", strings.Repeat("x", 1<<20/jobsPerMiB)})
	for range jobsPerMiB {
		c.Send(add...)
	}
	for range jobsPerMiB {
		if refused := c.Read().Err(); refused != nil {
			err = refused
		}
	}
	return err
}

// workMiB reads and acknowledges a MiB of "jobs".
func workMiB(t *testing.T, c *kit.Client) {
	t.Helper()
	v := c.Do("XREADGROUP", "GROUP", "g", "w", "COUNT", strconv.Itoa(jobsPerMiB), "STREAMS", "jobs", ">")
	if len(v.Elems) == 0 {
		t.Fatalf("a worker gets %s", v)
	}
	ack := []string{"XACK", "jobs", "g"}
	for _, entry := range v.Elems[0].Elems[1].Elems {
		ack = append(ack, string(entry.Elems[0].Text))
	}
	kit.MustInt(t, c.Do(ack...))
}

func hasFinding(c *kit.Client, text string) bool {
	return strings.Contains(string(c.Do("INFO", "checks").Text), text)
}

func TestBacklogFillsDisk(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	t.Run("server", func(t *testing.T) {
		fillAndDrain(t, 320, kit.StartStreamd(t, kit.Binary, "--dir", smallDisk(t, 400)))
	})
	t.Run("cluster", func(t *testing.T) {
		c, _ := trioOnDisks(t, 400, 400, 400)
		fillAndDrain(t, 130, c.Nodes...)
		c.Same()
	})
}

func fillAndDrain(t *testing.T, minMiB int, nodes ...*kit.Process) {
	c := nodes[0].Client()
	c.Want("+OK", "XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM")
	added, warned := 0, 0
	var err error
	for ; err == nil; added++ {
		if hasFinding(c, "disk") {
			warned++
		}
		kit.Until(t, "a single server has deleted a snapshot that did not fit", func() bool {
			err = addMiB(c)
			return err == nil || len(nodes) > 1 || !strings.HasPrefix(err.Error(), "MISCONF")
		})
	}
	t.Logf("%d MiB were added, %d of them after a finding: %v", added, warned, err)
	if !strings.Contains(err.Error(), "stream-disk-reserve") || added < minMiB || warned < 20 {
		t.Fatal("want a finding, and then the reserve")
	}
	if len(nodes) > 1 {
		nodes[0].Eventually(":1", "HSET", "unacked", "job", "text") // as Celery's workers do
	}
	for _, p := range nodes {
		p.Restart()
	}
	c = nodes[0].Client()
	nodes[0].Eventually(":0", "XTRIM", "jobs", "MINID", "0")
	for range added - 1 {
		workMiB(t, c)
		kit.MustInt(t, c.Do("XTRIM", "jobs", "MAXLEN", "0", "ACKED"))
	}
	kit.Until(t, "the finding ends", func() bool { return !hasFinding(c, "disk") })
	for range 30 {
		kit.Until(t, "additions work", func() bool { return addMiB(c) == nil })
	}
}

// Workers log much for small jobs, and finished ones stay for KEEP.
func TestSmallJobsLeaveAFullDisk(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	p := kit.StartStreamd(t, kit.Binary, "--dir", smallDisk(t, 128))
	c := &leaderClient{Client: p.Client()}
	c.Want("+OK", "XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM")
	c.Want("+OK", "XCFGSET", "jobs", "KEEP", "1d")
	adds := slices.Repeat([][]string{{"XADD", "jobs", "*", "f", strings.Repeat("x", 300)}}, 1000)
	add := func() (err error) {
		c.Pipeline(adds...)
		for range adds {
			err = c.Read().Err()
		}
		return err
	}
	kit.Until(t, "the reserve is reached", func() bool {
		for {
			// A snapshot that fails by a little causes MISCONF for a moment.
			if err := add(); err != nil {
				return strings.Contains(err.Error(), "stream-disk-reserve")
			}
		}
	})
	for more := true; more; {
		var acks [][]string
		reads := slices.Repeat([][]string{strings.Fields("XREADGROUP GROUP g w COUNT 1 STREAMS jobs >")}, 100)
		for _, reply := range c.runTogether(reads) {
			more = len(reply.Elems) > 0
			if more {
				acks = append(acks, kit.Words("XACK", "jobs", "g", string(reply.Elems[0].Elems[1].Elems[0].Elems[0].Text)))
			}
		}
		c.runTogether(acks)
	}
	kit.Until(t, "a snapshot has freed the log", func() bool {
		c.Do(adds[0]...) // finished entries go only while additions arrive
		return c.Number("persistence", "aof_current_size") < 16<<20
	})
	kit.Until(t, "additions work, without a finding", func() bool { return !hasFinding(c.Client, "disk") && add() == nil })
}

func TestLeaderGivesUpTransferForItsDisk(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	trio, line := trioOnDisks(t, 1024, 1024, 1024)
	c := trio.Nodes[0].Client()
	write := func(mib int) {
		for i := range mib {
			if err := addMiB(c, "MAXLEN", strconv.Itoa(40*jobsPerMiB)); err != nil {
				t.Fatalf("after %d MiB: %v", i, err)
			}
		}
	}
	trio.Nodes[2].Kill()
	write(120)
	kit.Rewrite(t, c)
	line.Set(slowlink.Shape{BitsPerSecond: 4e6})
	before := line.Bytes()
	trio.Nodes[2].Restart()
	kit.Until(t, "the transfer runs", func() bool { return line.Bytes() > before+1<<20 })
	write(1000)
	kit.Until(t, "a finding says why", func() bool { return hasFinding(c, "cannot catch up") })
	line.Set(slowlink.Shape{})
	trio.Same()
	kit.Until(t, "the finding ends", func() bool { return !hasFinding(c, "cannot catch up") })
}

func TestSmallerDiskFallsBehind(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	trio, _ := trioOnDisks(t, 1024, 1024, 64)
	c := trio.Nodes[0].Client()
	for range 90 {
		kit.Equal(t, "error", addMiB(c), nil)
	}
	kit.Until(t, "there is a finding", func() bool { return hasFinding(c, "stream-disk-reserve") })
	small := trio.Nodes[2]
	small.Client().Want("+PONG", "PING")
	small.Restart()
	kit.Equal(t, "error", addMiB(c), nil)
	kit.Equal(t, "error", kit.MountMemory(filepath.Dir(dirOnSmallDisk(small)), "1g", true), nil)
	trio.Same()
}

func TestNodesStartOnNearlyFullDisks(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	trio, _ := trioOnDisks(t, 400, 400, 400)
	c := trio.Nodes[0].Client()
	for range 40 {
		kit.Equal(t, "error", addMiB(c), nil)
	}
	for _, p := range trio.Nodes {
		p.Kill()
		dir := dirOnSmallDisk(p)
		free, _, _ := aof.DiskSpace(dir)
		kit.Equal(t, "error", os.WriteFile(dir+".other", make([]byte, free-2<<20), 0o600), nil)
		p.Restart("--auto-aof-rewrite-min-size", "1mb")
	}
	first := trio.Nodes[0]
	first.Eventually("the last snapshot failed", "INFO", "checks")
	first.Eventually(":", "XTRIM", "jobs", "MAXLEN", "0")
	c = first.Client()
	kit.Until(t, "additions work", func() bool { return addMiB(c) == nil })
	trio.Same()
}

// A full ext4 reports free blocks that not even root can have.
func TestFullExt4HasNoFreeSpace(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	p := kit.StartStreamd(t, kit.Binary)
	p.Kill()
	moveToSmallDisk(p, 200<<20)
	if err := os.WriteFile(p.GivenDir()+".other", make([]byte, 200<<20), 0o600); err == nil {
		t.Fatal("the disk is not full")
	}
	free, _, _ := aof.DiskSpace(p.GivenDir())
	kit.Equal(t, "free MiB", free>>20, 0)
}
