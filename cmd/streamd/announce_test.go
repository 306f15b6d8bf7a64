package main

import (
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

func TestAnnounce(t *testing.T) {
	dir := suite.ShortDir(t)
	socket, pidfile := filepath.Join(dir, "n"), filepath.Join(dir, "pid")
	conn, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	t.Setenv("NOTIFY_SOCKET", socket)
	st, _, err := settings.Load("", nil, []settings.Pair{{Name: "supervised", Value: "systemd"}, {Name: "pidfile", Value: pidfile}})
	if err != nil {
		t.Fatal(err)
	}
	end := announce(st, slog.New(slog.DiscardHandler))
	heard := make([]byte, 100)
	if n, _, err := conn.ReadFrom(heard); err != nil || string(heard[:n]) != "READY=1" {
		t.Errorf("systemd hears %q, %v", heard[:n], err)
	}
	if text, err := os.ReadFile(pidfile); err != nil || strings.TrimSpace(string(text)) != strconv.Itoa(os.Getpid()) {
		t.Errorf("pidfile %q, %v", text, err)
	}
	end()
	if _, err := os.Stat(pidfile); !os.IsNotExist(err) {
		t.Errorf("the pidfile stays: %v", err)
	}
}
