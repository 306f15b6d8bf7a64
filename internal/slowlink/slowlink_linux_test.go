package slowlink

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

func TestSchedule(t *testing.T) {
	const ms = time.Millisecond
	var line Line
	line.Set(Shape{Delay: 15 * ms, BitsPerSecond: 8_000_000})
	start := time.Unix(1, 0)
	for _, step := range []struct {
		name     string
		bytes    int
		at, sent time.Duration
	}{
		{"an idle line", 3000, 0, 3 * ms},
		{"a busy line queues", 1000, ms, 4 * ms},
		{"idle time earns no credit", 2000, 100 * ms, 102 * ms},
	} {
		sent, arrives := line.schedule(start.Add(step.at), step.bytes)
		if sent.Sub(start) != step.sent || arrives.Sub(sent) != 15*ms {
			t.Errorf("%s: sent after %v, arrives after %v", step.name, sent.Sub(start), arrives.Sub(start))
		}
	}
}

// connected returns both ends of a connection through a proxy.
func connected(t *testing.T, out, back *Line) (p *Proxy, client, server net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	near, server := net.Pipe()
	p = Start(l, func(context.Context, net.Addr) (Route, error) { return Route{near, out, back}, nil })
	t.Cleanup(p.Close)
	client, err = net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return p, client, server
}

// TestDataArrivesBeforeTheHangUp checks only a lower bound of the time, which holds on a busy
// machine too.
func TestDataArrivesBeforeTheHangUp(t *testing.T) {
	var out, back Line
	back.Set(Shape{Delay: 20 * time.Millisecond, BitsPerSecond: 200_000_000})
	_, client, server := connected(t, &out, &back)
	want := make([]byte, 1_000_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	began := time.Now()
	go func() {
		_, _ = server.Write(want)
		_ = server.Close()
	}()
	got, err := io.ReadAll(client)
	if err != nil || !bytes.Equal(got, want) || back.Bytes() != int64(len(want)) || out.Bytes() != 0 {
		t.Errorf("%d bytes arrived, and the lines count %d and %d: %v", len(got), out.Bytes(), back.Bytes(), err)
	}
	if took := time.Since(began); took < 60*time.Millisecond {
		t.Errorf("the data arrived after only %v", took)
	}
}

func TestCloseEndsABlockedConnection(t *testing.T) {
	p, client, server := connected(t, new(Line), new(Line))
	if _, err := client.Write([]byte("more than the server reads")); err != nil {
		t.Fatal(err)
	}
	if _, err := server.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	p.Close()
	if _, err := client.Read(make([]byte, 1)); err == nil {
		t.Error("the connection is still open")
	}
}
