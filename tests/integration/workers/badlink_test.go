package workers

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// badLink is a proxy that is slow, or loses all bytes without closing a connection.
type badLink struct {
	addr    string
	perByte time.Duration
	open    atomic.Int64 // the number of connections
	drops   atomic.Int64 // an increment silences the present connections for good
	cut     atomic.Bool  // all connections are silent, new ones too

	breaks atomic.Pointer[func([]byte) bool] // reports whether a connection ends in place of these bytes
}

func startBadLink(t *testing.T, serverAddr string, perByte time.Duration) *badLink {
	listener := kit.Must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = listener.Close() })
	l := &badLink{addr: listener.Addr().String(), perByte: perByte}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			server, err := net.Dial("tcp", serverAddr)
			if err != nil {
				_ = client.Close()
				continue
			}
			drops := l.drops.Load()
			l.open.Add(1)
			go l.carry(client, server, drops)
			go func() {
				l.carry(server, client, drops)
				l.open.Add(-1)
			}()
		}
	}()
	return l
}

func (l *badLink) carry(to, from net.Conn, drops int64) {
	defer func() { _ = to.Close() }()
	buffer := make([]byte, 64<<10)
	silent := false
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if breaks := l.breaks.Load(); breaks != nil && (*breaks)(buffer[:n]) {
			return
		}
		silent = silent || l.cut.Load() || l.drops.Load() != drops
		if !silent {
			<-time.After(time.Duration(n) * l.perByte)
			_, _ = to.Write(buffer[:n]) // the other direction notices a closed connection
		}
	}
}
