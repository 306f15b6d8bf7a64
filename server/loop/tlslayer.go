package loop

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/server/session"
)

const (
	// maxRecord is the longest TLS record with its header. A record layer may buffer this much of
	// an incomplete record.
	maxRecord = recordHeader + 16<<10 + 2<<10
	// recordHeader is the size of a record's header: type, version, and a length of two bytes.
	recordHeader = 5
	// sealedAtOnce is how much output is encrypted at a time. It makes three records, which fit
	// into a recycled output buffer.
	sealedAtOnce = 48 << 10
)

// tlsLayer encrypts a socket of the loop. A nil tlsLayer passes the data on without encryption.
// Only the goroutine of its loop or relay uses it.
//
// crypto/tls expects a connection on which it can block. Here it gets memory instead (tlsWire): the
// loop puts received data there before crypto/tls reads, and sends the written data afterwards.
// When no data is left, crypto/tls gets errMore, which it treats as a temporary network error and
// does not remember.
type tlsLayer struct {
	conn  *tls.Conn
	wire  tlsWire
	taken int   // bytes of output that are encrypted, but not sent completely
	ended error // why no more input will come: io.EOF or another error; nil: more may come
}

// receive calls receive(2) and decrypts the data. p must have room for more than maxRecord bytes.
// Then all received records fit into p, and no data is left waiting that the poller would not
// report. At the end of the connection receive returns 0 bytes and no error, and the method over
// returns true.
func (t *tlsLayer) receive(s *scratch, fd int, p []byte) (int, error) {
	if t == nil {
		return receive(fd, p)
	}
	if t.ended != nil {
		return 0, nil
	}
	if s.sealed == nil {
		s.sealed = make([]byte, readBytes)
	}
	n, err := receive(fd, s.sealed[:min(len(p)-maxRecord, len(s.sealed))])
	if n == 0 {
		return 0, err
	}
	t.wire.in = s.sealed[:n]
	total := 0
	for len(t.wire.in) > 0 && t.ended == nil {
		n, err := t.conn.Read(p[total:])
		total += n
		if err != nil && !errors.Is(err, errMore) {
			t.ended = err
		}
	}
	t.wire.in = nil
	if t.taken == 0 && t.wire.unsent() { // the record layer had to answer
		_ = t.flush(s, fd) // the rest is sent with the next output
	}
	if total == 0 && t.ended == nil {
		return 0, unix.EAGAIN // only a part of a record has come
	}
	return total, nil
}

// over reports whether the other side has ended the connection, or the connection is broken.
func (t *tlsLayer) over() bool { return t != nil && t.ended != nil }

// send encrypts p and sends it. Encrypted data cannot be taken back. So after EAGAIN, p must begin
// with the same bytes again; these bytes count as sent once all their records have been sent.
func (t *tlsLayer) send(s *scratch, fd int, p []byte) (int, error) {
	if t == nil {
		return send(fd, p)
	}
	if t.taken == 0 {
		if t.wire.out == nil {
			t.wire.out = s.outBuffer()
		}
		n, err := t.conn.Write(p[:min(len(p), sealedAtOnce)])
		if err != nil {
			return 0, err
		}
		t.taken = n
	}
	if err := t.flush(s, fd); err != nil {
		return 0, err
	}
	n := t.taken
	t.taken = 0
	return n, nil
}

// commonName returns the common name of the other side's certificate, "" if there is none.
func (t *tlsLayer) commonName() string {
	if t == nil {
		return ""
	}
	state := t.conn.ConnectionState()
	shown := state.PeerCertificates
	if len(shown) == 0 || state.ServerName == relayServerName {
		return ""
	}
	return shown[0].Subject.CommonName
}

// shakeHands begins the TLS handshake with another node. Until it ends, the loop does not use the
// socket.
func (x *upstreamConn) shakeHands() {
	l := x.l
	fd, err := unix.FcntlInt(uintptr(x.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		x.fail(err)
		return
	}
	delete(l.upstreams, x.fd)
	l.poller.remove(x.fd) // epoll would go on reporting the duplicate
	l.poller.close(x.fd)
	x.fd = -1
	l.shakes.start(fd, true, l.certs.Client, l.turns, x.shaken)
}

// shaken takes the result of the handshake.
func (x *upstreamConn) shaken(h *handshake) {
	switch {
	case h.err != nil:
		x.fail(h.err)
		return
	case x.closed: // the connection is no longer needed
		_ = unix.Close(h.fd)
		return
	}
	x.fd, x.tls, x.connected, x.events = h.fd, h.layer, true, readable|halfEnded
	x.l.secureDials[x.node]--
	x.l.upstreams[x.fd] = x
	if err := x.l.poller.add(x.fd, x.events); err != nil {
		x.fail(err)
		return
	}
	x.flush()
}

// noteTLSFailure records that a tls-port cannot be reached, or that one of the two nodes has refused
// the other's certificate. A slow handshake, or a connection that breaks after it, must never lead
// to plain text.
func (x *upstreamConn) noteTLSFailure() {
	err := x.failed
	if x.tls != nil && x.tls.ended != nil { // with TLS 1.3, a refusal comes after the handshake
		err = x.tls.ended
	}
	alert, _ := errors.AsType[*net.OpError](err)
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	refused := unverified || alert != nil && alert.Op == "remote error"
	unreachable := !x.connected && slices.ContainsFunc(unreachableErrors, func(e error) bool { return errors.Is(err, e) })
	if login, ok := errors.AsType[refusedUpstream](x.failed); ok && strings.HasPrefix(login.text, "WRONGPASS") {
		err = login
		unreachable = true // the announced port leads to another node
	}
	if !x.safe || x.id != 0 || !refused && !unreachable {
		return
	}
	n := x.l.node
	if n.TLSFailures == nil {
		n.TLSFailures = map[string]session.TLSFailure{}
	}
	n.TLSFailures[x.node] = session.TLSFailure{Reason: fmt.Sprintf("%.200s", err), At: time.Now(), Unreachable: unreachable}
}

// unreachableErrors come from a port that is closed, behind a firewall, or behind a proxy that
// hangs up.
var unreachableErrors = []error{errDialTimeout, unix.ECONNREFUSED, unix.EHOSTUNREACH, unix.ECONNRESET, io.EOF}

// gone returns how many bytes the other node may have received.
func (x *upstreamConn) gone() int64 { return x.left + x.tls.begun() }

// trouble returns the error that broke the connection, "" if there was none.
func (t *tlsLayer) trouble() string {
	if t == nil || t.ended == nil || errors.Is(t.ended, io.EOF) {
		return ""
	}
	return "TLS: " + strings.TrimPrefix(t.ended.Error(), "tls: ")
}

// begun returns how many bytes send has encrypted but not yet counted as sent. The other side may
// have received them already.
func (t *tlsLayer) begun() int64 {
	if t == nil {
		return 0
	}
	return int64(t.taken)
}

// flush sends the encrypted records.
func (t *tlsLayer) flush(s *scratch, fd int) error {
	w := &t.wire
	for w.unsent() {
		n, err := send(fd, w.out[w.sent:])
		w.sent += n
		if err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
	}
	s.recycle(w.out)
	w.out, w.sent = nil, 0
	return nil
}

// close announces the end of the connection, if the socket accepts the announcement. The caller
// closes the socket.
func (t *tlsLayer) close(s *scratch, fd int) {
	if t == nil {
		return
	}
	if t.taken == 0 { // else the announcement would follow an incomplete record
		_ = t.conn.CloseWrite() // writes only to memory
		_ = t.flush(s, fd)      // the other side may be gone
	}
	t.wire.out = nil
}

// errMore is the error that tlsWire.Read returns when no received data is left.
var errMore net.Error = moreError{}

type moreError struct{}

func (moreError) Error() string   { return "more is to come" }
func (moreError) Timeout() bool   { return true }
func (moreError) Temporary() bool { return true } // crypto/tls remembers all other errors

// tlsWire is the connection that a tls.Conn uses: the socket during the handshake, and memory
// afterwards.
//
// Read returns data of one record at a time, so the tls.Conn never buffers the beginning of the
// next record. It therefore has no unread data when the handshake ends, and the loop can take over
// the socket.
type tlsWire struct {
	socket net.Conn // during the handshake; nil afterwards
	turns  turns    // limits the handshakes that compute at the same time

	in   []byte // received data, not read yet
	out  []byte // encrypted records; out[sent:] is not sent yet
	sent int

	head [recordHeader]byte // header of the record under way
	got  int                // bytes of the header that were read
	left int                // bytes of the record that were not read yet
}

func (w *tlsWire) unsent() bool { return w.sent < len(w.out) }

// Read returns data up to the end of the present record's header or body.
func (w *tlsWire) Read(p []byte) (int, error) {
	if w.got == recordHeader && w.left == 0 {
		w.got = 0
	}
	limit := w.left
	if w.got < recordHeader {
		limit = recordHeader - w.got
	}
	n, err := w.take(p[:min(limit, len(p))])
	if w.got == recordHeader {
		w.left -= n
		return n, err
	}
	copy(w.head[w.got:], p[:n])
	w.got += n
	if w.got == recordHeader {
		w.left = int(w.head[3])<<8 | int(w.head[4])
	}
	return n, err
}

func (w *tlsWire) take(p []byte) (int, error) {
	if w.socket != nil {
		w.turns.end()
		defer w.turns.begin()
		return w.socket.Read(p)
	}
	if len(w.in) == 0 {
		return 0, errMore
	}
	n := copy(p, w.in)
	w.in = w.in[n:]
	return n, nil
}

func (w *tlsWire) Write(p []byte) (int, error) {
	if w.socket != nil {
		return w.socket.Write(p)
	}
	w.out = append(w.out, p...)
	return len(p), nil
}

// Close does nothing, because the owner of the socket closes it.
func (w *tlsWire) Close() error { return nil }

// LocalAddr and the methods below complete net.Conn. crypto/tls does not need them.
func (w *tlsWire) LocalAddr() net.Addr              { return nil }
func (w *tlsWire) RemoteAddr() net.Addr             { return nil }
func (w *tlsWire) SetDeadline(time.Time) error      { return nil }
func (w *tlsWire) SetReadDeadline(time.Time) error  { return nil }
func (w *tlsWire) SetWriteDeadline(time.Time) error { return nil }
