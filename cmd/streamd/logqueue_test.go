package main

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestStalledLogOutput: only the first line waits for a stalled output, and the lines that fit into
// the queue arrive later.
func TestStalledLogOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := io.Pipe()
		q, began := &logQueue{out: to}, time.Now()
		_, _ = io.WriteString(q, "first\n")
		for range 2 * maxQueuedLines {
			_, _ = io.WriteString(q, "next\n")
		}
		if waited := time.Since(began); waited != logWriteTimeout { // in fake time
			t.Errorf("logging took %v", waited)
		}
		go func() {
			q.wait(nil)
			_ = to.Close()
		}()
		got, _ := io.ReadAll(from)
		if want := "first\n" + strings.Repeat("next\n", maxQueuedLines); string(got) != want {
			t.Errorf("%d bytes were written, want %d", len(got), len(want))
		}
	})
}
