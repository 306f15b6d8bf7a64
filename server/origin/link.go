package origin

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"
)

// handshakeTime is how long a source may take for the TLS handshake.
const handshakeTime = 10 * time.Second

// Link follows a running Redis or Valkey, as its replicas do. Set the fields before the first use.
type Link struct {
	Addr     string      // HOST:PORT
	Unix     bool        // Addr is the path of a socket instead
	User     string      // empty: the default user
	Password string      // empty: none
	TLS      *tls.Config // nil: no TLS
	// Timeout is how long the source may be silent, a minute if it is 0. The source sends something
	// every ten seconds.
	Timeout time.Duration
	// Port and IP are the address under which the source lists this replica. If they are not set,
	// the source lists the address of the connection.
	Port int
	IP   string
	// PSYNC is the source's name for the PSYNC command, if the source has renamed it.
	PSYNC string
	// Synced means that the data up to Sink.Stored is synced to disk. WAITAOF on the source then
	// counts this replica.
	Synced bool
	// SpoolDir is the directory that buffers data which arrives faster than the sink takes it, such
	// as the writes during a snapshot. Empty means the system's directory for temporary files.
	SpoolDir string
	// SpoolRoom reports whether the files in SpoolDir may grow by the given number of bytes. If
	// not, the link reads only as fast as the sink takes data. If SpoolRoom is nil, there is no
	// limit.
	SpoolRoom func(bytes int64) bool
	// BesideOldNodes means that the sink shares its data with nodes of 0.8.0. A snapshot that they
	// cannot read then fails, so that it replaces no complete copy, and nobody takes over its rest.
	BesideOldNodes bool

	progress progress
}

func (l *Link) timeout() time.Duration {
	if l.Timeout > 0 {
		return l.Timeout
	}
	return time.Minute
}

// Follow replicates from the source over one connection. It resumes at the position from if the
// source's backlog still reaches that far. Otherwise the source sends a new snapshot.
//
// Follow returns when the connection breaks or ctx ends, but first passes everything received so
// far to the sink. The sink can stop Follow earlier by returning an error, which Follow returns
// unchanged. Any other error is the error of ctx, an UnavailableError or a RefusedError.
func (l *Link) Follow(ctx context.Context, from Position, sink Sink) error {
	conn, err := l.dial(ctx)
	if err != nil {
		return err
	}
	received := newSpool(l.SpoolDir, l.SpoolRoom)
	defer received.close()
	var running sync.WaitGroup
	defer running.Wait()
	defer received.stop()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer func() { _ = conn.Close() }()
	running.Go(func() { received.receive(conn) })

	l.progress.connect(received)
	defer l.progress.disconnect()
	c := &conversation{link: l, conn: conn, in: input{from: received}, sink: sink}
	c.acks = acks{sink: sink, send: c.send, synced: l.Synced, taken: &l.progress.taken, asked: make(chan struct{}, 1)}
	if err := c.begin(from); err != nil {
		return err
	}
	over := make(chan struct{})
	defer close(over)
	running.Go(func() { c.acks.run(over) })
	return c.follow(from.ID)
}

// connection is a connection to the source. It converts I/O errors to the errors that Follow
// returns.
type connection struct {
	net.Conn
	ctx  context.Context
	link *Link
}

// dial connects to the source.
func (l *Link) dial(ctx context.Context) (*connection, error) {
	c := &connection{ctx: ctx, link: l}
	limited, cancel := context.WithTimeout(ctx, l.timeout())
	defer cancel()
	network := "tcp"
	if l.Unix {
		network = "unix"
	}
	conn, err := new(net.Dialer).DialContext(limited, network, l.Addr)
	if err != nil {
		return nil, c.broken(err)
	}
	c.Conn = conn
	if l.TLS == nil {
		return c, nil
	}
	if err := c.shakeHands(limited); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return c, nil
}

// shakeHands performs the TLS handshake.
func (c *connection) shakeHands(ctx context.Context) error {
	config := c.link.TLS.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(c.link.Addr)
	}
	limited, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	conn := tls.Client(c.Conn, config)
	err := conn.HandshakeContext(limited)
	if errors.Is(err, context.DeadlineExceeded) { // a plain port waits for the ClientHello's line end
		return &UnavailableError{c.link.Addr, "it does not answer in TLS: perhaps this port does not speak it", err}
	}
	c.Conn = conn
	return c.broken(err)
}

func (c *connection) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.link.timeout()))
	n, err := c.Conn.Read(b)
	return n, c.broken(err)
}

func (c *connection) Write(b []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(c.link.timeout()))
	n, err := c.Conn.Write(b)
	return n, c.broken(err)
}

// broken converts a connection error to the error that Follow returns.
func (c *connection) broken(err error) error {
	if err == nil {
		return nil
	}
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
	}
	return c.link.broken(err)
}
