package loop

import (
	"net"
	"testing"
)

func TestStalledClientTakesLittleOfTheKernel(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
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
