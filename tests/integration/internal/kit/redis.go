package kit

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// EachRedis runs a subtest with each Redis that judges our replies: the one in PATH, and in the full
// run the newest, which the variable NEW_REDIS names. An untried version judges nothing.
func EachRedis(t *testing.T, test func(t *testing.T, path string)) {
	t.Run("installed", func(t *testing.T) {
		path := suite.Tool(t, "redis-server")
		if err := suite.CheckVersion("redis-server", path); err != nil {
			t.Skip(err)
		}
		test(t, path)
	})
	t.Run("new", func(t *testing.T) {
		suite.Long(t, "the installed Redis gets the same commands")
		path := os.Getenv("NEW_REDIS")
		if path == "" {
			suite.Missing(t, "NEW_REDIS does not name the program of Redis 8.8")
		}
		if err := suite.CheckVersion("redis-server", path); err != nil {
			suite.Missing(t, err.Error())
		}
		test(t, path)
	})
}

// StartRedis starts a real redis-server.
func StartRedis(t *testing.T) *Process {
	t.Helper()
	return StartRedisAt(t, suite.Tool(t, "redis-server"))
}

// StartRedisAt starts the Redis at path.
func StartRedisAt(t *testing.T, path string) *Process {
	t.Helper()
	p := NewProcess(t, path)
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
