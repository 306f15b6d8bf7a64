package tools

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// cuttingProxy passes connections on to p. It breaks the first one in which word passes, before the
// bytes with that word. First it calls cut.
func cuttingProxy(t *testing.T, p *kit.Process, word string, cut func()) string {
	l, err := net.Listen("unix", filepath.Join(suite.ShortDir(t), "p"))
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	var seen atomic.Int64
	pass := func(from, to net.Conn) {
		defer func() { _, _ = from.Close(), to.Close() }()
		for buf, last := make([]byte, 64<<10), []byte(nil); ; {
			n, err := from.Read(buf)
			last = append(last[max(0, len(last)-len(word)+1):], buf[:n]...)
			if bytes.Contains(last, []byte(word)) && seen.Add(1) == 1 {
				cut()
				return
			}
			if _, failed := to.Write(buf[:n]); err != nil || failed != nil {
				return
			}
		}
	}
	all.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			if server, err := net.Dial("unix", p.Sock); err == nil {
				all.Go(func() { pass(client, server) })
				all.Go(func() { pass(server, client) })
			}
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		all.Wait()
		if seen.Load() == 0 {
			t.Errorf("%q has not passed", word)
		}
	})
	return l.Addr().String()
}

func TestShellLosesAConnection(t *testing.T) {
	t.Parallel()
	const request, reply = "$4\r\n1500\r\n", "*1000\r\n" // of a transaction in the middle
	p, file := kit.StartStreamd(t, kit.Binary, "--stream-idmp-maxsize", "7"), shellFile(t, countingExport(4000))
	through := func(word, meanwhile string) string {
		c := p.Client()
		return cuttingProxy(t, p, word, func() {
			for command := range strings.SplitSeq(meanwhile, ";") {
				c.Do(strings.Fields(command)...)
			}
		})
	}
	c := p.Client()
	for _, word := range []string{request, reply} {
		for _, way := range [][2]string{{"-q", "PING"}, {"--keep-ids", "PING"}, {"-q", "XCFGSET k IDMP-DURATION 1"}} {
			c.Do("DEL", "k")
			startShell(t, through(word, way[1]), "add", "k", file, way[0]).ends(0, "")
			countsTo(t, startShell(t, p.Sock, "export", "k").ends(0, ""), 4000)
		}
	}
	wantDelayed := func(key string) {
		t.Helper()
		all := c.Do("XDELAYED", key, "COUNT", "9000").Elems
		for i, e := range all {
			if n, _ := e.Elems[1].Elems[1].Int(); n != int64(i+1) {
				t.Fatalf("delayed entry %d is %v", i+1, e)
			}
		}
		c.Want(":0", "XLEN", key)
		if len(all) != 4000 {
			t.Errorf("%d entries are delayed", len(all))
		}
	}
	for _, word := range []string{request, reply} {
		c.Do("DEL", "d")
		startShell(t, through(word, "PING"), "add", "d", file, "--delay", "1h").ends(0, "")
		wantDelayed("d")
	}
	startShell(t, through(reply, "XCFGSET e IDMP-DURATION 1"), "add", "e", file, "--delay", "1h").
		ends(1, "--skip 2000 if they were")
	startShell(t, p.Sock, "add", "e", file, "--delay", "1h", "--skip", "2000").ends(0, "")
	wantDelayed("e")
	const late = "$4\r\n3000\r\n"
	countsTo(t, startShell(t, through(late, "XADD k * n 0"), "export", "k").ends(0, ""), 4000)
	dir := t.TempDir()
	startShell(t, through(late, "XTRIM k MAXLEN 5"), "export", "k", "-o", dir+"/k.csv").ends(1, "the output lacks")
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("a failed export has left %v", left)
	}
	startShell(t, through(reply, "XCFGSET m IDMP-DURATION 1;XTRIM m MAXLEN 0"), "add", "m", file).
		ends(1, "Lines 1001 to 2000 may have been added")
}

func TestShellThroughFailover(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	const n = 20000
	c := kit.StartTrio(t, kit.PlainBinary)
	leader, text := c.Leader(), countingExport(n)
	tail := startShell(t, leader.Addr, "tail", "a", "-f")
	tail.shows("waiting for it")
	adds := []*shellRun{startShell(t, leader.Addr, "add", "a"), startShell(t, c.Follower().Addr, "add", "b", "--keep-ids")}
	other := c.Follower()
	for _, add := range adds {
		_, _ = io.WriteString(add.in, text[:len(text)/2])
	}
	leader.Kill()
	for _, add := range adds {
		_, _ = io.WriteString(add.in, text[len(text)/2:])
		_ = add.in.Close()
		add.ends(0, "")
	}
	tail.shows(`"n":"20000"`)
	_ = tail.cmd.Process.Signal(os.Interrupt)
	countsTo(t, tail.ends(0, ""), n)
	countsTo(t, startShell(t, other.Addr, "export", "a").ends(0, ""), n)
	if startShell(t, other.Addr, "export", "b").ends(0, "") != text {
		t.Error("the ids were not kept")
	}
}
