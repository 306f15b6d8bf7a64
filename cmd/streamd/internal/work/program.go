package work

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// killAfter is the time between SIGTERM and SIGKILL. It is shorter than the time for which package
// queue waits for a cancelled handler.
const killAfter = 2 * time.Second

// signalSpread is the time within which a service manager has signalled all processes of a service.
const signalSpread = 100 * time.Millisecond

// Program is a command line. Concurrent runs share Stdout and Stderr.
type Program struct {
	Args           []string
	Stdout, Stderr io.Writer
	Attr           syscall.SysProcAttr // run sets the process group in a copy
	Env            []string            // nil: that of this process

	stopping <-chan struct{} // closed when the worker has got its signal to stop
}

// exitError is the failure of a program that has run. Its text becomes the message's error.
type exitError struct {
	code   int // -1 after a signal
	status string
	stderr string // the end of standard error
}

func (e *exitError) Error() string {
	if e.code < 0 && e.stderr != "" {
		return e.status + "\n" + e.stderr
	}
	return cmp.Or(e.stderr, e.status)
}

// run runs the program once, in a process group of its own: Ctrl-C at a terminal does not reach
// it, and its children end with it. Any other error than an *exitError means that it did not start.
func (p *Program) run(ctx context.Context, input []byte) error {
	attr := p.Attr
	guard, err := startGuard()
	if err != nil {
		return err
	}
	endGuard := sync.OnceValue(guard.end)
	defer endGuard()
	attr.Setpgid, attr.Pgid = true, guard.group
	cmd := exec.Command(p.Args[0], p.Args[1:]...)
	cmd.Env = p.Env
	// With a pipe of exec's own, Wait would wait for all children that have inherited it.
	stderr, stderrEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer func() { _ = stderr.Close() }()
	cmd.SysProcAttr, cmd.Stdout, cmd.Stderr = &attr, p.Stdout, stderrEnd
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	_ = stderrEnd.Close()
	if err != nil {
		return err
	}
	go func() {
		_, _ = stdin.Write(input) // the program need not read it; Wait ends this write
		_ = stdin.Close()
	}()
	end := make(chan string, 1)
	go func() { end <- copyKeepingEnd(p.Stderr, stderr) }()

	signalled := wait(ctx, cmd, cmp.Or(guard.group, cmd.Process.Pid))
	interrupted := !signalled && p.signalledWithWorker(endGuard)
	endGuard()
	_ = stderr.SetReadDeadline(time.Now().Add(time.Second)) // a daemon may keep the pipe open
	exit := &exitError{cmd.ProcessState.ExitCode(), cmd.ProcessState.String(), <-end}
	switch {
	case signalled && errors.Is(ctx.Err(), context.DeadlineExceeded):
		exit.code, exit.status = -1, "the time limit is over"
	case signalled: // many programs exit with 0 after SIGTERM, although their work is not done
		exit.code, exit.status = -1, context.Cause(ctx).Error()
	case interrupted:
		exit.code, exit.status = -1, "SIGTERM reached the program together with the worker"
	case exit.code == 0:
		return nil
	}
	return exit
}

// signalledWithWorker reports whether one SIGTERM went to the worker and to the processes of a
// program that has just ended. The guard alone proves nothing: scripts signal their own group.
func (p *Program) signalledWithWorker(endGuard func() (terminated bool)) bool {
	select {
	case <-p.stopping:
		time.Sleep(signalSpread)
	default:
	}
	if !endGuard() {
		return false
	}
	select {
	case <-p.stopping:
		return true
	case <-time.After(signalSpread):
		return false
	}
}

// wait waits for a program, and then kills the process group that it leads, if any. It reports
// whether it has ended the program because ctx ended.
func wait(ctx context.Context, cmd *exec.Cmd, group int) (signalled bool) {
	signal := func(s syscall.Signal) {
		_ = syscall.Kill(-group, s)
		if group != cmd.Process.Pid {
			_ = syscall.Kill(-cmd.Process.Pid, s) // programs such as timeout(1) start a new group
		}
	}
	defer func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }()
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_ = cmd.Wait() // the caller reads ProcessState
	}()
	select {
	case <-exited:
		return false
	case <-ctx.Done():
	}
	signal(syscall.SIGTERM)
	defer time.AfterFunc(killAfter, func() { signal(syscall.SIGKILL) }).Stop()
	<-exited
	return true
}

// lacksInterpreter reports whether the program begins with "#!/usr/bin/env NAME", and there is no
// such command.
func (p *Program) lacksInterpreter() bool {
	path, _ := exec.LookPath(p.Args[0]) // Open fails too
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	line, _ := bufio.NewReader(file).ReadSlice('\n')
	name, ok := strings.CutPrefix(string(line), "#!/usr/bin/env ")
	name = strings.Trim(name, " \t\n") // env takes a carriage return as a part of the name
	if !ok || strings.ContainsAny(name, " \t") {
		return false
	}
	_, err = exec.LookPath(name)
	return errors.Is(err, exec.ErrNotFound)
}

// maxStderrBytes leaves room for a status in the 4,096 bytes that the server keeps of an error.
const maxStderrBytes = 4000

// copyKeepingEnd copies r to w, and returns the last lines.
func copyKeepingEnd(w io.Writer, r io.Reader) string {
	buf, kept, cut := make([]byte, 8*maxStderrBytes), 0, false
	for err := error(nil); err == nil; {
		var n int
		if n, err = r.Read(buf[kept:]); n > 0 {
			_, _ = w.Write(buf[kept : kept+n]) // a full log must not fail the message
		}
		kept += n
		if kept > maxStderrBytes {
			kept, cut = copy(buf, buf[kept-maxStderrBytes:kept]), true
		}
	}
	end := bytes.TrimSpace(buf[:kept])
	if cut {
		end = end[bytes.IndexByte(end, '\n')+1:]
	}
	return string(end)
}
