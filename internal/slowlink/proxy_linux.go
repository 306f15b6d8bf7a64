package slowlink

import (
	"bytes"
	"context"
	"net"
	"sync"
	"time"
)

const (
	chunkBytes = 64 << 10
	// maxChunks bounds the data that is on its way in one direction of a connection.
	maxChunks = 1024
	// maxQueueTime is how far a connection may fill a Line in advance, like the buffer of a router.
	maxQueueTime = 20 * time.Millisecond
)

// Route is the way of one connection.
type Route struct {
	Server    net.Conn
	Out, Back *Line // to the server, and from it
}

// Proxy forwards the connections of a listener.
type Proxy struct {
	listener net.Listener
	cancel   context.CancelFunc
	running  sync.WaitGroup
}

// Start serves a listener until Close. It calls connect for each client, and hangs up on the client
// if that fails.
func Start(l net.Listener, connect func(ctx context.Context, client net.Addr) (Route, error)) *Proxy {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Proxy{listener: l, cancel: cancel}
	p.running.Go(func() {
		defer func() { _ = l.Close() }()
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() {
				defer func() { _ = client.Close() }()
				if route, err := connect(ctx, client.RemoteAddr()); err == nil {
					route.forward(ctx, client)
				}
			})
		}
	})
	return p
}

// Close closes the listener and all connections. It may be called twice.
func (p *Proxy) Close() {
	p.cancel()
	_ = p.listener.Close()
	p.running.Wait()
}

// forward carries both directions until ctx ends, or one side has hung up and its data has arrived.
func (r Route) forward(ctx context.Context, client net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var running sync.WaitGroup
	carry := func(from, to net.Conn, line *Line) {
		chunks := make(chan chunk, maxChunks)
		running.Go(func() { receive(ctx, from, line, chunks) })
		running.Go(func() {
			deliver(chunks, to)
			cancel()
		})
	}
	carry(client, r.Server, r.Out)
	carry(r.Server, client, r.Back)
	<-ctx.Done()
	_ = client.Close()
	_ = r.Server.Close()
	running.Wait()
}

// chunk is the result of one read.
type chunk struct {
	data    []byte
	arrives time.Time
}

// receive reads as fast as the line sends, and closes chunks at the end.
func receive(ctx context.Context, from net.Conn, line *Line, chunks chan<- chunk) {
	defer close(chunks)
	buf := make([]byte, chunkBytes)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		sent, arrives := line.schedule(time.Now(), n)
		select {
		case chunks <- chunk{bytes.Clone(buf[:n]), arrives}:
		case <-ctx.Done():
			return
		}
		time.Sleep(time.Until(sent) - maxQueueTime)
	}
}

// deliver writes each chunk when it arrives. It stops at the first error.
func deliver(chunks <-chan chunk, to net.Conn) {
	t, err := newTimer()
	if err != nil {
		return
	}
	defer t.close()
	for c := range chunks {
		if t.sleepUntil(c.arrives) != nil {
			return
		}
		if _, err := to.Write(c.data); err != nil {
			return
		}
	}
}
