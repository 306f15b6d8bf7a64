//go:build linux

package torture

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	clientPort = "6379"
	peerPort   = "16379"
)

// raftGaveUp is how Raft ends a process of which it cannot save the vote.
const raftGaveUp = "\npanic: failed to save current term: "

// node is a place for a streamd: a host, a disk, and the process while there is one.
type node struct {
	*host
	name  string
	disk  *disk
	log   string // file with the output of all its lives
	flags []string

	mu      sync.Mutex
	cmd     *exec.Cmd // nil: not running
	done    chan struct{}
	paused  bool
	doomed  bool    // it may end by itself
	failed  bool    // its disk has failed
	deaths  []error // processes that ended themselves and should not have
	starts  int
	started time.Time
}

func (n *node) addr() string { return n.ip + ":" + clientPort }

func (n *node) peer() string { return n.ip + ":" + peerPort }

// start runs the program. begin is how an empty directory becomes a node; it has no effect on another.
func (n *node) start(program string, begin ...string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd != nil {
		return fmt.Errorf("%s runs already", n.name)
	}
	if err := os.MkdirAll(n.disk.data(), 0o700); err != nil {
		return err
	}
	out, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = out.Close() }()
	args := append([]string{"--cluster", "--insecure-peers", "--bind", n.ip, "--port", clientPort, "--dir", n.disk.data(),
		"--enable-debug-command", "yes", "--protected-mode", "no"}, n.flags...)
	cmd := exec.Command(program, append(args, begin...)...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = append(os.Environ(), clockEnv+"="+n.clock())
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	n.starts++
	fmt.Fprintf(out, "--- start %d of %s: %s\n", n.starts, n.name, strings.Join(cmd.Args, " "))
	if err := n.inside(cmd.Start); err != nil {
		return err
	}
	n.cmd, n.done, n.paused, n.doomed, n.started = cmd, make(chan struct{}), false, false, time.Now()
	go n.watch(cmd, n.done)
	return nil
}

// watch waits for the end of one life.
func (n *node) watch(cmd *exec.Cmd, done chan struct{}) {
	err := cmd.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd == cmd {
		n.cmd = nil
		if !n.doomed {
			n.deaths = append(n.deaths, fmt.Errorf("%s ended itself: %v", n.name, err))
		}
	}
	close(done)
}

// end sends the process a signal that ends it, and waits.
func (n *node) end(sig syscall.Signal, patience time.Duration) error {
	n.mu.Lock()
	cmd, done := n.cmd, n.done
	n.doomed = true
	if cmd != nil {
		_ = cmd.Process.Signal(sig)
		if n.paused {
			_ = cmd.Process.Signal(syscall.SIGCONT)
			n.paused = false
		}
	}
	n.mu.Unlock()
	if cmd == nil {
		return nil
	}
	select {
	case <-done:
	case <-time.After(patience):
		_ = cmd.Process.Signal(syscall.SIGQUIT) // the log tells what it was doing
		select {
		case <-done:
		case <-time.After(5 * time.Second):
			_ = cmd.Process.Kill()
			<-done
		}
		return fmt.Errorf("%s did not end within %v of %v", n.name, patience, sig)
	}
	if code := cmd.ProcessState.ExitCode(); sig == syscall.SIGTERM && code != 0 {
		return fmt.Errorf("%s ended with exit code %d after SIGTERM", n.name, code)
	}
	return nil
}

// kill is kill -9.
func (n *node) kill() { _ = n.end(syscall.SIGKILL, time.Minute) }

// stop ends the process as an operator does.
func (n *node) stop() error { return n.end(syscall.SIGTERM, 30*time.Second) }

func (n *node) running() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cmd != nil
}

// pause stops the process where it is, resume lets it go on.
func (n *node) pause() {
	for n.signal(syscall.SIGSTOP, true); !n.standsStill(); {
		wait(time.Millisecond)
	}
}

// standsStill reports whether the process is gone, or a thread has taken SIGSTOP. The other threads
// run until then, and afterwards only finish their system calls.
func (n *node) standsStill() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd == nil || !n.paused {
		return true
	}
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", n.cmd.Process.Pid))
	return len(threads) == 0 || slices.ContainsFunc(threads, func(path string) bool {
		stat, _ := os.ReadFile(path) // the thread may have ended
		return strings.Contains(string(stat), ") T ")
	})
}

func (n *node) resume() { n.signal(syscall.SIGCONT, false) }

func (n *node) signal(sig syscall.Signal, paused bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd != nil {
		_ = n.cmd.Process.Signal(sig)
		n.paused = paused
	}
}

// mayEnd tells that what comes is the end of the process, of its own will; disk: because its disk fails.
func (n *node) mayEnd(disk bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.doomed, n.failed = true, n.failed || disk
}

// ended waits for the end of the process.
func (n *node) ended(patience time.Duration) bool {
	n.mu.Lock()
	running, done := n.cmd != nil, n.done
	n.mu.Unlock()
	if !running {
		return true
	}
	select {
	case <-done:
		return true
	case <-time.After(patience):
		return false
	}
}

// lastWords tells whether the log of the node says why it ended.
func (n *node) lastWords(want string) error {
	out, err := os.ReadFile(n.log)
	if err != nil {
		return err
	}
	end := out[max(0, len(out)-3000):]
	if !bytes.Contains(end, []byte(want)) {
		return fmt.Errorf("%s ended without saying %q:\n%s", n.name, want, end)
	}
	return nil
}

// inject makes system calls of the running process fail, until stop is called or the process ends.
func (n *node) inject(calls, what string) (stop func(), err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd == nil {
		return nil, fmt.Errorf("%s does not run", n.name)
	}
	cmd := exec.Command("strace", "-f", "-qq", "-o", "/dev/null", "-p", strconv.Itoa(n.cmd.Process.Pid), "-e", "trace="+calls, "-e", "inject="+what,
		"-e", "signal=none")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	}, nil
}

// complaints are what is wrong with the lives of the process, besides what clients saw.
func (n *node) complaints() error {
	n.mu.Lock()
	err := errors.Join(n.deaths...)
	n.mu.Unlock()
	out, readErr := os.ReadFile(n.log)
	if readErr != nil {
		return errors.Join(err, readErr)
	}
	for _, bad := range []string{"WARNING: DATA RACE", "\npanic: ", "\nfatal error: ", "an unforeseen read"} {
		if at := bytes.Index(out, []byte(bad)); at >= 0 && !(n.failed && bytes.HasPrefix(out[at:], []byte(raftGaveUp))) {
			err = errors.Join(err, fmt.Errorf("%s: %s", n.name, out[at:min(at+3000, len(out))]))
		}
	}
	if err != nil {
		err = fmt.Errorf("%w\nthe end of %s:\n%s", err, filepath.Base(n.log), out[max(0, len(out)-3000):])
	}
	return err
}
