package kit

import (
	"net"
	"strings"
	"testing"
)

// StartRedis starts a real redis-server.
func StartRedis(t *testing.T) *Process {
	t.Helper()
	p := NewProcess(t, Tool(t, "redis-server"))
	p.Args = []string{"--port", "0", "--unixsocket", p.Sock, "--dir", p.Dir, "--save", "", "--appendonly", "no",
		"--enable-debug-command", "yes"}
	return p.Launch()
}

// StartSource starts a Redis or Valkey that streamd can follow.
func StartSource(t *testing.T, path string) *Process {
	p := NewProcess(t, path)
	p.Addr = FreeAddr(t)
	_, port, _ := net.SplitHostPort(p.Addr)
	p.Args = []string{
		"--port", port, "--unixsocket", p.Sock, "--dir", p.Dir,
		"--save", "", "--appendonly", "yes", "--appendfsync", "always",
		"--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "256mb",
	}
	return p.Launch()
}

// ReplicaOf returns the words of REPLICAOF that name p.
func (p *Process) ReplicaOf() []string {
	host, port, _ := net.SplitHostPort(p.Addr)
	return []string{"REPLICAOF", host, port}
}

// CaughtUp waits until a follower has stored everything that the source did.
func CaughtUp(t *testing.T, source, follower *Client) {
	t.Helper()
	Until(t, "the follower has all", func() bool {
		if !strings.Contains(string(follower.Do("INFO", "replication").Text), "master_link_status:up") {
			return false
		}
		source.Do("SET", "caught up", "?")
		n, _ := source.Do("WAIT", "1", "100").Int()
		return n == 1 && follower.Do("EXISTS", "caught up").String() == ":1"
	})
}
