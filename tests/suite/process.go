package suite

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen, on a busy machine.
const Timeout = 90 * time.Second

// Log collects output that a test reads while it is written.
type Log struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Reset discards the output so far.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.Reset()
}

// Process is a program that a test has started.
type Process struct {
	*exec.Cmd
	Log  *Log          // the output for which the command had no writer
	Done chan struct{} // closed when the program has ended, and its output is complete

	t   testing.TB
	err error // valid when Done is closed
}

// Start starts a program. The caller must end it.
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{Cmd: cmd, Log: &Log{}, Done: make(chan struct{}), t: t}
	if cmd.Stdout == nil {
		cmd.Stdout = p.Log
	}
	if cmd.Stderr == nil {
		cmd.Stderr = p.Log
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.err = cmd.Wait()
		close(p.Done)
	}()
	return p
}

// Until waits for a condition. The test fails if the program ends first.
func (p *Process) Until(what string, condition func() bool) {
	p.t.Helper()
	for begin := time.Now(); !condition(); {
		select {
		case <-p.Done:
			p.t.Fatalf("%s has ended before %s:\n%s", p.Path, what, p.Log)
		case <-time.After(min(2*time.Millisecond+time.Since(begin)/20, 50*time.Millisecond)):
		}
		if time.Since(begin) > Timeout {
			p.t.Fatalf("%s: not within %v: %s\n%s", p.Path, Timeout, what, p.Log)
		}
	}
}

// Wait is Cmd.Wait, but may be called twice.
func (p *Process) Wait() error {
	<-p.Done
	return p.err
}

// Kill ends the program as kill -9 does, unless it has ended.
func (p *Process) Kill() {
	_ = p.Process.Kill()
	<-p.Done
}

// Stop sends a signal that must end the program, and returns the exit code.
func (p *Process) Stop(signal os.Signal) int {
	p.t.Helper()
	_ = p.Process.Signal(signal) // the program may have ended
	select {
	case <-p.Done:
	case <-time.After(Timeout):
		_ = p.Process.Kill()
		p.t.Fatalf("%s: no end %v after the signal %q:\n%s", p.Path, Timeout, signal, p.Log)
	}
	return p.ProcessState.ExitCode()
}

// maxTempDir is the length of the longest TMPDIR that ShortDir uses. On macOS the path of a socket
// has at most 103 bytes, and the usual TMPDIR has 49.
const maxTempDir = 60

// ShortDir is t.TempDir with a path that leaves room for the name of a unix socket.
func ShortDir(t testing.TB) string {
	t.Helper()
	parent := os.TempDir()
	if len(parent) > maxTempDir {
		parent = "/tmp"
	}
	dir, err := os.MkdirTemp(parent, "sd")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
