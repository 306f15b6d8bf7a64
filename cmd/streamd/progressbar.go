package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/cmd/streamd/internal/shell"
)

// progressBar is a line on a terminal that remarks do not run into.
type progressBar struct {
	cmd *cobra.Command
	on  bool

	mu    sync.Mutex // guards standard error and shown
	shown bool
}

func newProgressBar(cmd *cobra.Command, wanted bool) *progressBar {
	return &progressBar{cmd: cmd, on: wanted && isTerminal(cmd.ErrOrStderr()) && os.Getenv("TERM") != "dumb"}
}

// step returns a function that draws the progress of one step. A total of 0 is unknown.
func (p *progressBar) step(verb string, inEntries bool) func(done, total int64) {
	const cells = 20
	var began, drawn time.Time
	return func(done, total int64) {
		if !p.on || time.Since(drawn) < 100*time.Millisecond {
			return
		}
		if drawn = time.Now(); began.IsZero() {
			began = drawn
		}
		line, part := verb, min(1, float64(done)/float64(max(total, 1)))
		if total > 0 {
			line += fmt.Sprintf(" [%-*s] %3.0f%%", cells, strings.Repeat("=", int(part*cells)), 100*part)
		}
		if inEntries {
			line += "  " + shell.Entries(done)
		}
		if took := drawn.Sub(began); took > time.Second && total > 0 && done > 0 {
			line += fmt.Sprintf("  %v left", time.Duration(float64(took)*(1-part)/part).Round(time.Second))
		}
		if width, _ := terminalWidth(p.cmd.ErrOrStderr()); width > 0 {
			line = line[:min(len(line), width-1)]
		}
		p.draw(line, "")
	}
}

func (p *progressBar) clear() { p.draw("", "") }

func (p *progressBar) note(text string) { p.draw("", text) }

func (p *progressBar) draw(line, note string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown || line != "" {
		_, _ = io.WriteString(p.cmd.ErrOrStderr(), "\r\x1b[K"+line) // there is nobody else to tell
	}
	if p.shown = line != ""; note != "" {
		remark(p.cmd, note)
	}
}

// terminalWidth returns the columns of a terminal, 0 if they are unknown.
func terminalWidth(w io.Writer) (columns int, terminal bool) {
	if f, ok := w.(*os.File); ok {
		if size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err == nil {
			return int(size.Col), true
		}
	}
	return 0, false
}

func isTerminal(w io.Writer) bool {
	_, terminal := terminalWidth(w)
	return terminal
}

// isFile reports whether w is a regular file. The program behind a pipe may use the terminal.
func isFile(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}
