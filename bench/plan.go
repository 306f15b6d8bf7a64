package bench

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
)

// Plan says how Suite and Cluster measure their rows.
type Plan struct {
	Own     Program
	Rounds  int
	Warm    time.Duration // time before the measurement of each run
	Measure time.Duration // length of the measurement of each run
	Only    *regexp.Regexp
	Quick   bool   // short loads, one round: shows that everything works, not how fast it is
	Dir     string // directory for the servers' data, see NewHost
	Out     io.Writer
	// Progress is called a few times a second with the name of the row; nil is allowed.
	Progress func(row string, p Progress)
}

// wants reports whether a row was asked for.
func (p *Plan) wants(row string) bool { return p.Only == nil || p.Only.MatchString(row) }

// tell reports the progress of a row.
func (p *Plan) tell(row string, now Progress) {
	if p.Progress != nil {
		p.Progress(row, now)
	}
}

// Measured says when, where and how the figures of a report were measured.
type Measured struct {
	Began   time.Time     `json:"began"`
	Took    time.Duration `json:"took_ns"`
	Rounds  int           `json:"rounds"`
	Measure time.Duration `json:"measure_ns"`
	Only    string        `json:"only,omitempty"`
	Quick   bool          `json:"quick,omitempty"`
	Machine Machine       `json:"machine"`
}

// heading writes the start of the Markdown report. If Only excluded some rows, part names the
// subset that was measured.
func (m Measured) heading(b *strings.Builder, part string) {
	fmt.Fprintf(b, "Measured on %s in %s: %d rounds, %s for each run and server. %s.\n\n", m.Began.Format(time.DateOnly), span(m.Took), m.Rounds,
		m.Measure, m.Machine.text())
	if m.Only != "" {
		fmt.Fprintf(b, "**%s only: the rows that match `%s`.**\n\n", part, m.Only)
	}
	if m.Quick {
		b.WriteString("**A quick run on tiny loads: the figures mean nothing.**\n\n")
	}
}
