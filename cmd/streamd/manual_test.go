package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/settings"
)

var update = flag.Bool("update", false, "rewrite packaging/streamd.1 and streamd.conf.5")

// manual writes a page for man(1).
type manual struct{ strings.Builder }

// plain escapes text for roff: it has no control lines and escape sequences, and its dashes can be
// copied.
func plain(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "`", "").Replace(text)
	lines := strings.Split(text, "\n")
	for i := range lines {
		if strings.HasPrefix(lines[i], ".") || strings.HasPrefix(lines[i], "'") {
			lines[i] = `\&` + lines[i]
		}
	}
	return strings.Join(lines, "\n")
}

func (m *manual) line(format string, args ...any) { _, _ = fmt.Fprintf(m, format+"\n", args...) }

func (m *manual) text(text string) { m.line("%s", plain(text)) }

func (m *manual) section(title string, paragraphs ...string) {
	m.line(".SH %s", title)
	for i, p := range paragraphs {
		if i > 0 {
			m.line(".PP")
		}
		m.text(p)
	}
}

// item writes a word and its description.
func (m *manual) item(word, meaning string) {
	m.line(".TP\n.B %s", plain(word))
	m.text(meaning)
}

// block writes text that users type.
func (m *manual) block(text string) {
	m.line(".PP\n.nf\n.RS")
	m.text(text)
	m.line(".RE\n.fi")
}

func commandPage() string {
	m := &manual{}
	m.line(`.TH STREAMD 1 "" "streamd" "User Commands"`)
	m.section("NAME", "streamd - Redis Streams server that does not lose messages")
	m.section("SYNOPSIS")
	m.line(".B streamd\n[FILE.conf] [\\fB\\-\\-directive\\fR value …]\n.br\n.B streamd\n\\fIcommand\\fR …")
	root := rootCommand()
	m.section("DESCRIPTION", strings.Split(root.Long, "\n\n")...)
	m.section("COMMANDS")
	for _, cmd := range root.Commands() {
		if !cmd.IsAvailableCommand() {
			continue
		}
		m.item(cmd.Name(), cmd.Short+".")
	}
	m.section("SETTINGS", "Those that most servers have. streamd.conf(5) lists them all.")
	for _, f := range mainFlags() {
		m.item("--"+f[0], f[1])
	}
	m.section("SIGNALS")
	m.item("TERM, INT", "Stop cleanly: send what is due, sync the log. A second one stops without a last snapshot.")
	m.item("HUP", "Take over what was changed in the configuration and can change while the server runs, and open the log file again.")
	m.section("EXIT STATUS")
	m.item("0", "A clean stop; of ping and status: the server is ready.")
	m.item("1", "A failure, with a message.")
	m.item("2", "The command line or the configuration is wrong; nothing was begun.")
	m.item("3", "This node was removed from its cluster.")
	m.item("4", "Of ping and status: the server answers, and is not ready.")
	m.section("EXAMPLES")
	m.block("streamd --port 6380 --dir /srv/streams\nstreamd /etc/streamd/streamd.conf\nstreamd status\nstreamd cluster demo")
	m.section("FILES")
	m.item("/etc/streamd/streamd.conf", "Configuration of the service.")
	m.item("/var/lib/streamd", "Its data.")
	m.section("SEE ALSO", "streamd.conf(5), redis-cli(1)")
	return m.String()
}

func settingsPage() string {
	m := &manual{}
	m.line(`.TH STREAMD.CONF 5 "" "streamd" "File Formats"`)
	m.section("NAME", "streamd.conf - configuration of streamd")
	m.section("DESCRIPTION", "A line is a directive and its value. "+
		"What begins with # is a comment, and values with blanks need quotes. Each directive is also a flag, "+
		"--port 6380, and an environment variable, STREAMD_PORT=6380; flags win over the environment, and that wins over the file.",
		"A redis.conf can be used as it is: directives that have no effect here are read and named in the log.")
	m.section("DIRECTIVES")
	for _, r := range settings.New().Rows() {
		if r.Accepted() {
			continue
		}
		head := r.Name
		if r.Default != "" {
			head += " " + r.Default
		}
		m.item(head, r.Doc)
	}
	m.section("SEE ALSO", "streamd(1)")
	return m.String()
}

func TestManualPages(t *testing.T) {
	for name, want := range map[string]string{"streamd.1": commandPage(), "streamd.conf.5": settingsPage()} {
		path := filepath.Join("..", "..", "packaging", name)
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != want {
			t.Errorf("packaging/%s is stale: run go test ./cmd/streamd -run ManualPages -update", name)
		}
	}
}
