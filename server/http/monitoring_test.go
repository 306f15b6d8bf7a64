package http

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func names[T any](table []metric[T]) (list []string) {
	for _, m := range table {
		list = append(list, m.name)
		if m.kind == histogram {
			list = append(list, m.name+"_bucket", m.name+"_sum", m.name+"_count")
		}
	}
	return list
}

// TestMonitoringKnowsMetrics: the dashboard, the alarms and the documentation name only metrics
// that exist.
func TestMonitoringKnowsMetrics(t *testing.T) {
	known := slices.Concat(names(nodeMetrics()), names(diskMetrics()),
		names(backupMetrics()), names(streamMetrics()), names(clusterMetrics()))
	known = append(known, "streamd_cluster") // a label of targets
	word := regexp.MustCompile(`\bstreamd_[a-z0-9_]+`)
	for _, pattern := range []string{
		"packaging/monitoring/*",
		"docs/monitoring.md",
		"docs/operations.md",
		"docs/cluster.md",
		"docs/reference/alerts.md",
		"docs/reference/http.md",
	} {
		files, err := filepath.Glob(filepath.Join("..", "..", pattern))
		if err != nil || len(files) == 0 {
			t.Fatal(pattern, err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range word.FindAllString(string(text), -1) {
				name = strings.TrimSuffix(name, "_")
				if !slices.Contains(known, name) && name != "streamd_version" { // a field of INFO
					t.Errorf("%s: there is no metric %s", file, name)
				}
			}
		}
	}
}
