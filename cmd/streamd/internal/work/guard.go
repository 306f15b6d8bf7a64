package work

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os/exec"
	"syscall"
	"time"
)

// guardScript reports a SIGTERM, which may end its first read, and kills its process group when its
// input ends.
const guardScript = `trap '' HUP PIPE; trap 'trap "" TERM; echo' TERM; read line; read line; kill -s KILL 0`

// guard is a shell that leads the process group of a program. So the group cannot outlive this
// process, even after kill -9, and the worker learns of signals that others send to all processes.
type guard struct {
	group  int // 0: the system has no shell
	shell  *exec.Cmd
	input  io.Closer
	output bytes.Buffer
}

func startGuard() (g *guard, err error) {
	g = &guard{shell: exec.Command("/bin/sh", "-c", guardScript)}
	g.shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	g.shell.Env = []string{} // a program could read passwords there
	g.shell.Stdout = &g.output
	if g.input, err = g.shell.StdinPipe(); err != nil {
		return nil, err
	}
	if err := g.shell.Start(); errors.Is(err, fs.ErrNotExist) {
		return g, nil
	} else if err != nil {
		return nil, err
	}
	g.group = g.shell.Process.Pid
	return g, nil
}

// end kills the group, and reports whether the guard has got SIGTERM.
func (g *guard) end() (terminated bool) {
	if g.group == 0 {
		return false
	}
	kill := func() { _ = syscall.Kill(-g.group, syscall.SIGKILL) }
	defer kill()                                 // the guard may have died early
	defer time.AfterFunc(killAfter, kill).Stop() // or be stopped
	_ = g.input.Close()
	_ = g.shell.Wait() // it always ends by a signal
	status, _ := g.shell.ProcessState.Sys().(syscall.WaitStatus)
	return g.output.Len() > 0 || status.Signal() == syscall.SIGTERM // that came before its trap
}
