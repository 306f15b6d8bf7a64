//go:build linux

package packaging

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
)

// TestScalingQuery runs the manual's query for KEDA through the life of a queue, beside other
// queues.
func TestScalingQuery(t *testing.T) {
	needs(t, "prometheus", "promtool")
	t.Parallel()
	page, err := os.ReadFile("../../docs/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	query := regexp.MustCompile(`(?m)^ +query: (.+)$`).FindStringSubmatch(string(page))[1]
	address := freeAddress(t)
	s := inprocess.Start(t, server.Options{}, "requirepass "+password, "http-port "+strings.Split(address, ":")[1])
	conn, err := net.Dial("unix", s.Socket)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	c := resp.NewClient(conn)
	if _, err := c.Do("AUTH", password); err != nil {
		t.Fatal(err)
	}
	p := startPrometheus(t, address)
	for _, step := range []struct{ commands, want string }{
		{"XGROUP CREATE $q 0 MKSTREAM VISIBILITY 1h; XGROUP CREATE jobs:mail audit 0", "0"},
		{"XADD jobs:mail 1500000000000 f v; XADD jobs:mail 1500000000001 f v; XADD jobs:mail 1500000000002 f v", "3"},
		{"XDEL jobs:mail 1500000000001; XADD other * f v; XGROUP CREATE other workers 0", "2"},
		{"XREADGROUP GROUP workers w STREAMS jobs:mail >; XNACK $q FAIL IDS 1 1500000000000 DELAY 1h", "1"},
		{"XNACK $q FATAL IDS 1 1500000000002", "0"},
		{"XREDRIVE {jobs:mail}:dead", "1"},
		{"XADD jobs:mail DELAY 100ms * f v", "2"},
		{"XGROUP CFGSET $q PAUSED yes", "0"},
	} {
		for line := range strings.SplitSeq(strings.ReplaceAll(step.commands, "$q", "jobs:mail workers"), ";") {
			if v, err := c.Do(strings.Fields(line)...); err != nil || v.Err() != nil {
				t.Fatalf("%s: %s, %v", line, v, err)
			}
		}
		until(t, fmt.Sprintf("the query gives %s after %s", step.want, step.commands), func() bool {
			var found struct {
				Data struct{ Result []struct{ Value [2]any } }
			}
			err := p.ask("query", url.Values{"query": {query}}, &found)
			return err == nil && len(found.Data.Result) == 1 && found.Data.Result[0].Value[1] == step.want
		})
	}
	until(t, "the group audit raises an alert", func() bool { return p.results(`ALERTS{alertname="StreamdQueueStalled"}`) == 1 })
}
