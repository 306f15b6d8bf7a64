package bench

import (
	"fmt"
	"slices"
	"strings"
)

// Machine is where a report was made.
type Machine struct {
	CPU         string  `json:"cpu"`
	Cores       int     `json:"cores"`
	Kernel      string  `json:"kernel"`
	MemoryBytes int64   `json:"memory_bytes"`
	FileSystem  string  `json:"file_system"` // of the servers' data
	SyncMicros  float64 `json:"sync_us"`     // fdatasync of 4 KiB there
}

func (m Machine) text() string {
	return fmt.Sprintf("%s, %d cores, %.0f GiB of memory, Linux %s; data on %s, where fdatasync of 4 KiB takes %s ms",
		m.CPU, m.Cores, float64(m.MemoryBytes)/(1<<30), m.Kernel, m.FileSystem, figure(m.SyncMicros/1000))
}

// The names of the parts that a run rewrites in a document.
const (
	SuitePart = "suite"
	ScalePart = "scale"
)

// Rewrite replaces what stands between <!-- name: begin --> and <!-- name: end --> in doc with text, and keeps all the rest. A doc
// without these marks gets them at its end.
func Rewrite(doc, name, text string) (string, error) {
	begin, end := "<!-- "+name+": begin -->\n", "<!-- "+name+": end -->\n"
	part := begin + strings.TrimSpace(text) + "\n" + end
	before, rest, ok := strings.Cut(doc, begin)
	if !ok {
		if strings.Contains(doc, end) {
			return "", fmt.Errorf("%q without %q", strings.TrimSpace(end), strings.TrimSpace(begin))
		}
		if doc != "" {
			doc = strings.TrimRight(doc, "\n") + "\n\n"
		}
		return doc + part, nil
	}
	_, after, ok := strings.Cut(rest, end)
	if !ok {
		return "", fmt.Errorf("%q without %q", strings.TrimSpace(begin), strings.TrimSpace(end))
	}
	return before + part + after, nil
}

// Markdown returns the complete report.
func (r Report) Markdown() string {
	var p page
	p.heading(r.Measured, r.outcomes())
	p.table("Servers: "+strings.Join(programNames(r.Programs), ", ")+". Each is started with `--bind 127.0.0.1 --maxclients 20000`, "+
		"a new `--dir`, its defaults, and", "durability", "directives")
	for _, d := range []Durability{Off, EverySec, Always} {
		p.row(d.word(), "`"+d.Settings()+"`")
	}
	p.table("### Throughput and CPU\n\nOperations a second, and microseconds of server CPU for each. A ratio above 1 means that ours is better. "+
		"× floor: our CPU as a multiple of that of a server which only moves the same bytes.",
		"load|log", "ours|best other", judgedHeads, "CPU ours|best other|ratio (min…max)|× floor|target|")
	for _, row := range r.Rows {
		if !row.throughput() {
			continue
		}
		t, cpu := row.Judged[0], slices.Repeat([]string{"–"}, 5)
		for _, j := range row.Judged[1:] {
			cpu = []string{figure(j.Ours), r.other(j), j.Ratio.text(), j.floor(), j.Text()}
		}
		p.row(row.Row.Name, row.Row.Durability.word(), figure(t.Ours), r.other(t), t.cells(), strings.Join(cpu, " | "),
			mark(allMet(row.Judged))+row.note())
	}
	p.table("### Latency, memory, starts\n\nFor times, the ratio is best other ÷ ours: higher is better. For memory it is ours ÷ best other.",
		"load|log|figure", "ours|best other", judgedHeads, "")
	for _, row := range slices.DeleteFunc(slices.Clone(r.Rows), Reported.throughput) {
		for _, j := range row.Judged {
			p.row(row.Row.Name, row.Row.Durability.word(), j.Metric.Name+", "+j.Metric.Unit, figure(j.Ours), r.other(j), j.cells(), mark(j.Met))
		}
	}
	return p.String()
}

func programNames(programs []Program) (names []string) {
	for _, p := range programs {
		names = append(names, p.Name)
	}
	return names
}

// note tells that a row which is not as far ahead as it should be is where no server could be faster.
func (r Reported) note() string {
	if j := r.Judged[0]; j.AtFloor && j.Ratio.Median < j.AtLeast {
		return " floor"
	}
	return ""
}

func (r Reported) throughput() bool { return len(r.Judged) > 0 && r.Judged[0].Metric.sense == most }

// other shows a figure of another server, with its name if there are several.
func (r Report) other(j Judged) string {
	if j.OtherName == "" {
		return "–"
	}
	if len(r.Programs) > 2 {
		return figure(j.Other) + " (" + j.OtherName + ")"
	}
	return figure(j.Other)
}

func mark(met bool) string {
	if met {
		return "✓"
	}
	return "✗"
}

// Short is the table of --readme: the chosen rows, by their first figure.
func (r Report) Short() string {
	var p page
	p.say("Beside %s with the same durability, on %s, %d cores, client included; medians of %d interleaved rounds:",
		strings.Join(programNames(r.Programs[1:]), " and "), r.Machine.CPU, r.Machine.Cores, r.Rounds)
	p.table("", "load|figure", "streamd|best other|ratio")
	for _, row := range r.Rows {
		if row.Row.Short && len(row.Judged) > 0 {
			j := row.Judged[0]
			p.row(row.Row.title(), j.Metric.Unit, figure(j.Ours), r.other(j), fmt.Sprintf("**%.2f**", j.Ratio.Median))
		}
	}
	return p.String()
}
