package servertest

import (
	"net"
	"testing"

	"github.com/streamd/streamd/resp"
)

func TestStart(t *testing.T) {
	t.Setenv("STREAMD_REQUIREPASS", "ignored")
	var conn net.Conn
	t.Run("serves", func(t *testing.T) {
		var err error
		if conn, err = net.Dial("tcp", Start(t, "maxmemory 64mb")); err != nil {
			t.Fatal(err)
		}
		v, err := resp.NewClient(conn).Do("CONFIG", "GET", "maxmemory")
		if err != nil || v.String() != `*2["maxmemory", "67108864"]` {
			t.Errorf("got %v, %v", v, err)
		}
	})
	if t.Failed() {
		return
	}
	defer func() { _ = conn.Close() }()
	if v, err := resp.NewClient(conn).Do("PING"); err == nil {
		t.Errorf("the server outlives its test, and answers %v", v)
	}
}
