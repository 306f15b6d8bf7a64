package main

import (
	"errors"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

func TestReloadTellsTheResult(t *testing.T) {
	t.Setenv("RUNTIME_DIRECTORY", suite.ShortDir(t))
	t.Setenv("NOTIFY_SOCKET", "unused")
	st, _, err := settings.Load("", []string{"STREAMD_SUPERVISED=systemd"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	results := make(chan error, 2)
	results <- errors.New("a typo")
	results <- nil
	end := acceptReloads(st, slog.New(slog.DiscardHandler), func() error { return <-results })
	want := func(code int, text string) {
		t.Helper()
		got, _, stderr := streamd("reload", strconv.Itoa(os.Getpid()))
		if got != code || !strings.Contains(stderr, text) {
			t.Errorf("exit code %d, %q; want %d, %q", got, stderr, code, text)
		}
	}
	want(exitFailure, "keeps its old settings: a typo")
	want(0, "")
	end()
	want(exitFailure, "Send SIGHUP")
	t.Setenv("RUNTIME_DIRECTORY", "")
	want(exitUsage, "systemctl reload")
}
