package loop

import (
	"net"
	"syscall"
	"testing"
)

func TestStalledClientTakesLittleOfTheKernel(t *testing.T) {
	// Bytes in flight come on top of the limit, and the receiver's buffer bounds them.
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			if err := syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 64<<10); err != nil {
				t.Error(err)
			}
		})
	}}
	l, err := config.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	conn, err := net.Dial("tcp", l.Addr().String()) // nobody accepts it, so nobody reads
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	err = raw.Control(func(fd uintptr) {
		limitUnsent(int(fd))
		piece := make([]byte, pieceBytes)
		for err := error(nil); err == nil; {
			_, err = send(int(fd), piece)
		}
		if kept, err := unacknowledged(int(fd)); err != nil || kept > 2*maxUnsentBytes {
			t.Errorf("the kernel keeps %d bytes: %v", kept, err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
