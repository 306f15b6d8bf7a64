package restore

import (
	"fmt"
)

// Report tells the user how the work goes. The zero value tells nothing.
type Report struct {
	// Note prints a line.
	Note func(text string)
	// Progress begins a step that counts unit, or bytes if that is empty. A total of 0 is unknown.
	Progress func(verb, unit string, total int64) (add func(int64), stop func())
}

func (r Report) note(format string, args ...any) {
	if r.Note != nil {
		r.Note(fmt.Sprintf(format, args...))
	}
}

func (r Report) begin(verb, unit string, total int64) (add counter, stop func()) {
	if r.Progress == nil {
		return func(int64) {}, func() {}
	}
	return r.Progress(verb, unit, total)
}

type counter func(int64)

func (add counter) Write(p []byte) (int, error) {
	add(int64(len(p)))
	return len(p), nil
}
