// Package progress shows the progress of a tool in one line, which other output does not overwrite.
package progress

import (
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/resp"
)

// Line is the progress line. It ignores write errors. A nil Line shows nothing.
type Line struct {
	w    io.Writer
	live bool

	mu    sync.Mutex // guards shown, w and the writers of Above
	shown bool
}

// New returns a Line that rewrites itself on screen, if that is a terminal. Otherwise each update
// is a new line in log, which may be nil.
func New(screen, log io.Writer) *Line {
	if IsTerminal(screen) && os.Getenv("TERM") != "dumb" {
		return &Line{w: screen, live: true}
	}
	return &Line{w: log}
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool { return columns(w) >= 0 }

// columns returns the width of a terminal, 0 if it is unknown, and -1 for other writers.
func columns(w io.Writer) int {
	if f, ok := w.(*os.File); ok {
		if size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err == nil {
			return int(size.Col)
		}
	}
	return -1
}

// Live reports whether the line is on a terminal.
func (l *Line) Live() bool { return l != nil && l.live }

// Pause returns the time between two updates.
func (l *Line) Pause() time.Duration {
	if l.Live() {
		return time.Second / 5
	}
	return 10 * time.Second
}

// Show replaces the text of the line.
func (l *Line) Show(text string) {
	if l == nil || l.w == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	text = resp.Printable(text, "")
	if !l.live {
		_, _ = fmt.Fprintln(l.w, text)
		return
	}
	if width := columns(l.w); width > 0 {
		text = fmt.Sprintf("%.*s", width-1, text) // a wrapped line cannot be erased
	}
	_, _ = io.WriteString(l.w, erase+text+"\r")
	l.shown = true
}

const erase = "\r\x1b[K"

// Clear removes the line from the terminal until the next update.
func (l *Line) Clear() { _, _ = l.Above(io.Discard).Write(nil) }

// Above returns a writer that clears the line before each write to w.
func (l *Line) Above(w io.Writer) io.Writer {
	if l == nil {
		return w
	}
	return aboveLineWriter{l, w}
}

type aboveLineWriter struct {
	*Line
	to io.Writer
}

func (a aboveLineWriter) Write(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.shown {
		_, _ = io.WriteString(a.w, erase)
		a.shown = false
	}
	return a.to.Write(p)
}

// Watch shows the result of text after each Pause, so a short task shows nothing. stop may be
// called twice.
func (l *Line) Watch(text func(since time.Duration) string) (stop func()) {
	began, stopped := time.Now(), make(chan struct{})
	go func() {
		for {
			select {
			case <-time.After(l.Pause()):
				l.Show(text(time.Since(began)))
			case <-stopped:
				return
			}
		}
	}()
	return sync.OnceFunc(func() {
		stopped <- struct{}{}
		l.Clear()
	})
}

// Bytes is the unit of a step that counts bytes.
const Bytes = "MiB"

// Step counts the work that is done, from any goroutine.
type Step struct {
	Done  atomic.Int64
	Total atomic.Int64 // 0 if it is unknown
	Stop  func()
}

// Start shows the Text of a step until its Stop.
func (l *Line) Start(verb, unit string, total int64) *Step {
	s := new(Step)
	s.Total.Store(total)
	s.Stop = l.Watch(func(since time.Duration) string { return Text(verb, unit, s.Done.Load(), s.Total.Load(), since) })
	return s
}

// Add counts n units.
func (s *Step) Add(n int64) { s.Done.Add(n) }

// Write counts bytes.
func (s *Step) Write(p []byte) (int, error) {
	s.Add(int64(len(p)))
	return len(p), nil
}

// Text returns, for example, "fetched 20 of 100 bundles in 10s, 40s left".
func Text(verb, unit string, done, total int64, since time.Duration) string {
	of, left, scale := "", "", int64(1)
	if unit == Bytes {
		scale = 1 << 20
	}
	if total > 0 && done <= total {
		of = " of " + cli.Thousands((total+scale-1)/scale)
	}
	if done > 0 && done < total {
		rest := time.Duration(float64(since) * float64(total-done) / float64(done))
		left = fmt.Sprintf(", %v left", rest.Round(time.Second))
	}
	return fmt.Sprintf("%s %s%s %s in %v%s", verb, cli.Thousands(done/scale), of, unit, since.Round(time.Second), left)
}
