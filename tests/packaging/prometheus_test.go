//go:build linux

package packaging

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// dashboard has the parts of the Grafana dashboard that this test needs.
type dashboard struct {
	Panels []struct {
		Title   string
		Targets []struct{ Expr string }
	}
}

// prometheus is a running Prometheus that scrapes the nodes.
type prometheus struct {
	t       *testing.T
	address string
}

// freeAddress returns an address on loopback at which nothing listens.
func freeAddress(t *testing.T) string {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = free.Close() }()
	return free.Addr().String()
}

func startPrometheus(t *testing.T, targets ...string) *prometheus {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"prometheus.yml", "alerts.yml"} {
		text, err := os.ReadFile("../../packaging/monitoring/" + name)
		if err != nil {
			t.Fatal(err)
		}
		// Set the password as the file's comments say, and a shorter interval.
		changed := strings.NewReplacer("[127.0.0.1:9121]", "["+strings.Join(targets, ", ")+"]", "interval: 15s", "interval: 1s",
			"# basic_auth: {username: monitor, password: secret}", fmt.Sprintf("basic_auth: {username: default, password: %q}", password)).Replace(string(text))
		if name == "prometheus.yml" && (strings.Contains(changed, "127.0.0.1:9121") || !strings.Contains(changed, password)) {
			t.Fatalf("%s has other words than this test knows:\n%s", name, changed)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(changed), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	must(t, "promtool", "check", "config", filepath.Join(dir, "prometheus.yml"))
	p := &prometheus{t: t, address: freeAddress(t)}
	cmd := exec.Command("prometheus", "--config.file", filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", p.address)
	running := suite.Start(t, cmd)
	t.Cleanup(func() {
		if running.Kill(); t.Failed() {
			t.Log(running.Log)
		}
	})
	return p
}

// ask sends a query to the HTTP API and stores the result in into.
func (p *prometheus) ask(path string, values url.Values, into any) error {
	reply, err := http.Get("http://" + p.address + "/api/v1/" + path + "?" + values.Encode())
	if err != nil {
		return err
	}
	defer func() { _ = reply.Body.Close() }()
	text, err := io.ReadAll(reply.Body)
	if err != nil {
		return err
	}
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", reply.Status, text)
	}
	return json.Unmarshal(text, into)
}

// results returns the number of series that an expression has now.
func (p *prometheus) results(expr string) int {
	var found struct{ Data struct{ Result []any } }
	if err := p.ask("query", url.Values{"query": {expr}}, &found); err != nil {
		p.t.Logf("%s: %v", expr, err)
		return 0
	}
	return len(found.Data.Result)
}

// TestDashboard lets a Prometheus watch three busy nodes. The queries of all panels in the
// dashboard must return data. Then a node is killed, and the alarm for that must be raised.
func TestDashboard(t *testing.T) {
	needs(t, "ip", "git", "prometheus", "promtool")
	t.Parallel()
	services, n, im := readCompose(t, "cluster"), newNetwork(t), today(t)
	var nodes []*container
	for _, name := range slices.Sorted(maps.Keys(services)) {
		c := n.add(name, services[name].Environment)
		c.call(name)
		nodes = append(nodes, c)
	}
	for _, c := range nodes {
		c.start(im)
	}
	for _, c := range nodes {
		until(t, c.name+" is healthy", c.healthy)
	}
	servers := func() []string { return []string{nodes[0].address("6379")} }
	worker := &client{servers: servers, password: password}
	defer worker.close()
	for _, line := range []string{
		"XPOLICY SET all MATCH orders VISIBILITY 1s BACKOFF 1s MAXDELIVER 2", "XGROUP CREATE orders billing 0 MKSTREAM", "XADD orders DELAY 1h * n 0",
	} {
		if _, err := worker.do(strings.Fields(line)...); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	load := produce(password, servers)
	defer load.check(t)
	p := startPrometheus(t, nodes[0].address("9121"), nodes[1].address("9121"), nodes[2].address("9121"))

	text, err := os.ReadFile("../../packaging/monitoring/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var d dashboard
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	filled := strings.NewReplacer("$job", "streamd", "$instance", ".*", "$__rate_interval", "5s")
	asked := 0
	for _, panel := range d.Panels {
		for _, target := range panel.Targets {
			asked++
			expr := filled.Replace(target.Expr)
			until(t, fmt.Sprintf("panel %q shows something: %s", panel.Title, expr), func() bool {
				_, _ = worker.do("XREADGROUP", "GROUP", "billing", "ann", "COUNT", "5", "STREAMS", "orders", ">") // leaves pending entries
				_, _ = worker.do("XADD", "orders", "0-0", "n", "0")                                               // causes an error
				return p.results(expr) > 0
			})
		}
	}
	if asked < 20 {
		t.Errorf("the dashboard asks %d things", asked)
	}
	nodes[2].kill()
	until(t, "StreamdDown is pending", func() bool { return p.results(`ALERTS{alertname="StreamdDown"}`) == 1 })
	until(t, "StreamdNodeAway is pending", func() bool { return p.results(`ALERTS{alertname="StreamdNodeAway"}`) == 1 })
}
