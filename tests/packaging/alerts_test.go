//go:build linux

package packaging

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/packaging/internal/box"
)

// TestAlertRules lets promtool play the scenes in testdata, with our rules and with those that the
// chart makes of them for one release.
func TestAlertRules(t *testing.T) {
	needsParser(t, "promtool")
	rules := todaysFile(t, "packaging/monitoring/alerts.yml")
	for _, m := range regexp.MustCompile(`\b(streamd_\w+)(\{job)?`).FindAllStringSubmatch(rules, -1) {
		if m[2] == "" && m[1] != "streamd_cluster" {
			t.Errorf("a selector of %s does not begin with the label job", m[1])
		}
	}
	must(t, "promtool", "check", "config", "../../packaging/monitoring/prometheus.yml")
	for scenes, rules := range map[string]string{
		"alerts-shared.yml":  rules,
		"alerts-release.yml": strings.ReplaceAll(rules, "{job", `{namespace="shop",streamd_cluster="orders",job`),
	} {
		dir := t.TempDir()
		must(t, "cp", "testdata/"+scenes, dir)
		if err := os.WriteFile(filepath.Join(dir, "alerts.yml"), []byte(rules), 0o600); err != nil {
			t.Fatal(err)
		}
		must(t, "promtool", "test", "rules", filepath.Join(dir, scenes))
	}
}

// awaitSeries waits until a query has a result in the Prometheus service of a box.
func awaitSeries(t *testing.T, b *box.Box, query string) {
	t.Helper()
	b.Until(t, `echo "$1"; curl -s 127.0.0.1:9090/api/v1/query --data-urlencode "query=$1" | jq -e .data.result[0]`, query)
}

// twoJobs scrapes the nodes of Compose without a login, as the chart does by default, and with one.
const twoJobs = `
global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [/src/packaging/monitoring/alerts.yml]
scrape_configs:
  - job_name: streamd
    static_configs: &nodes [{targets: ["127.0.0.1:9001", "127.0.0.1:9002", "127.0.0.1:9003"]}]
  - job_name: login
    basic_auth: {username: default, password: secret}
    static_configs: *nodes
`

// TestDashboard lets Prometheus watch three nodes. With a login each query of the dashboard must
// have data, and without one each panel. Stuck queues and lost nodes must raise their alerts.
func TestDashboard(t *testing.T) {
	t.Parallel()
	b := startCompose(t)
	buildTodaysImage(t, b)
	overrideNodes(t, b, "{environment: {STREAMD_METRICS_WITHOUT_LOGIN: totals, STREAMD_CLUSTER_MACHINE: box}}", "")
	b.WriteFile(t, "/etc/prometheus/prometheus.yml", twoJobs)
	b.Run(t, "cluster up -d --wait; systemctl start prometheus")
	w := b.StartWriter(t, composeNodes)
	b.Run(t, `redis-cli -p 7001 <<<"$1"`, `XADD jobs 1500000000000-1 n 1
		XADD jobs 0-0 an error
		XGROUP CREATE jobs nobody 0
		XGROUP CREATE jobs paused 0 PAUSED yes
		XGROUP CREATE jobs hanging 0
		XREADGROUP GROUP hanging ann STREAMS jobs >`)

	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	err := json.Unmarshal([]byte(todaysFile(t, "packaging/monitoring/dashboard.json")), &dashboard)
	if err != nil || len(dashboard.Panels) < 20 {
		t.Fatalf("%d panels, %v", len(dashboard.Panels), err)
	}
	await := func(job, query string) {
		awaitSeries(t, b, strings.NewReplacer("$job", job, "$instance", ".*", "$__rate_interval", "1m").Replace(query))
	}
	for _, panel := range dashboard.Panels {
		var queries []string
		for _, target := range panel.Targets {
			await("login", target.Expr)
			queries = append(queries, target.Expr)
		}
		if len(queries) > 0 {
			await("streamd", strings.Join(queries, " or "))
		}
	}

	raised := func(alerts ...string) { // pending is enough: TestAlertRules lets the time pass
		for _, alert := range alerts {
			awaitSeries(t, b, `ALERTS{job="streamd",alertname="Streamd`+alert+`"}`)
		}
	}
	raised("QueueStalled", "QueueLate", "GroupPaused")
	awaitSeries(t, b, `ALERTS{job="streamd",check="machines"}`)
	b.Run(t, "cluster kill c")
	raised("Down", "NodeAway")
	w.Check(t)
	b.Run(t, "cluster kill b")
	raised("NoQuorum")
	b.Run(t, "cluster kill a")
	raised("Absent")
}
