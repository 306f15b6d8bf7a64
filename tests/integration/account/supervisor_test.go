package account

import (
	"context"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const (
	restartDelay  = time.Second
	shownLogBytes = 4000
)

// supervise keeps a program running until it is stopped, and counts its exits before that.
func supervise(t *testing.T, exits *atomic.Int32, words ...string) (stop func()) {
	log := logOnFailure(t, words[0])
	return inBackground(t, func(ctx context.Context) {
		for ctx.Err() == nil {
			cmd := exec.CommandContext(ctx, words[0], words[1:]...)
			cmd.Stdout = log
			cmd.Stderr = log
			cmd.SysProcAttr = kit.EndsWithTest(syscall.SysProcAttr{Setpgid: true})
			cmd.WaitDelay = 100 * time.Millisecond // its children may keep the log open
			err := cmd.Run()
			if cmd.Process != nil {
				_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
			}
			if ctx.Err() == nil {
				exits.Add(1)
				t.Logf("%s has ended: %v", words[0], err)
			}
			kit.Pause(ctx, restartDelay)
		}
	})
}

// inBackground runs f in a goroutine, until stop or the end of the test cancels its context.
func inBackground(t *testing.T, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// logOnFailure returns a log whose end is shown if the test fails.
func logOnFailure(t *testing.T, name string) *suite.Log {
	log := new(suite.Log)
	t.Cleanup(func() {
		if text := log.String(); t.Failed() && text != "" {
			t.Logf("%s:\n%s", name, text[max(0, len(text)-shownLogBytes):])
		}
	})
	return log
}
