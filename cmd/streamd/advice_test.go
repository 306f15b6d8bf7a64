package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/tests/suite"
)

// TestExitOfRemovedNode: a removed node ends with the exit code after which the service unit does
// not start it again.
func TestExitOfRemovedNode(t *testing.T) {
	err := fmt.Errorf("start: %w", &cluster.RemovedError{Node: "n"})
	code := exitCode(err)
	unit, readErr := os.ReadFile("../../packaging/streamd.service")
	if readErr != nil {
		t.Fatal(readErr)
	}
	want := fmt.Sprintf("\nRestartPreventExitStatus=%d\n", code)
	if code == exitCode(errors.New("any other")) || !strings.Contains(string(unit), want) {
		t.Errorf("exit code %d, which the unit does not know", code)
	}
}

// TestDataOfNewerStreamd: an old program that is started on data of a newer one says so, and does
// not call the data damaged.
func TestDataOfNewerStreamd(t *testing.T) {
	dir := suite.ShortDir(t)
	data := filepath.Join(dir, "data")
	serveOnce(t, dir, []string{"SET", "k", "v"})
	log, _, err := aof.Open(aof.Options{Dir: data}, func(io.Reader, uint64) error { return nil }, func([]byte, uint64) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	_, err = log.Append([]byte{39, 1, 0, 2, 0})
	err = errors.Join(err, log.Close())
	if err != nil {
		t.Fatal(err)
	}
	segments, err := filepath.Glob(filepath.Join(data, "*.log"))
	if err != nil || len(segments) != 1 {
		t.Fatal(segments, err)
	}
	for _, args := range [][]string{{"inspect", segments[0]}, {"--dir", data, "--port", "0"}} {
		code, stdout, stderr := streamd(args...)
		if code != 1 || !strings.Contains(stderr, "written by a newer streamd: operation kind 39") ||
			!strings.Contains(stderr, "use the streamd that wrote it") {
			t.Errorf("%q: code %d, %s%s", args, code, stdout, stderr)
		}
	}
}
