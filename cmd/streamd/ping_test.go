package main

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// TestPing: ping finds the server with the settings that the server was started with, as in a
// container.
func TestPing(t *testing.T) {
	dir := suite.ShortDir(t)
	sock, stop := startServer(t, dir, "requirepass secret")
	defer stop()
	ping := func(code int, want string, args ...string) {
		t.Helper()
		if got, stdout, stderr := streamd(append([]string{"ping"}, args...)...); got != code || !strings.Contains(stdout+stderr, want) {
			t.Errorf("streamd ping %q: code %d, want %d; %s%s", args, got, code, stdout, stderr)
		}
	}
	t.Setenv("STREAMD_PORT", "0")
	t.Setenv("STREAMD_UNIXSOCKET", sock)
	ping(exitFailure, "asks for a password")
	ping(0, "PONG", "--alive")
	t.Setenv("STREAMD_REQUIREPASS", "secret")
	ping(0, "PONG")
	ping(exitFailure, "WRONGPASS", "--password", "wrong")

	file := filepath.Join(dir, "a.conf")
	if err := os.WriteFile(file, []byte("port 0\nunixsocket "+sock+"\nrequirepass secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("STREAMD_UNIXSOCKET", "")
	t.Setenv("STREAMD_REQUIREPASS", "")
	if err := os.Unsetenv("STREAMD_UNIXSOCKET"); err != nil {
		t.Fatal(err)
	}
	if err := os.Unsetenv("STREAMD_REQUIREPASS"); err != nil {
		t.Fatal(err)
	}
	ping(0, "PONG", file)
	ping(exitUsage, "give --addr or a configuration file", file, "--addr", "h:1")
	ping(exitUsage, "is not an address", "--addr", "7001")

	code, stdout, stderr := streamd("status", file, "--json")
	var s serverStatus
	if err := json.Unmarshal([]byte(stdout), &s); err != nil || code != 0 || !s.Ready || s.ClientsMax == 0 || s.Cluster != nil {
		t.Errorf("status: code %d, %v, %+v, %s", code, err, s, stderr)
	}
	if code, stdout, _ := streamd("status", file); code != 0 || !strings.Contains(stdout, "server   ready\n") {
		t.Errorf("status: code %d, %s", code, stdout)
	}
}

// TestPingHanging pings a port that accepts connections and never answers.
func TestPingHanging(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	code, _, stderr := streamd("ping", "--timeout", "50ms", "--addr", listener.Addr().String())
	if code != exitFailure || !strings.Contains(stderr, "has not answered in time") {
		t.Errorf("code %d, %s", code, stderr)
	}
}

// TestPingEncrypted pings a server that has a TLS port only. The certificate in the settings is
// accepted although it names another host.
func TestPingEncrypted(t *testing.T) {
	dir := suite.ShortDir(t)
	ca, err := peer.NewAuthority("test", time.Now())
	if err == nil {
		err = ca.Save(dir)
	}
	if err == nil {
		err = ca.SaveServer(dir, "server", []string{"streams.example"}, time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	port := strconv.Itoa(suite.FreePort(t))
	lines := []string{
		"tls-port " + port, "tls-cert-file " + filepath.Join(dir, "server.crt"), "tls-key-file " + filepath.Join(dir, "server.key"),
		"tls-ca-cert-file " + filepath.Join(dir, "ca.crt"), "tls-auth-clients no",
	}
	startServer(t, dir, lines...)
	text := "port 0\n" + strings.Join(lines, "\n") + "\n"
	file := filepath.Join(dir, "a.conf")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, stdout, stderr := streamd("ping", file); code != 0 {
		t.Errorf("code %d, %s%s", code, stdout, stderr)
	}
}

// TestPingUnready pings fake servers: some that are loading, and some of another kind.
func TestPingUnready(t *testing.T) {
	for _, tt := range []struct {
		ping, info string
		code       int
		want       string
	}{
		{"-" + string(resp.ErrLoading), "ready:0\r\nnot_ready_because:it loads its data\r\n", exitUnready, "not ready: it loads its data"},
		{"+PONG", "ready:1\r\nnot_ready_because:\r\n", 0, "PONG"},
		{"+PONG", "", 0, "PONG"}, // release 0.1.0
		{"-MISCONF the disk is full", "", exitFailure, "MISCONF"},
		{
			"-MISCONF the disk is full",
			"streamd_version:9\r\nready:0\r\nnot_ready_because:it refuses writes\r\n",
			exitUnready,
			"not ready: it refuses writes",
		},
		{"+PONG", "redis_version:7.2.4\r\n", exitFailure, "is a Redis 7.2.4, not streamd"},
		{"+PONG", "redis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:9.1.0\r\n", exitFailure, "is a Valkey 9.1.0, not streamd"},
		{"+PONG", "redis_version:7.2.4\r\nredis_mode:sentinel\r\n", exitFailure, "is a Redis Sentinel 7.2.4"},
		{"HTTP/1.1 400 Bad Request", "", exitFailure, "is a web server"},
		{"\x15\x03\x01\x00\x02\x02\x46", "", exitFailure, "speaks TLS: give --tls"},
		{"ERROR", "", exitFailure, `does not speak the Redis protocol: it answered "ERROR"`},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			c, err := l.Accept()
			if err != nil {
				return
			}
			defer func() { _ = c.Close() }()
			buf := make([]byte, 1000)
			for _, answer := range []string{tt.ping + "\r\n", fmt.Sprintf("$%d\r\n%s\r\n", len(tt.info), tt.info)} {
				if _, err := c.Read(buf); err != nil {
					return
				}
				if _, err := c.Write([]byte(answer)); err != nil {
					return
				}
			}
		}()
		code, stdout, stderr := streamd("ping", "--addr", l.Addr().String())
		_ = l.Close()
		if code != tt.code || !strings.Contains(stdout+stderr, tt.want) {
			t.Errorf("%s: code %d, want %d; %s%s", tt.ping, code, tt.code, stdout, stderr)
		}
	}
}
