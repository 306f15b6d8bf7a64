package kit

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/streamd/streamd/tests/suite"
)

// Terminal is a program that believes to run in a terminal.
type Terminal struct {
	t    *testing.T
	tty  *os.File
	Out  *suite.Log
	done chan error
	cmd  *exec.Cmd
}

// OpenTerminal starts a program on a pseudo-terminal.
func OpenTerminal(t *testing.T, name string, args ...string) *Terminal {
	t.Helper()
	x := &Terminal{t: t, Out: &suite.Log{}, done: make(chan error, 1), cmd: Command(t, name, args...)}
	tty, err := pty.StartWithAttrs(x.cmd, &pty.Winsize{Rows: 50, Cols: 200},
		EndsWithTest(syscall.SysProcAttr{Setsid: true, Setctty: true}))
	if err != nil {
		t.Fatal(err)
	}
	x.tty = tty
	go func() {
		buf := make([]byte, 4096)
		for {
			n, err := tty.Read(buf)
			_, _ = x.Out.Write(buf[:n])
			if err != nil {
				break
			}
		}
		x.done <- x.cmd.Wait()
	}()
	t.Cleanup(func() {
		_ = x.cmd.Process.Kill()
		_ = tty.Close()
	})
	return x
}

// escapes are what a terminal would not show.
var escapes = regexp.MustCompile("\x1b\\[[0-9;?]*[A-Za-z]|\r")

// Shows waits until the screen has shown text after what was typed last. A prompt is a new one
// behind a line feed: while somebody types, the old one is drawn again and again. What is typed
// before the new one is there is lost.
func (x *Terminal) Shows(text string) {
	x.t.Helper()
	for deadline := time.Now().Add(ReplyTimeout); !strings.Contains(escapes.ReplaceAllString(x.Out.String(), ""), text); {
		if time.Now().After(deadline) {
			x.t.Fatalf("the terminal never showed %q:\n%s", text, x.Out)
		}
		select {
		case err := <-x.done:
			x.done <- err
			if !strings.Contains(escapes.ReplaceAllString(x.Out.String(), ""), text) {
				x.t.Fatalf("%v ended (%v) and never showed %q:\n%s", x.cmd.Args, err, text, x.Out)
			}
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// TypeIn sends keystrokes to the program.
func (x *Terminal) TypeIn(text string) {
	x.t.Helper()
	x.Out.Reset()
	if _, err := x.tty.WriteString(text); err != nil {
		x.t.Fatal(err)
	}
}

// Ends waits until the program has ended by itself.
func (x *Terminal) Ends() {
	x.t.Helper()
	select {
	case err := <-x.done:
		if err != nil {
			x.t.Fatalf("%v: %v\n%s", x.cmd.Args, err, x.Out)
		}
	case <-time.After(ReplyTimeout):
		x.t.Fatalf("%v does not end:\n%s", x.cmd.Args, x.Out)
	}
}
