package kit

import (
	"bufio"
	"bytes"
	"crypto/sha1"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/resp"
	spec "github.com/streamd/streamd/server/command"
)

// WriteFault is a way in which a write fails when a leader dies.
type WriteFault struct {
	reply   string
	applied bool // the write takes effect nevertheless
}

var (
	RefusedWrite  = WriteFault{reply: "-TRYAGAIN the leader of the shard changed before this was done; nothing was changed\r\n"}
	DoubtfulWrite = WriteFault{reply: "-INDOUBT the leader of the shard changed before this was known to be replicated\r\n", applied: true}
)

// FaultProxy stands before a server, and fails the first write of each kind. A kind is a command, a
// script, or the list of writes in a transaction.
type FaultProxy struct {
	Addr  string
	fault WriteFault

	mu     sync.Mutex // guards failed
	failed []string   // the kinds that have had their fault
}

// StartFaultProxy starts a proxy that ends with the test, once its clients have hung up.
func StartFaultProxy(t *testing.T, server *Process, fault WriteFault) *FaultProxy {
	t.Helper()
	listener := Must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	p := &FaultProxy{Addr: listener.Addr().String(), fault: fault}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(conn, server.Addr)
		}
	}()
	return p
}

// Faults returns the kinds of writes that have failed so far.
func (p *FaultProxy) Faults() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.failed)
}

// takeFault reports whether a write is the first of its kind, and notes that it fails.
func (p *FaultProxy) takeFault(kind string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if kind == "" || slices.Contains(p.failed, kind) {
		return false
	}
	p.failed = append(p.failed, kind)
	return true
}

// serve passes on the commands of one client, each after the reply to the one before.
func (p *FaultProxy) serve(client net.Conn, serverAddr string) {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("tcp", serverAddr)
	if err != nil {
		return
	}
	defer func() { _ = server.Close() }()
	commands, over := make(chan []string), make(chan struct{})
	defer close(over)
	go func() {
		readCommands(client, commands, over)
		_ = server.Close() // else a blocked command would take a job for a client that has gone
	}()
	c := &proxiedConn{proxy: p, server: server}
	c.replies = resp.NewReader(bufio.NewReader(io.TeeReader(server, &c.received)))
	for words := range commands {
		if name := strings.ToUpper(words[0]); name == "SUBSCRIBE" || name == "PSUBSCRIBE" {
			go func() { _, _ = io.Copy(client, server) }() // from now on the server speaks unasked
			for ; words != nil; words = <-commands {
				_, _ = server.Write(resp.AppendRequest(nil, words...))
			}
			return
		}
		reply, err := c.answer(words)
		if err != nil {
			return
		}
		_, _ = io.WriteString(client, reply) // readCommands notices a client that has gone
	}
}

// readCommands sends the commands of a client until it hangs up or over is closed.
func readCommands(client net.Conn, commands chan<- []string, over <-chan struct{}) {
	defer close(commands)
	for r := resp.NewReader(bufio.NewReader(client)); ; {
		request, err := r.Read()
		if err != nil || len(request.Elems) == 0 {
			return
		}
		var words []string
		for _, word := range request.Elems {
			words = append(words, string(word.Text))
		}
		select {
		case commands <- words:
		case <-over:
			return
		}
	}
}

// proxiedConn is the connection of a FaultProxy to the server, for one client.
type proxiedConn struct {
	proxy    *FaultProxy
	server   net.Conn
	replies  *resp.Reader
	received bytes.Buffer // the bytes of the last reply
	inMulti  bool
	queued   []string   // the kinds of the writes since MULTI
	loads    [][]string // a SCRIPT LOAD for each EVAL since MULTI
}

// answer returns the server's reply to a command, or the fault.
func (c *proxiedConn) answer(words []string) (string, error) {
	kind, fault := c.kind(words), c.proxy.fault
	if !fault.applied && c.proxy.takeFault(kind) {
		if strings.EqualFold(words[0], "EXEC") {
			return fault.reply, c.discard()
		}
		return fault.reply, nil
	}
	reply, err := c.ask(words...)
	// The loss of an error or of an empty reply would do no harm, so the fault waits for another.
	harmless := err != nil || reply.Kind == '-' || reply.IsNull() || reply.Kind == '*' && len(reply.Elems) == 0
	if fault.applied && !harmless && c.proxy.takeFault(kind) {
		return fault.reply, nil
	}
	return c.received.String(), err
}

// discard ends a transaction without effect on the data. The server keeps its scripts, as a leader
// does that ran it and could not commit it. ioredis sends a script of a transaction only once.
func (c *proxiedConn) discard() error {
	for _, words := range append([][]string{{"DISCARD"}}, c.loads...) {
		if _, err := c.ask(words...); err != nil {
			return err
		}
	}
	return nil
}

func (c *proxiedConn) ask(words ...string) (resp.Value, error) {
	c.received.Reset()
	if _, err := c.server.Write(resp.AppendRequest(nil, words...)); err != nil {
		return resp.Value{}, err
	}
	return c.replies.Read()
}

// kind returns the kind of write that a command carries out, or "" if it writes nothing now.
func (c *proxiedConn) kind(words []string) string {
	kind := strings.ToUpper(words[0])
	switch kind {
	case "MULTI", "DISCARD":
		c.inMulti, c.queued, c.loads = kind == "MULTI", nil, nil
		return ""
	case "EXEC":
		c.inMulti = false
		return strings.Join(slices.Compact(c.queued), "+")
	case "EVAL":
		c.loads = append(c.loads, []string{"SCRIPT", "LOAD", words[1]})
		kind = fmt.Sprintf("script:%.4x", sha1.Sum([]byte(words[1])))
	case "EVALSHA":
		kind = fmt.Sprintf("script:%.8s", words[1])
	}
	if row, err := Commands.Find(ToArgs(words)); err != nil || row.Flags&spec.Write == 0 {
		return ""
	}
	if c.inMulti {
		c.queued = append(c.queued, kind)
		return ""
	}
	return kind
}
