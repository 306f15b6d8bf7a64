package executor_test

import (
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
)

// source is a primary with the blessed key k, which sends some commands behind its snapshot.
type source struct {
	listener net.Listener
	running  sync.WaitGroup
	commands string
}

// newSource starts one. Call it before newRig, so that its connections end first.
func newSource(t *testing.T, commands ...string) *source {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &source{listener: l}
	for _, line := range commands {
		p.commands += string(resp.AppendRequest(nil, strings.Fields(line)...))
	}
	p.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		p.running.Wait()
	})
	return p
}

func (p *source) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	for r := resp.NewReader(conn); ; {
		v, err := r.Read()
		if err != nil {
			return
		}
		answer := "+OK\r\n"
		switch {
		case string(v.Elems[0].Text) == "PSYNC":
			const snapshot = "REDIS0017\xfe\x00\xf1\x00\x01k\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"
			answer = "+FULLRESYNC " + strings.Repeat("1", 40) + " 0\r\n$" + strconv.Itoa(len(snapshot)) + "\r\n" + snapshot + p.commands
		case string(v.Elems[1%len(v.Elems)].Text) == "ACK":
			continue
		}
		if _, err := io.WriteString(conn, answer); err != nil {
			return
		}
	}
}

// replicaof is the command that names the source.
func (p *source) replicaof() string {
	host, port, _ := net.SplitHostPort(p.listener.Addr().String())
	return "REPLICAOF " + host + " " + port
}

// until repeats a command until a client gets the wanted answer.
func (r *rig) until(command, want string) {
	r.t.Helper()
	got := ""
	for deadline := time.Now().Add(time.Minute); got != want; <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatalf("%s: %s, want %s", command, got, want)
		}
		r.say("until", command)
		got = r.client("until").heard()
	}
}

// TestFollowInTransaction: Sentinel sends SLAVEOF in a transaction, which cannot wait.
func TestFollowInTransaction(t *testing.T) {
	from := newSource(t, "SELECT 0", "INCR n")
	r := newRig(t)
	r.talk("a: MULTI\na: " + from.replicaof() + "\na: EXEC\na< +OK +QUEUED *1[+OK]")
	r.until("GET n", `"1"`)
	r.talk(`
		a: SET k mine
		a< -READONLY You can't write against a read only replica.
		a: MULTI
		a: SLAVEOF NO ONE
		a: EXEC
		a< +OK +QUEUED *1[+OK]`)
	r.until("SET k mine", "+OK")
	r.talk("a: ROLE\na< *3[\"master\", :0, *0[]]")
}

// TestFollowInTurn: of several sources in a row, only the last one is followed, and once.
func TestFollowInTurn(t *testing.T) {
	one, two := newSource(t, "SELECT 0", "INCR n"), newSource(t, "SELECT 0", "INCR m")
	r := newRig(t)
	all := ""
	for _, p := range []*source{one, two, one, two, one} {
		all += "MULTI\r\n" + p.replicaof() + "\r\nEXEC\r\n"
	}
	r.client("a").send([]byte(all)) // under one lock: all have come before the work of the first begins
	r.until("GET n", `"1"`)
	r.until("EXISTS m", ":0")
	if log := r.logged.take(); strings.Count(log, "finished loading the snapshot of the source") != 1 {
		t.Error("not one snapshot:\n", log)
	}
}

// TestFollowKeepsDeliveryTimes: a key whose deadline has passed, and which the source has yet to
// delete, does not make deliveries older than they are.
func TestFollowKeepsDeliveryTimes(t *testing.T) {
	from := newSource(t, "SELECT 0", "SET old v PXAT 1", "XADD s 1-1 f v", "XGROUP CREATE s g 0",
		"XCLAIM s g ann 0 1-1 TIME 1700000000000 RETRYCOUNT 1 FORCE JUSTID LASTID 1-1", "INCR n")
	r := newRig(t)
	r.say("a", from.replicaof())
	r.until("GET n", `"1"`)
	r.client("b").heard()
	r.talk("b: XPENDING s g - + 10\nb< *1[*4[\"1-1\", \"ann\", :0, :1]]")
}

// TestFollowBlessed: marks of BLESS come with the snapshot and as commands.
func TestFollowBlessed(t *testing.T) {
	from := newSource(t, "SELECT 0", "SET l v", "BLESS SET l NO-EVICT", "INCR n")
	r := newRig(t)
	r.say("a", from.replicaof())
	r.until("GET n", `"1"`)
	r.talk(`
		b: BLESS GET k
		b: BLESS GET l
		b: BLESS GET n
		b< *1["NO-EVICT"] *1["NO-EVICT"] *0[]`)
	r.say("b", "INFO stats")
	if !strings.Contains(r.client("b").heard(), `blessed_keys:2\r`) {
		t.Error("INFO does not count two keys")
	}
}

// TestFollowBeyondMaxmemory: the source decides what there is no memory for.
func TestFollowBeyondMaxmemory(t *testing.T) {
	from := newSource(t, "SELECT 0", "INCR n", "DEL k")
	r := newRig(t, "maxmemory", "1")
	r.say("a", from.replicaof())
	r.until("GET n", `"1"`)
	r.until("EXISTS k", ":0")
}
