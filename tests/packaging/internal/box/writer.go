//go:build linux

package box

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
)

// Target says how a Writer reaches the servers.
type Target struct {
	Addresses []string // IP:PORT in the box; the writer takes the next one after an error
	Password  string
	TLS       *tls.Config
}

// Writer is a client without cluster support that adds 20 entries a second to a new stream.
type Writer struct {
	Stream string

	box     *Box
	stop    func()
	conn    net.Conn
	client  *resp.Client
	numDial int

	mu         sync.Mutex // guards the fields below
	target     Target
	answered   map[string]string // the value of each entry by its id
	lastAnswer time.Time
	lastErr    error
	report     Report
}

// Report says what a Writer has met.
type Report struct {
	Answered, Failed int
	LongestGap       time.Duration // between two answered writes
	LastErrorReply   string        // empty if only connections have failed
}

// StartWriter starts a writer, and waits for its first answered writes.
func (b *Box) StartWriter(t testing.TB, target Target) *Writer {
	t.Helper()
	w := &Writer{Stream: "writer:" + rand.Text(), box: b, target: target, answered: map[string]string{}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			w.write(strconv.Itoa(n))
			<-time.After(50 * time.Millisecond)
		}
	})
	w.stop = func() {
		cancel()
		running.Wait()
		w.disconnect()
	}
	t.Cleanup(w.stop)
	w.Await(t)
	return w
}

// SetTarget changes the target of the next connection.
func (w *Writer) SetTarget(target Target) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.target = target
}

// Report returns the figures so far.
func (w *Writer) Report() Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.report
}

// Await waits until ten more writes are answered.
func (w *Writer) Await(t testing.TB) {
	t.Helper()
	goal := w.Report().Answered + 10
	wait(t, func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.report.Answered < goal {
			return fmt.Errorf("the writer gets no answers: %w", w.lastErr)
		}
		return nil
	})
}

// Check waits until writes are answered, stops the writer, and fails if an answered write is lost.
func (w *Writer) Check(t testing.TB) Report {
	t.Helper()
	w.Await(t)
	w.stop()
	var entries resp.Value
	wait(t, func() (err error) {
		entries, err = w.do("XRANGE", w.Stream, "-", "+")
		return err
	})
	lost := w.report.Answered
	for _, entry := range entries.Elems {
		if w.answered[string(entry.Elems[0].Text)] == string(entry.Elems[1].Elems[1].Text) {
			lost--
		}
	}
	if lost != 0 {
		t.Errorf("%d of %d answered writes are lost", lost, w.report.Answered)
	}
	t.Logf("writer: %+v", w.report)
	return w.report
}

func (w *Writer) write(value string) {
	id, err := w.do("XADD", w.Stream, "*", "n", value)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.lastErr = err
		w.report.Failed++
		if refusal := id.Err(); refusal != nil {
			w.report.LastErrorReply = refusal.Error()
		}
		return
	}
	if w.report.Answered > 0 {
		w.report.LongestGap = max(w.report.LongestGap, time.Since(w.lastAnswer))
	}
	w.lastAnswer = time.Now()
	w.answered[string(id.Text)] = value
	w.report.Answered++
}

func (w *Writer) do(words ...string) (resp.Value, error) {
	if w.conn == nil {
		if reply, err := w.connect(); err != nil {
			return reply, err
		}
	}
	_ = w.conn.SetDeadline(time.Now().Add(5 * time.Second)) // if this fails, so does the next call
	reply, err := w.client.Do(words...)
	if err == nil {
		err = reply.Err()
	}
	if err != nil {
		w.disconnect()
	}
	return reply, err
}

// connect returns the reply to AUTH, if there is one.
func (w *Writer) connect() (resp.Value, error) {
	w.mu.Lock()
	target := w.target
	w.mu.Unlock()
	w.numDial++
	conn, err := w.box.Dial(target.Addresses[w.numDial%len(target.Addresses)])
	if err != nil {
		return resp.Value{}, err
	}
	if target.TLS != nil {
		conn = tls.Client(conn, target.TLS)
	}
	w.conn = conn
	w.client = resp.NewClient(conn)
	if target.Password != "" {
		return w.do("AUTH", target.Password)
	}
	return resp.Value{}, nil
}

func (w *Writer) disconnect() {
	if w.conn != nil {
		_ = w.conn.Close()
		w.conn = nil
	}
}
