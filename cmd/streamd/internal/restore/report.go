package restore

import (
	"fmt"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/progress"
)

// Report shows the progress of the work to the user. The zero value shows nothing.
type Report struct {
	// Note prints a line.
	Note     func(text string)
	Progress *progress.Line
}

func (r Report) note(format string, args ...any) {
	if r.Note != nil {
		r.Note(fmt.Sprintf(format, args...))
	}
}

// ShowMoment returns a time in the local zone, in a form that --until takes.
func ShowMoment(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04:05.000Z07:00") }
