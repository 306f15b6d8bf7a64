package bench

import "time"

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

// largeTable writes a table of the waiting times.
func (r ScaleReport) largeTable(p *page) {
	p.table("", "**one client does**|server", "others wait, ms|target|took, s|CPU, s|memory before, MiB|at most")
	for _, row := range r.Large {
		bar, took := "", figure(row.Took.Seconds())
		if row.Most > 0 && row.Server == r.Program.Name {
			bar = figure(inMS(row.Most)) + " " + mark(row.Waited <= row.Most)
		}
		if row.Refused != "" {
			took = "refused after " + took
		}
		p.row(row.Name, row.Server, figure(inMS(row.Waited)), bar, took, figure(row.CPU.Seconds()),
			figure(float64(row.Before)/(1<<20)), figure(float64(row.Peak)/(1<<20)))
	}
}

func inMS(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
