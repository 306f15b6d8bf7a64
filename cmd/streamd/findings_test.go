package main

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
)

// TestStatusCheck follows the advice of a finding, on a server whose clock was ahead.
func TestStatusCheck(t *testing.T) {
	var days atomic.Int64
	clock := func() time.Time { return time.Now().AddDate(0, 0, int(days.Load())) }
	sock := inprocess.Start(t, server.Options{FS: roomyDisk{crashfs.New()}, Clock: clock}).Socket
	t.Setenv("STREAMD_PORT", "0")
	t.Setenv("STREAMD_UNIXSOCKET", sock)
	run := func(line string, wantCode int, want string) {
		t.Helper()
		code, stdout, stderr := streamd(strings.Fields(line)...)
		if code != wantCode || !strings.Contains(oneBlank(stdout), want) {
			t.Errorf("%s: code %d, want %d and %q\n%s%s", line, code, wantCode, want, stdout, stderr)
		}
	}
	run("status --check", 0, "no findings")

	days.Store(30)
	a := connectTo(t, sock)
	defer a.Close()
	const set = "XSCHEDULE SET s n EVERY 1h * f v"
	for _, line := range []string{set, "RENAME s t", "SELECT 3", set, "MOVE s 4"} {
		if _, err := a.Do(strings.Fields(line)...); err != nil {
			t.Fatal(err)
		}
	}
	days.Store(0)
	run("status", 0, "run `streamd reschedule`")
	run("status --check --json", exitFindings, `"check": "schedules"`)
	run("reschedule", 0, "reset: 2")
	run("status --check --json", 0, `"findings": []`)
}

func TestCheckFailsWithoutChecks(t *testing.T) {
	if err := checkFindings(nil); err == nil || exitCode(err) != exitFailure {
		t.Errorf("a server of 0.4.0: %v", err)
	}
}
