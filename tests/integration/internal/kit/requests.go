package kit

import (
	"errors"
	"io"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
)

// Eventually waits for a reply.
func (p *Process) Eventually(want string, words ...string) {
	p.T.Helper()
	c := NewClient(p.T, p.Dial())
	defer func() { _ = c.Conn.Close() }()
	got := ""
	for deadline := time.Now().Add(Patience); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) {
		if got = c.Do(words...).String(); strings.Contains(got, want) {
			return
		}
	}
	p.T.Fatalf("%q is answered %q, not %q, for 30 s\n%s", words, got, want, p.Log)
}

// Digest is that of the state, but for numbers that differ from one machine to another.
func (p *Process) Digest() string {
	c := NewClient(p.T, p.Dial())
	defer func() { _ = c.Conn.Close() }()
	return c.Do("DEBUG", "DIGEST").String()
}

// Number returns a field of INFO.
func (c *Client) Number(section, field string) int {
	c.T.Helper()
	_, rest, found := strings.Cut(string(c.Do("INFO", section).Text), field+":")
	if !found {
		c.T.Fatalf("INFO %s has no %s", section, field)
	}
	value, _, _ := strings.Cut(rest, "\r")
	n, _ := strconv.Atoi(value)
	return n
}

// Rewrite has the log rewritten and waits for the end of it.
func Rewrite(t *testing.T, c *Client) {
	t.Helper()
	count := InfoField(c, "persistence", "aof_rewrites")
	for c.Do("BGREWRITEAOF").Err() != nil { // one is under way
	}
	deadline := time.Now().Add(ReplyTimeout)
	for InfoField(c, "persistence", "aof_rewrite_in_progress") != "0" || InfoField(c, "persistence", "aof_rewrites") == count {
		if time.Now().After(deadline) {
			t.Fatalf("no end of the rewrite: %s", c.Do("INFO", "persistence").Text)
		}
		time.Sleep(2 * time.Millisecond)
	}
	if status := InfoField(c, "persistence", "aof_last_bgrewrite_status"); status != "ok" {
		t.Fatalf("rewrite: %s", status)
	}
}

// InfoField returns one line of INFO.
func InfoField(c *Client, section, name string) string {
	c.T.Helper()
	for line := range strings.Lines(string(c.Do("INFO", section).Text)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), name+":"); ok {
			return value
		}
	}
	c.T.Fatalf("INFO %s has no %s", section, name)
	return ""
}

// MustInt returns the number in a reply, or fails the test.
func MustInt(t *testing.T, v resp.Value) int64 {
	t.Helper()
	n, ok := v.Int()
	if !ok {
		t.Fatalf("%s is no number", v)
	}
	return n
}

// Pipeline sends several commands in one write, so that one round carries them out.
func (c *Client) Pipeline(commands ...[]string) {
	c.T.Helper()
	w := NewWire(c.Conn)
	for _, words := range commands {
		w.Queue(words...)
	}
	if err := w.Flush(); err != nil {
		c.T.Fatal(err)
	}
}

// Words returns the words of a command as a slice.
func Words(list ...string) []string { return list }

// Play carries out the commands of a text, one a line.
func (c *Client) Play(text, tag string) {
	c.T.Helper()
	for line := range strings.Lines(strings.TrimSpace(text)) {
		words := strings.Fields(strings.ReplaceAll(line, "{t}", tag))
		if v := c.Do(words...); v.Err() != nil {
			c.T.Fatalf("%s: %s", strings.Join(words, " "), v)
		}
	}
}

// RunLines runs commands whose words have no spaces, and returns their replies. None may fail.
func (c *Client) RunLines(lines ...string) (replies string) {
	c.T.Helper()
	for _, line := range lines {
		v := c.Do(strings.Fields(line)...)
		if v.Err() != nil {
			c.T.Fatalf("%.200s: %v", line, v.Err())
		}
		replies += v.String() + "\n"
	}
	return replies
}

// WantText sends the words of line, and checks that the text of the reply contains part.
func (c *Client) WantText(part, line string) {
	c.T.Helper()
	if got := string(c.Do(strings.Fields(line)...).Text); !strings.Contains(got, part) {
		c.T.Fatalf("%s: %q, want %q in it", line, got, part)
	}
}

// WantHangUp checks that the server ends the connection without another reply.
func (c *Client) WantHangUp() {
	c.T.Helper()
	_ = c.Conn.SetDeadline(time.Now().Add(Patience))
	if rest, err := io.ReadAll(c.Conn); len(rest) > 0 || err != nil && !errors.Is(err, syscall.ECONNRESET) {
		c.T.Fatalf("got %q and %v, want the end of the connection", rest, err)
	}
}

// Commands has all commands.
var Commands = admin.NewTable()

// ToArgs returns the words of a request as the parser would.
func ToArgs(words []string) [][]byte {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	return args
}
