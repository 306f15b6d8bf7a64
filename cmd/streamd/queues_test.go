package main

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// oneBlank reduces the spaces between the columns of a table to one.
func oneBlank(table string) string {
	lines := strings.Split(table, "\n")
	for i, line := range lines {
		lines[i] = strings.Join(strings.Fields(line), " ")
	}
	return strings.Join(lines, "\n")
}

func TestQueues(t *testing.T) {
	sock, stop := startServer(t, suite.ShortDir(t))
	defer stop()
	t.Setenv("STREAMD_PORT", "0")
	t.Setenv("STREAMD_UNIXSOCKET", sock)
	table := func(want string, args ...string) {
		t.Helper()
		if code, stdout, stderr := streamd(append([]string{"queues"}, args...)...); code != 0 || oneBlank(stdout) != want {
			t.Errorf("streamd queues %q: code %d\n%s%s", args, code, stdout, stderr)
		}
	}
	table("no queues\n")
	a := connectTo(t, sock)
	defer a.Close()
	for _, line := range []string{
		"XGROUP CREATE jobs:idle g $ MKSTREAM",
		"XADD jobs:mail 1-0 a b",
		"XADD jobs:mail 2-0 a b",
		"XADD jobs:mail 3-0 a b",
		"XGROUP CREATE jobs:mail work 0",
		"XREADGROUP GROUP work w1 COUNT 1 STREAMS jobs:mail >",
	} {
		if _, err := a.Do(strings.Fields(line)...); err != nil {
			t.Fatal(err)
		}
	}
	const mail = "jobs:mail work 2 1 0 0 0 - - -\n"
	table("QUEUE GROUP UNREAD HELD RETRY DELAYED DEAD OLDEST FINISHED TROUBLE\n" + mail + "jobs:idle g 0 0 0 0 0 - - -\n")
	table("QUEUE GROUP UNREAD HELD RETRY DELAYED DEAD OLDEST FINISHED TROUBLE\n"+mail, "--count", "1")
	table("no queues\n", "--match", "mail*")
	for _, words := range []string{"SELECT 3", "XADD log 1-0 a b"} {
		if _, err := a.Do(strings.Fields(words)...); err != nil {
			t.Fatal(err)
		}
	}
	table("DB QUEUE GROUP UNREAD HELD RETRY DELAYED DEAD OLDEST FINISHED TROUBLE\n0 " +
		mail + "0 jobs:idle g 0 0 0 0 0 - - -\n3 log - 1 0 0 0 0 - - -\n")

	var list []map[string]any
	if _, stdout, _ := streamd("queues", "--json", "--match",
		"jobs:mail"); json.Unmarshal([]byte(stdout), &list) != nil || len(list) != 1 || list[0]["held"] != 1.0 {
		t.Errorf("as JSON: %s", stdout)
	}
	if code, _, stderr := streamd("queues", "--count", "-1"); code != exitUsage {
		t.Errorf("--count -1: code %d, %s", code, stderr)
	}
}

func TestQueuesShowTroublesAndFinished(t *testing.T) {
	s := newDefinedServer(t, "XADD old 1500000000000-0 f v", "XGROUP CREATE old g 0",
		"XGROUP CREATE slip g 0 MKSTREAM PAUSED yes MAXDELIVER 3",
		"XADD worked * f "+strings.Repeat("v", 2<<20), "XGROUP CREATE worked g 0",
		"XREADGROUP GROUP g c NOACK STREAMS worked >")
	_, table, _ := streamd("queues", "--addr", s.Addr)
	if !strings.Contains(oneBlank(table), " - no-consumers,late\nslip g 0 0 0 0 0 - - paused,no-retries\n") {
		t.Error(table)
	}
	_, table, _ = streamd("queues", "--addr", s.Addr, "--finished", "--count", "1")
	if !strings.HasSuffix(oneBlank(table), "TROUBLE\nworked g 0 0 0 0 0 - 2.0 MiB -\n") {
		t.Error(table)
	}
}

// TestQueuesOfCluster: every leader is asked. If a shard has none, the queues of the others are
// still shown.
func TestQueuesOfCluster(t *testing.T) {
	a, _ := fakeCluster(t)
	const info = "# Cluster\r\ncluster_enabled:1\r\n"
	a.answer("INFO keyspace cluster", "$"+strconv.Itoa(len(info))+"\r\n"+info+"\r\n")
	a.answer("XQUEUES MATCH *", "*1\r\n*6\r\n$3\r\nkey\r\n$1\r\nq\r\n$6\r\nunread\r\n:5\r\n$5\r\nlater\r\n$1\r\nx\r\n")
	code, stdout, stderr := streamd("queues", "--addr", a.addr)
	if code != exitFailure || !strings.Contains(oneBlank(stdout), "\nq - 5 - - - - - - -\n") ||
		!strings.Contains(stderr, "8192-16383 have no leader") {
		t.Errorf("code %d\n%s%s", code, stdout, stderr)
	}
}
