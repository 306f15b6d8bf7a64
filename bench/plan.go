package bench

import (
	"io"
	"regexp"
	"time"
)

// Plan says how a benchmark measures its rows.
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
