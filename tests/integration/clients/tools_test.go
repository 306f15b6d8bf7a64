package clients

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestRedisCLI(t *testing.T) {
	cli := kit.Tool(t, "redis-cli")
	p := kit.StartStreamd(t, kit.Binary)
	run := func(args ...string) string {
		t.Helper()
		return kit.RunTool(t, "", cli, append([]string{"-s", p.Sock}, args...)...)
	}
	for _, step := range []struct{ words, want string }{
		{"XADD s 1-1 a b c d", "1-1\n"},
		{"--no-raw XADD s 1-2 e f", "\"1-2\"\n"},
		{"--no-raw XRANGE s - +", "1) 1) \"1-1\"\n   2) 1) \"a\"\n      2) \"b\"\n      3) \"c\"\n      4) \"d\"\n2) 1) \"1-2\"\n   2) 1) \"e\"\n      2) \"f\"\n"},
		{"--no-raw XREAD STREAMS s 1-1", "1) 1) \"s\"\n   2) 1) 1) \"1-2\"\n         2) 1) \"e\"\n            2) \"f\"\n"},
		{"--no-raw -3 XREAD STREAMS s 1-1", "1# \"s\" => \n   1) 1) \"1-2\"\n      2) 1) \"e\"\n         2) \"f\"\n"},
		{"--no-raw XREAD STREAMS s 1-2", "(nil)\n"},
		{"--no-raw XLEN s", "(integer) 2\n"},
		{"--no-raw XGROUP CREATE s g 0", "OK\n"},
		{"--no-raw -3 XINFO GROUPS s", "1) 1# \"name\" => \"g\"\n   2# \"consumers\" => (integer) 0\n   3# \"pending\" => (integer) 0\n" +
			"   4# \"last-delivered-id\" => \"0-0\"\n   5# \"entries-read\" => (nil)\n   6# \"lag\" => (integer) 2\n"},
		{"--csv XRANGE s - +", "\"1-1\",\"a\",\"b\",\"c\",\"d\",\"1-2\",\"e\",\"f\"\n"},
		{"--json XRANGE s 1-2 1-2", "[[\"1-2\",[\"e\",\"f\"]]]\n"},
		{"-n 2 SET k v", "OK\n"},
		{"-n 2 DBSIZE", "1\n"},
		{"GET k", "\n"},
		{"-r 3 INCR n", "1\n2\n3\n"},
		{"NOSUCH a", "ERR unknown command 'NOSUCH', with args beginning with: 'a' \n\n"},
		{"--no-raw XADD s 1-1 a b", "(error) ERR The ID specified in XADD is equal or smaller than the target stream top item\n"},
		{"--no-raw XADD s", "(error) ERR wrong number of arguments for 'xadd' command\n"},
		{"CLIENT SETNAME x", "OK\n"},
	} {
		if got := run(strings.Fields(step.words)...); got != step.want {
			t.Errorf("%s:\n got %q\nwant %q", step.words, got, step.want)
		}
	}
	if got := kit.RunTool(t, "binary \x00\r\n", cli, "-s", p.Sock, "-x", "SET", "bin"); got != "OK\n" {
		t.Errorf("-x: %q", got)
	}
	kit.Equal(t, "binary", run("--no-raw", "GET", "bin"), "\"binary \\x00\\r\\n\"\n")
	kit.Equal(t, "MULTI through a pipe", kit.RunTool(t, "MULTI\nINCR n\nXLEN s\nEXEC\n", cli, "-s", p.Sock), "OK\nQUEUED\nQUEUED\n4\n2\n")
	if out, err := kit.Command(t, cli, "-s", p.Sock, "-e", "NOSUCH").CombinedOutput(); err == nil {
		t.Errorf("-e NOSUCH succeeds: %s", out)
	}
	// The last act: redis-cli ends the server, and nothing is lost.
	run("SHUTDOWN")
	<-p.Cmd.Done
	kit.Equal(t, "exit code", p.Cmd.ProcessState.ExitCode(), 0)
	p.Restart()
	kit.Equal(t, "XLEN after SHUTDOWN", run("XLEN", "s"), "2\n")
}

func TestRedisCLIInteractive(t *testing.T) {
	cli := kit.Tool(t, "redis-cli")
	p := kit.StartTCP(t, kit.Binary)
	port := p.Addr[strings.LastIndexByte(p.Addr, ':')+1:]
	x := kit.OpenTerminal(t, cli, "-p", port)
	x.Shows(p.Addr + "> ")
	x.TypeIn("xadd ")
	x.Shows("key [NOMKSTREAM]")
	x.TypeIn("s 1-1 a b\r")
	x.Shows("\n\"1-1\"\n" + p.Addr + "> ")
	x.TypeIn("xinfo stream ")
	x.Shows("key [FULL [COUNT count]]")
	x.TypeIn("s\r")
	x.Shows("\n 1) \"length\"\n 2) (integer) 1\n")
	x.Shows("\n" + p.Addr + "> ")
	x.TypeIn("help xack\r")
	x.Shows("XACK key group")
	x.Shows("\n" + p.Addr + "> ")
	// The server goes and comes back: redis-cli says so once, connects again and goes on.
	p.Restart()
	x.TypeIn("xlen s\r")
	x.Shows("\nnot connected> ")
	x.TypeIn("xlen s\r")
	x.Shows("\n(integer) 1\n" + p.Addr + "> ")
	x.TypeIn("hello 3\r")
	x.Shows("# \"proto\" => (integer) 3")
	x.Shows("\n" + p.Addr + "> ")
	x.TypeIn("select 3\r")
	x.Shows("\n" + p.Addr + "[3]> ")
	x.TypeIn("multi\r")
	x.Shows("\n" + p.Addr + "[3](TX)> ")
	x.TypeIn("incr n\r")
	x.Shows("QUEUED\n" + p.Addr + "[3](TX)> ")
	x.TypeIn("exec\r")
	x.Shows("1) (integer) 1\n" + p.Addr + "[3]> ")
	x.TypeIn("quit\r")
	x.Ends()
}

func TestRedisCLIMassInsertion(t *testing.T) {
	cli := kit.Tool(t, "redis-cli")
	p := kit.StartStreamd(t, kit.Binary)
	var input bytes.Buffer
	for i := range 10_000 {
		if i%2 == 0 {
			fmt.Fprintf(&input, "XADD s%d %d-1 number %d\r\n", i%10, i+1, i)
		} else {
			n := fmt.Sprint(i)
			fmt.Fprintf(&input, "*3\r\n$3\r\nSET\r\n$%d\r\nk%s\r\n$%d\r\n%s\r\n", len(n)+1, n, len(n), n)
		}
	}
	run := func(stdin string, args ...string) string {
		t.Helper()
		return kit.RunTool(t, stdin, cli, append([]string{"-s", p.Sock}, args...)...)
	}
	if got := run(input.String(), "--pipe"); !strings.HasSuffix(got, "errors: 0, replies: 10000\n") {
		t.Fatalf("--pipe: %s", got)
	}
	cmd := kit.Command(t, cli, "-s", p.Sock, "--pipe")
	cmd.Stdin = strings.NewReader("XADD s0 1-1 a b\r\nPING\r\nNOSUCH\r\n")
	if out, err := cmd.CombinedOutput(); err == nil || !strings.HasSuffix(string(out), "errors: 2, replies: 3\n") {
		t.Errorf("--pipe with errors: %v\n%s", err, out)
	}
	p.Restart()
	keys := strings.Fields(run("", "--scan"))
	slices.Sort(keys)
	kit.Equal(t, "--scan", len(slices.Compact(keys)), 5005)
	kit.Equal(t, "--scan --pattern", len(strings.Fields(run("", "--scan", "--pattern", "s*"))), 5)
	for _, test := range []struct{ flag, want string }{
		{"--bigkeys", "5 streams with 5000 entries"},
		{"--memkeys", "5 streams with "},
	} {
		if got := run("", test.flag); !strings.Contains(got, test.want) || !strings.Contains(got, "Sampled 5005 keys") {
			t.Errorf("%s: %s", test.flag, got)
		}
	}
}

func TestRedisCLIWatching(t *testing.T) {
	cli := kit.Tool(t, "redis-cli")
	p := kit.StartStreamd(t, kit.Binary)
	if got := kit.RunTool(t, "", cli, "-s", p.Sock, "--latency", "-i", "0.2"); len(strings.Fields(got)) != 4 {
		t.Errorf("--latency: %s", got)
	}
	stat := kit.OpenTerminal(t, cli, "-s", p.Sock, "--stat", "-i", "0.05")
	stat.Shows("keys       mem      clients blocked requests            connections")
	kit.Until(t, "a second line of --stat", func() bool { return len(regexp.MustCompile(`\(\+\d+\)`).FindAllString(stat.Out.String(), 2)) == 2 })

	monitor := kit.OpenTerminal(t, cli, "-s", p.Sock, "monitor")
	monitor.Shows("OK\n")
	kit.Equal(t, "XADD", kit.RunTool(t, "", cli, "-s", p.Sock, "-n", "2", "XADD", "s", "1-1", "a b", "\x01"), "1-1\n")
	monitor.Shows(`"XADD" "s" "1-1" "a b" "\x01"` + "\n")
	if got := monitor.Out.String(); !regexp.MustCompile(`\n\d{10}\.\d{6} \[2 unix:.*\] "XADD" "s"`).MatchString(got) {
		t.Errorf("MONITOR: %q", got)
	}

	sub := kit.OpenTerminal(t, cli, "-s", p.Sock, "-3", "subscribe", "news")
	sub.Shows("(integer) 1\n")
	kit.Equal(t, "PUBLISH", kit.RunTool(t, "", cli, "-s", p.Sock, "PUBLISH", "news", "today"), "1\n")
	sub.Shows("\"today\"\n")
}

func TestRedisBenchmark(t *testing.T) {
	bench := kit.Tool(t, "redis-benchmark")
	p := kit.StartStreamd(t, kit.Binary)
	line := regexp.MustCompile(`: [\d.]+ requests per second, p50=`)
	for _, test := range []struct {
		args  string
		lines int
	}{
		{"-t ping,set,get,incr -n 2000", 5},
		{"-t ping,set,get,incr -n 10000 -P 16", 5},
		{"-3 -c 200 -n 2000 -r 1000 SET key:__rand_int__ __data__", 1},
		{"-n 2000 -r 1000 XADD s * field __rand_int__", 1},
		{"-n 10000 -P 16 XADD s * field value", 1},
		{"-n 1000 -P 4 XRANGE s - + COUNT 10", 1},
	} {
		got := kit.RunTool(t, "", bench, append([]string{"-s", p.Sock, "-q"}, strings.Fields(test.args)...)...)
		if len(line.FindAllString(got, -1)) != test.lines || strings.Contains(strings.ToLower(got), "err") {
			t.Errorf("redis-benchmark %s: %s", test.args, got)
		}
	}
	// redis-benchmark tells of no error reply: what it wrote has to be there.
	if got := p.Client().Do("XLEN", "s").String(); got != ":12000" {
		t.Errorf("XLEN: got %s", got)
	}
}

func TestPythonRedis(t *testing.T) {
	t.Parallel()
	kit.NeedPythonRedis(t)
	p := kit.StartTCP(t, kit.Binary, "--cluster-compat", "yes")
	kit.RunTool(t, "", kit.DebianPython, "../python/flow.py", p.Sock, "before")
	p.Restart()
	kit.RunTool(t, "", kit.DebianPython, "../python/flow.py", p.Sock, "after")
	host, port, _ := strings.Cut(p.Addr, ":")
	kit.RunTool(t, "", kit.DebianPython, "../python/cluster.py", host, port)
}

func TestNode(t *testing.T) {
	t.Parallel()
	node := kit.NeedNodeClients(t)
	for _, client := range []string{"ioredis", "node-redis"} {
		t.Run(client, func(t *testing.T) {
			p := kit.StartTCP(t, kit.Binary, "--cluster-compat", "yes")
			kit.RunTool(t, "", node, "../node/"+client+".js", p.Sock, "before")
			p.Restart()
			kit.RunTool(t, "", node, "../node/"+client+".js", p.Sock, "after")
			kit.RunTool(t, "", node, "../node/"+client+".js", p.Addr, "cluster")
		})
	}
}

// TestQueueLibraries runs libraries that know nothing of streamd.
func TestQueueLibraries(t *testing.T) {
	suite.Long(t, "it starts programs in other languages")
	t.Parallel()
	node := kit.NeedNodeClients(t)
	for _, library := range []string{"broker", "channels"} {
		t.Run(library, func(t *testing.T) {
			kit.RunTool(t, "", node, "../node/queues.js", kit.StartTCP(t, kit.Binary).Sock, library)
		})
	}
}
