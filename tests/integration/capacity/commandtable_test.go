package capacity

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const tableContainerBytes = 128 << 20

func TestEveryCommandIsClassifiedBySize(t *testing.T) {
	known := map[string]bool{}
	for _, names := range otherCommands {
		for name := range strings.FieldsSeq(names) {
			known[name] = true
		}
	}
	hasCase := map[string]bool{}
	for _, v := range largeValues {
		for line := range strings.SplitSeq(strings.ToLower(v.commands), ",") {
			words := strings.Fields(line)
			hasCase[words[0]] = true
			hasCase[words[0]+"|"+words[1]] = true
		}
	}
	list := kit.StartStreamd(t, kit.Binary).Client().Do("COMMAND", "LIST")
	if len(list.Elems) == 0 {
		t.Fatal(list)
	}
	for _, e := range list.Elems {
		name := string(e.Text)
		container, _, _ := strings.Cut(name, "|")
		if !hasCase[name] && !known[name] && !known[container] {
			t.Errorf("add %s to largeValues if its reply or result grows with the data, else to otherCommands", name)
		}
	}
}

// TestCommandsOnLargeValues runs each command whose reply or result grows with the data on a value
// of half the container. The server must answer it or refuse it with OOM, and stay alive.
func TestCommandsOnLargeValues(t *testing.T) {
	suite.VeryLong(t, "starts hundreds of servers")
	program := kit.PlainBinary
	limited := kit.NeedContainers(t, program, tableContainerBytes).Program
	for _, v := range largeValues {
		t.Run(v.name, func(t *testing.T) {
			s := v.build(t, program)
			s.Path = limited
			for line := range strings.SplitSeq(v.commands, ",") {
				for _, way := range []string{"one", "twenty", "multi", "script"} {
					t.Run(way+" "+strings.TrimSpace(line), func(t *testing.T) { s.try(t, way, line) })
				}
			}
		})
	}
}

var incompressible = sync.OnceValue(func() string {
	noise := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	return string(noise)
})

var listPayload = sync.OnceValue(func() string {
	element := []byte(incompressible()[:512])
	return string(rdb.AppendList(nil, tableContainerBytes/8/len(element), func() []byte { return element }))
})

// words fills in the placeholders of a command.
func (v largeValue) words(line string, n int) []string {
	words := strings.Fields(line)
	for i, word := range words {
		switch word {
		case "<text>":
			words[i] = strconv.Itoa(n) + incompressible()[n*v.textBytes%1e6:][:v.textBytes]
		case "<all>":
			words[i] = "1000000"
		case "<payload>":
			words[i] = listPayload()
		default:
			words[i] = strings.ReplaceAll(word, "<n>", strconv.Itoa(n))
		}
	}
	return words
}

// fill adds data until the server uses so many bytes.
func (v largeValue) fill(c *kit.Client, sizeBytes int) {
	batch := make([][]string, 1<<19/v.textBytes)
	for n := 0; c.Number("memory", "used_memory") < sizeBytes; {
		for i := range batch {
			n++
			batch[i] = v.words(v.add, n)
		}
		(&leaderClient{Client: c}).runTogether(batch)
	}
}

// valueServer is a server that starts again from the same snapshot after each kill or change.
type valueServer struct {
	*kit.Process
	value    largeValue
	original string // a data directory with the snapshot
	intact   bool
}

func (v largeValue) build(t *testing.T, program string) *valueServer {
	p := kit.StartStreamd(t, program, "--appendfsync", "no")
	c := p.Client()
	v.fill(c, tableContainerBytes/2)
	for _, line := range v.setup {
		(&leaderClient{Client: c}).runTogether([][]string{strings.Fields(line)})
	}
	kit.Rewrite(t, c)
	p.StopCleanly()
	s := &valueServer{Process: p, value: v, original: p.GivenDir() + ".original"}
	if err := os.Rename(p.GivenDir(), s.original); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *valueServer) try(t *testing.T, way, line string) {
	if !s.intact {
		s.Kill()
		kit.RunTool(t, "", "sh", "-ec", `rm -rf "$2"; cp -al "$1" "$2"; cp --remove-destination "$1"/*.log "$2"`,
			"sh", s.original, s.GivenDir())
		s.Restart()
	}
	s.intact = false
	clients, maxBytes := 1, math.MaxInt
	if way == "twenty" { // they hang up early, which saves gigabytes of traffic
		clients, maxBytes = 20, 2<<20
	}
	conns, heads, errs := make([]net.Conn, clients), make([]string, clients), make([]error, clients)
	for i := range conns {
		conns[i] = s.Dial()
	}
	before, _ := s.changes()
	var wg sync.WaitGroup
	for i, conn := range conns {
		wg.Go(func() { heads[i], errs[i] = exchange(conn, inWay(way, s.value.words(line, i+1)), maxBytes) })
	}
	wg.Wait()
	after, err := s.changes()
	if err != nil {
		t.Fatalf("the server has ended: %v", err)
	}
	if err := cmp.Or(errs...); err != nil {
		t.Fatal(err)
	}
	s.intact = before == after
	slices.Sort(heads)
	heads = slices.Compact(heads)
	t.Logf("peak %d MiB: %.50q", s.Status("VmHWM")>>10, heads)
	for _, head := range heads {
		if way == "one" && head[0] == '-' && !strings.HasPrefix(head, "-OOM") && !strings.Contains(head, "memory") {
			t.Errorf("the case is wrong: %s", head)
		}
	}
}

// changes returns figures that differ after each write.
func (s *valueServer) changes() (figures string, err error) {
	w, err := kit.DialWire(s.Process)
	if err != nil {
		return "", err
	}
	defer w.Close()
	info, err := w.Do("INFO", "persistence")
	for line := range strings.Lines(string(info.Text)) {
		if strings.HasPrefix(line, "rdb_changes_since") || strings.HasPrefix(line, "aof_current_size") {
			figures += line
		}
	}
	return figures, err
}

func inWay(way string, words []string) [][]string {
	switch way {
	case "multi":
		return [][]string{{"MULTI"}, words, words, {"EXEC"}}
	case "script":
		return [][]string{append(kit.Words("EVAL", "return redis.call(unpack(ARGV))", "0"), words...)}
	}
	return [][]string{words}
}

// exchange sends commands, reads at most about maxBytes of their replies, and closes conn. It
// returns the first line of the last reply.
func exchange(conn net.Conn, commands [][]string, maxBytes int) (head string, err error) {
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(kit.ReplyTimeout))
	for _, words := range commands {
		if _, err := conn.Write(resp.AppendRequest(nil, words...)); err != nil {
			return "", err
		}
	}
	buffer := make([]byte, 256<<10)
	var unread []byte
	for range commands {
		var scanner resp.Scanner
		head = ""
		for done := false; !done && maxBytes > 0; {
			var n int
			if head != "" || len(unread) == 0 {
				kept := copy(buffer, unread) // the beginning of a line
				if n, err = conn.Read(buffer[kept:]); err != nil {
					return "", fmt.Errorf("the reply is incomplete: %w", err)
				}
				unread = buffer[:kept+n]
			}
			if head == "" {
				first, _, _ := bytes.Cut(unread, []byte("\r"))
				head = string(first)
			}
			if n, done, err = scanner.Scan(unread); err != nil {
				return "", err
			}
			unread = unread[n:]
			maxBytes -= n
		}
	}
	return head, nil
}
