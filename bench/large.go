package bench

import (
	"fmt"
	"strings"
	"time"
)

// LargeRow has the effects of a large task on a server and its other clients.
type LargeRow struct {
	Name    string        `json:"name"`
	Server  string        `json:"server"`
	Waited  time.Duration `json:"waited_ns"` // longest wait of another client during the task
	Most    time.Duration `json:"most_ns"`   // limit for Waited; 0: none
	Took    time.Duration `json:"took_ns"`
	CPU     time.Duration `json:"cpu_ns"`
	Before  int64         `json:"before_bytes"` // resident memory before the task
	Peak    int64         `json:"peak_bytes"`   // largest resident memory until the end of the task
	Refused string        `json:"refused,omitempty"`
}

// missed reports whether other clients of our own server had to wait longer than allowed.
func (r *LargeRow) missed(own Program) bool {
	return r.Server == own.Name && r.Most > 0 && r.Waited > r.Most
}

// largeMarkdown returns a table of the waiting times.
func (r ScaleReport) largeMarkdown() string {
	if len(r.Large) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("| **one client does** | server | others wait, ms | bar | took, s | CPU, s | memory before, MiB | at most |\n" +
		"|---|---|--:|--:|--:|--:|--:|--:|\n")
	for i := range r.Large {
		row := &r.Large[i]
		bar := ""
		if row.Most > 0 && row.Server == r.Program.Name {
			bar = figure(float64(row.Most.Milliseconds())) + " ✓"
			if row.missed(r.Program) {
				bar = figure(float64(row.Most.Milliseconds())) + " ✗"
			}
		}
		took := figure(row.Took.Seconds())
		if row.Refused != "" {
			took = "refused after " + took
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s | %s | %s |\n", row.Name, row.Server,
			figure(float64(row.Waited.Microseconds())/1e3), bar, took, figure(row.CPU.Seconds()),
			figure(float64(row.Before)/(1<<20)), figure(float64(row.Peak)/(1<<20)))
	}
	b.WriteString("\n")
	return b.String()
}
