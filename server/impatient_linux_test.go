package server

import (
	"context"
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// TestImpatient: both ends of a connection between nodes close it if sent data is not acknowledged
// for long.
func TestImpatient(t *testing.T) {
	config := net.ListenConfig{Control: impatient}
	l, err := config.Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	d := net.Dialer{Control: impatient}
	a, err := d.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = b.Close() }()
	for name, c := range map[string]net.Conn{"dialed": a, "accepted": b} {
		raw, err := c.(*net.TCPConn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		var ms int
		outside := raw.Control(func(fd uintptr) {
			ms, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
		})
		if outside != nil || err != nil {
			t.Fatal(outside, err)
		}
		if int64(ms) != peerPatience.Milliseconds() {
			t.Errorf("%s: given up after %d ms, want %v", name, ms, peerPatience)
		}
	}
}
