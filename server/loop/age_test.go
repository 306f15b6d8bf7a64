package loop_test

import (
	"net"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// TestLateWriteIsNotForwarded: a forwarding node is stopped for a while, until its clients have
// sent their writes elsewhere. When it continues, it forwards neither the write that it had read
// nor the one that waited in the kernel.
func TestLateWriteIsNotForwarded(t *testing.T) {
	suite.NeedLinux(t, "it asks the kernel whether the loop has read a socket")
	suite.Long(t, "it waits in real time")
	f := newForwarding(t, 1, "cluster-hold-timeout", "0")
	c := f.client()
	c.want("+PONG", "PING")
	conn, err := net.Dial("tcp", f.tcp)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	d := resp.NewClient(conn)
	if v, err := d.Do("PING"); err != nil || v.String() != "+PONG" {
		t.Fatal(v, err)
	}
	f.stallRound(c, "SET k read", func() {
		d.Queue("SET", "k", "unread")
		if err := d.Flush(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(1100 * time.Millisecond) // longer than commands are held and offered again
	})
	const late = "-TRYAGAIN this waited too long on its way to the leader of the shard; nothing was done"
	c.want(late)
	if v, err := d.Read(); err != nil || v.String() != late {
		t.Errorf("the other client was answered %s, %v", v, err)
	}
	f.peers[0].quiet()
	reply := make(chan string, 1)
	go func() { reply <- c.again("SET", "k", "again") }()
	f.peers[0].want("SET k again").answer(t, "+OK\r\n")
	if got := <-reply; got != "+OK" {
		t.Errorf("sent again: %s", got)
	}
}
