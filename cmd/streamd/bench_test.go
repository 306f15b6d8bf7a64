package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/tests/suite"
)

// serveBench starts a server and returns the path of its socket.
func serveBench(t *testing.T) string {
	t.Helper()
	sock, stop := startServer(t, suite.ShortDir(t), "requirepass secret")
	t.Cleanup(stop)
	return sock
}

// TestBenchAdvice: what a bench meets first when its servers are not there is said with what to do.
func TestBenchAdvice(t *testing.T) {
	for _, tt := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"bench", "xadd", "--addr", "127.0.0.1:1"}, 1, "Start a server there"},
		{[]string{"bench", "suite", "--redis", "nosuch-redis-server"}, 2, "Install it, or name another program"},
	} {
		if code, _, stderr := streamd(tt.args...); code != tt.code || !strings.Contains(stderr, tt.want) {
			t.Errorf("streamd %q: code %d, printed %q, want %d and %q", tt.args, code, stderr, tt.code, tt.want)
		}
	}
}

func TestBenchCommand(t *testing.T) {
	suite.NeedProc(t) // bench runs on Linux only
	sock := serveBench(t)
	code, stdout, stderr := streamd("bench")
	for _, l := range bench.Loads() {
		if code != 0 || !strings.Contains(stdout, l.Name+" ") || !strings.Contains(stdout, l.Summary) {
			t.Errorf("bench does not list %s: code %d, %q, %q", l.Name, code, stdout, stderr)
		}
	}
	file := filepath.Join(t.TempDir(), "result.json")
	// measure takes longer and longer until each round has ended a batch, however busy the machine.
	measure := func(args ...string) (c bench.Comparison) {
		t.Helper()
		for d := 50 * time.Millisecond; d < time.Minute; d *= 4 {
			code, stdout, stderr = streamd(append(args, "--addr", sock, "--password", "secret", "--warm", "0s", "--time", d.String())...)
			text, err := []byte(stdout), error(nil)
			if slices.Contains(args, file) {
				text, err = os.ReadFile(file)
			}
			if err = errors.Join(err, json.Unmarshal(text, &c)); code != 0 || err != nil {
				t.Fatalf("%v: code %d, %v, %q", args, code, err, stderr)
			}
			if !slices.ContainsFunc(slices.Concat(c.Results...), func(r bench.Result) bool { return r.Ops == 0 }) {
				return c
			}
		}
		t.Fatalf("%v has counted nothing: %+v", args, c)
		return c
	}
	c := measure("bench", "xadd", "-c", "2", "-P", "3", "--vs", sock, "--rounds", "2", "--json", file)
	for _, want := range []string{"xadd: 2 connections, pipeline 3, ", "streamd ", "ops/s", "server CPU", "median of 2 rounds", "× as many"} {
		if stderr != "" || !strings.Contains(stdout, want) {
			t.Errorf("%q, printed %q, want %q", stderr, stdout, want)
		}
	}
	if c.Rounds != 2 || len(c.Results) != 2 || c.Spec.Pipeline != 3 {
		t.Errorf("%+v", c)
	}
	if c = measure("bench", "drain", "--entries", "1000", "--json", "-"); c.Spec.Load != "drain" || c.Medians[0].Ops == 0 {
		t.Errorf("%+v", c)
	}
}

func TestBenchCommandRefuses(t *testing.T) {
	suite.NeedProc(t) // bench runs on Linux only
	sock := serveBench(t)
	for _, tt := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"bench", "nosuch"}, 2, `there is no load "nosuch"`},
		{[]string{"bench", "--vs", "h:1"}, 2, "name a load, as in: streamd bench xadd --vs h:1"},
		{[]string{"bench", "summary", "--only", "due", "--out", "page.md"}, 2, "leave out --only"},
		{[]string{"bench", "summary", "--nats", "nosuch-nats"}, 2, "--nats needs the path"},
		{[]string{"bench", "xadd", "--turn", "3"}, 2, "unknown flag: --turn"},
		{[]string{"bench", "xadd", "--conns", "-3"}, 2, "conns must be more than 0"},
		{[]string{"bench", "xadd", "--time", "0s"}, 2, "must be more than 0"},
		{[]string{"bench", "xadd", "--addr", "7001"}, 2, `"7001" is not an address`},
		{[]string{"bench", "xadd", "--addr", "127.0.0.1:1"}, 1, "no server can be reached at 127.0.0.1:1: connection refused"},
		{[]string{"bench", "xadd", "--addr", sock}, 1, "asks for a password: give --password"},
		{[]string{"bench", "xadd", "--addr", sock, "--password", "wrong"}, 1, "WRONGPASS"},
		{[]string{"bench", "xadd", "--addr", sock, "--password", "secret", "--pid", "4194305"}, 1, "there is no process 4194305"},
		{[]string{"bench", "e2e", "--addr", sock, "--password", "secret", "--rate", "0.5"}, 1, "rate: less than 1 a second"},
	} {
		code, stdout, stderr := streamd(tt.args...)
		if code != tt.code || !strings.Contains(stderr, tt.want) {
			t.Errorf("streamd %q: code %d, want %d; printed %q, %q, want %q", tt.args, code, tt.code, stdout, stderr, tt.want)
		}
	}
}
