package bench

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

func clusterReport() ClusterReport {
	report := ClusterReport{
		Measured: measured(15 * time.Minute), Own: Program{Name: "streamd 0.1.0"}, Other: Program{Name: "redis 7.0.15"},
	}
	for _, row := range ClusterRows() {
		var results [contenders][]Result
		for round := range 5 {
			f := float64(round + 1)
			for who, at := range []Result{
				{OpsPerSec: 300, CPUMicros: 2, FollowersMicros: 3, P50: 1000, P99: 2000},
				{OpsPerSec: 100, CPUMicros: 3, FollowersMicros: 5, P50: 3000, P99: 6000},
				{OpsPerSec: 500, CPUMicros: 1, P50: 500, P99: 900},
			} {
				at.OpsPerSec *= f
				results[who] = append(results[who], at)
			}
		}
		report.Loads = append(report.Loads, row.finish(results[:]))
	}
	report.Loads = append(report.Loads, ClusterReported{Row: ClusterRow{Name: "broken"}, Failed: "entry 7\nis missing"})
	report.Idle = []IdleReported{{Name: "rest", Nodes: []float64{0.9, 1.1, 1.0}, Limit: 2}, {Name: "many", Nodes: []float64{9, 10, 9}, Limit: 10}}
	f := Failover{Name: "killed", Limit: time.Second}
	for i := range 20 {
		f.Times = append(f.Times, float64(20-i)/10)
	}
	report.Failovers = []Failover{f}
	return report
}

func TestClusterMarkdown(t *testing.T) {
	report := clusterReport()
	text := report.Markdown()
	for _, want := range []string{
		"2026-01-02 in 15 min: 5 rounds, 2s for each run and server. Example CPU, 2 cores,",
		"**13 of 16 rows meet their targets.** Missed: many; killed.",
		"Three nodes of streamd 0.1.0; redis 7.0.15 with two replicas, and a `WAIT 1 0` after each batch of writes; streamd 0.1.0 alone.",
		"| XADD 100 B, c=50 P=16 | 900 | 300 | 3.00 (3.00…3.00) | ≥ 2.00× | 2.00 | 3.00 | 1.50 (1.50…1.50) | ≥ 1.00× | 1,500 | 0.60 (0.60…0.60) | ≥ 0.33× | ✓ |",
		"| XADD 100 B, c=1 P=1 | 900 | 300 | 3.00 (3.00…3.00) | ≥ 0.90× | 2.00 | 3.00 | 1.50 (1.50…1.50) | – | 1,500 | 0.60 (0.60…0.60) | – | ✓ |",
		"| XADD 100 B, c=1 P=1 | 2.00 + 3.00 = 5.00 | 3.00 + 5.00 = 8.00 | 1.60 (1.60…1.60) | ≥ 0.83× | 1.00 | 3.00 | 3.00 (3.00…3.00) | ≥ 1.25× | 0.50 | 2.00 | 6.00 | 0.90 | ✓ |",
		"| blocked consumer, 1,000 entries/s | 2.00 + 3.00 = 5.00 | 3.00 + 5.00 = 8.00 | 1.60 (1.60…1.60) | – | 1.00 | 3.00 | 3.00 (3.00…3.00) | – | 0.50 | 2.00 | 6.00 | 0.90 | ✓ |",
		"| rest | 0.90, 1.10, 1.00 | < 2.00 | ✓ |", "| many | 9.00, 10.0, 9.00 | < 10.0 | ✗ |",
		"| killed | 20 | 1.00 | 1.90 | 2.00 | 1s | ✗ |",
		"**broken failed**: entry 7 is missing",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestClusterRows(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range ClusterRows() {
		if seen[r.Name] {
			t.Errorf("two rows %q", r.Name)
		}
		seen[r.Name] = true
		if _, err := Complete(r.Spec); err != nil {
			t.Errorf("%s: %v", r.Name, err)
		}
	}
	for _, tt := range []struct {
		only string
		ok   bool
	}{{"P=16", true}, {"at rest", true}, {"killed", true}, {"no such", false}} {
		o := ClusterOptions{Plan: Plan{Only: regexp.MustCompile(tt.only)}}
		if err := o.check(); (err == nil) != tt.ok {
			t.Errorf("%q: %v", tt.only, err)
		}
	}
}

func TestQuantile(t *testing.T) {
	failover := Failover{Times: []float64{3, 1, 2}}
	for percent, want := range map[int]float64{1: 1, 50: 2, 95: 3, 100: 3} {
		if got := failover.quantile(percent); got != want {
			t.Errorf("%d %% of 1, 2, 3 are within %v, want %v", percent, got, want)
		}
	}
}
