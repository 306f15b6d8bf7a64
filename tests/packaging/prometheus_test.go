//go:build linux

package packaging

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// prometheus is a running Prometheus that scrapes the nodes.
type prometheus struct {
	t       *testing.T
	address string
}

// freeAddress returns an address on loopback at which nothing listens.
func freeAddress(t *testing.T) string {
	return fmt.Sprint("127.0.0.1:", suite.FreePort(t))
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
			"# basic_auth: {username: monitor, password: secret}",
			fmt.Sprintf("basic_auth: {username: default, password: %q}", password)).Replace(string(text))
		if name == "prometheus.yml" && (strings.Contains(changed, "127.0.0.1:9121") || !strings.Contains(changed, password)) {
			t.Fatalf("%s has other words than this test knows:\n%s", name, changed)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(changed), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	must(t, "promtool", "check", "config", filepath.Join(dir, "prometheus.yml"))
	p := &prometheus{t: t, address: freeAddress(t)}
	cmd := exec.Command("prometheus", "--config.file", filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", p.address)
	running := suite.Start(t, cmd)
	t.Cleanup(func() {
		running.Kill()
		if t.Failed() {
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
