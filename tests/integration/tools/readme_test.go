package tools

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const readmePath = "../../../README.md"

// readmeTerminal is the beginning of a script with lines of the README. serve stands for the first
// terminal.
const readmeTerminal = `
redis-cli() { command redis-cli -p $STREAMD_PORT "$@"; }
serve() {
	streamd >>server.log 2>&1 &
	server=$!
	until streamd ping >/dev/null 2>&1; do kill -0 $server; sleep 1; done
}
trap 'cat server.log' EXIT
serve
`

// TestReadmeCrash pastes the README's first example into a shell, and starts its three nodes beside
// the server.
func TestReadmeCrash(t *testing.T) {
	suite.Long(t, "waits for elections")
	t.Parallel()
	kit.Tool(t, "redis-cli")
	readmePart(t, kit.ReadText(t, readmePath), `kill -9 \$`) // today's page must have it
	eachEdition(t, "README.md", func(t *testing.T, page string) {
		if strings.Contains(page, "kill -9 $") { // releases before 0.8.0 lack the example
			followCrash(t, page)
		}
	})
}

func followCrash(t *testing.T, page string) {
	const console, standalone = 1000, 650
	var offsets []int
	for i := range 3 {
		offsets = append(offsets, i, console+i, standalone+i, kit.PeerOffset+i)
	}
	port := suite.FreePort(t, offsets[1:]...)
	script := readmeTerminal + readmePart(t, page, "```sh\n([^`]*)```") + `
wait $server || echo "exit code $?"
serve
redis-cli XRANGE sales - +
` + readmePart(t, page, "```sh\n([^`]*XACK[^`]*)```") + `
streamd ` + readmePart(t, page, "`go run ./cmd/streamd (cluster [^`]*)`") + ` --port $NODE >>server.log 2>&1 &
until grep -q Ctrl-C server.log; do kill -0 $!; sleep 1; done
until streamd cluster status --addr 127.0.0.1:$NODE | grep '3, all online'; do sleep 1; done
until command redis-cli -p $((NODE + ONE_REDIS - 7001)) EXISTS sales | grep -x 0; do sleep 1; done
kill $! $server
wait`
	out := paste(t, suite.ShortDir(t), script,
		"STREAMD_PORT="+kit.FreePort(t),
		fmt.Sprint("NODE=", port),
		"ONE_REDIS="+readmePart(t, page, `that serve port (\d+)`))

	id := regexp.MustCompile(`\d+-0`).FindString(out)
	for what, want := range map[string]string{
		"XGROUP and XREADGROUP":     "OK\nsales\nID\nitem\nbook\n",
		"XRANGE, XPENDING and XACK": "book\n1\nID\nID\nann\n1\n1\n",
		"the killed server":         "exit code 137\n",
	} {
		if !strings.Contains(out, strings.ReplaceAll(want, "ID", id)) {
			t.Errorf("want %q from %s", want, what)
		}
	}
}

// TestReadmeExample pastes the README's worker into a shell. It must print the lines that the
// README shows, and send one dead letter back.
func TestReadmeExample(t *testing.T) {
	t.Parallel()
	page := kit.ReadText(t, readmePath)
	p := kit.StartStreamd(t, kit.Binary)
	alias := fmt.Sprintf("set -e; streamd() { tool=$1; shift; %q $tool --addr %q \"$@\"; }\n", kit.Binary, p.Sock)
	script := readmePart(t, page, "```sh\n([^`]*streamd work[^`]*)```") + readmePart(t, page, "`(streamd redrive[^`]*)`")
	out := kit.RunTool(t, alias+script+"\n", "sh")
	for _, want := range []string{
		readmePart(t, page, "prints `([^`]*)` and `([^`]*)`") + "\n",
		`"to":"nobody"`,
		`"dlq-error":"the address has no @"`,
		"sent back 1 dead letter\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q:\n%s", want, out)
		}
	}
}

// readmePart returns the groups of a pattern's first match, with line breaks between them.
func readmePart(t *testing.T, page, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(page)
	if match == nil {
		t.Fatalf("README.md lacks %q", pattern)
	}
	return strings.Join(match[1:], "\n")
}
