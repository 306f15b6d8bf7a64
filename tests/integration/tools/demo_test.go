package tools

import (
	"encoding/json"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// demo is `streamd cluster demo` under way.
type demo struct {
	t    *testing.T
	dir  string
	port int
	cmd  *suite.Process
}

func startDemo(t *testing.T, dir string, port int) *demo {
	t.Helper()
	cmd := suite.Start(t, exec.Command(kit.Binary, "cluster", "demo", "--dir", dir, "--port", strconv.Itoa(port)))
	t.Cleanup(func() { cmd.Stop(syscall.SIGTERM) })
	cmd.Until("the cluster is up", func() bool { return strings.Contains(cmd.Log.String(), "Ctrl-C ends all of them") })
	return &demo{t: t, dir: dir, port: port, cmd: cmd}
}

// ask runs a command of `streamd cluster` at one of the nodes, counted from 0.
func (d *demo) ask(node int, words ...string) (string, error) {
	args := append([]string{"cluster"}, words...)
	out, err := exec.Command(kit.Binary, append(args, "--addr", d.addr(node))...).CombinedOutput()
	return string(out), err
}

func (d *demo) addr(node int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(d.port+node)) }

// leader returns the place of the node that leads, as a node sees it; -1 none.
func (d *demo) leader(as int) int {
	d.t.Helper()
	text, err := d.ask(as, "status", "--json")
	var s struct {
		State string
		Nodes []struct {
			ID   string
			Port int
		}
		Shards []struct{ Leader string }
	}
	if err != nil || json.Unmarshal([]byte(text), &s) != nil || s.State != "ok" || len(s.Shards) != 1 {
		return -1
	}
	for _, n := range s.Nodes {
		if n.ID == s.Shards[0].Leader {
			return n.Port - d.port
		}
	}
	return -1
}

// eventually asks one node after the other until one gives the answer: as a client of a cluster does, which follows who leads.
func (d *demo) eventually(want string, words ...string) {
	d.t.Helper()
	node := 0
	d.cmd.Until(want+" to "+strings.Join(words, " "), func() bool {
		node = (node + 1) % 3
		conn, err := net.Dial("tcp", d.addr(node))
		if err != nil {
			return false
		}
		defer func() { _ = conn.Close() }()
		_ = conn.SetDeadline(time.Now().Add(kit.ReplyTimeout))
		v, err := resp.NewClient(conn).Do(words...)
		return err == nil && string(v.Text) == want
	})
}

// processes are the ids in what the demo printed first.
func (d *demo) processes() []int {
	var ids []int
	for _, m := range regexp.MustCompile(`process (\d+)`).FindAllStringSubmatch(d.cmd.Log.String(), -1) {
		id, _ := strconv.Atoi(m[1])
		ids = append(ids, id)
	}
	return ids
}

// stop ends it as Ctrl-C does.
func (d *demo) stop() {
	d.t.Helper()
	if code := d.cmd.Stop(syscall.SIGINT); code != 0 {
		d.t.Errorf("exit code %d:\n%s", code, d.cmd.Log)
	}
	for _, id := range d.processes() {
		if err := syscall.Kill(id, 0); !errors.Is(err, syscall.ESRCH) {
			d.t.Errorf("process %d is still there: %v", id, err)
		}
	}
}

// What a new user tries: a cluster in one command, a node killed, one removed and added again, all stopped and started, also without one.
func TestDemo(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	const peer, standalone = kit.PeerOffset, 650
	port := suite.FreePort(t, 1, 2, peer, peer+1, peer+2, standalone, standalone+1, standalone+2)
	busy := kit.Must[net.Listener](t)(net.Listen("tcp", kit.LocalAddr(port+standalone+2)))
	defer func() { _ = busy.Close() }()
	d := startDemo(t, filepath.Join(t.TempDir(), "demo"), port)
	offered := []string{kit.LocalAddr(port + standalone), kit.LocalAddr(port + standalone + 1)}
	for _, want := range []string{"node c runs without standalone-port", "one Redis at " + strings.Join(offered, " or ") + "\n"} {
		if !strings.Contains(d.cmd.Log.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, d.cmd.Log)
		}
	}
	for _, addr := range offered {
		kit.ClientAt(t, addr).WantText("role:master", "INFO replication")
	}
	if text, err := d.ask(1, "status"); err != nil || !strings.Contains(text, "3, all online") {
		t.Fatalf("status: %s (%v)", text, err)
	}
	d.eventually("OK", "SET", "k", "v")
	first := -1
	d.cmd.Until("a leader", func() bool { first = d.leader(0); return first >= 0 })
	other := (first + 1) % 3
	killed := d.processes()[first]
	if err := syscall.Kill(killed, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	name := string(rune('a' + first))
	d.cmd.Until("the leader's end", func() bool { return strings.Contains(d.cmd.Log.String(), "node "+name+" was ended") })
	d.eventually("v", "GET", "k")
	d.eventually("OK", "SET", "k", "w")
	allOnline := func() bool { // as the node itself sees it, and another one
		for _, node := range []int{first, other} {
			if text, err := d.ask(node, "status"); err != nil || !strings.Contains(text, "3, all online") {
				return false
			}
		}
		return true
	}
	d.cmd.Until("the killed node's return", allOnline)

	if text, err := d.ask(first, "remove", name); err != nil {
		t.Fatalf("remove: %s (%v)", text, err)
	}
	d.cmd.Until("the removed node's end", func() bool { return strings.Contains(d.cmd.Log.String(), "node "+name+" has ended by itself") })
	if err := os.RemoveAll(filepath.Join(d.dir, name, "data")); err != nil {
		t.Fatal(err)
	}
	d.cmd.Until("the removed node's return as a new one", allOnline)
	d.stop()

	d = startDemo(t, d.dir, d.port)
	d.eventually("w", "GET", "k")
	if text, err := d.ask(first, "remove", name); err != nil {
		t.Fatalf("remove: %s (%v)", text, err)
	}
	d.stop()

	d = startDemo(t, d.dir, d.port)
	d.eventually("w", "GET", "k")
	d.cmd.Until("the removed node stays away", func() bool { return strings.Contains(d.cmd.Log.String(), "Remove "+filepath.Join(d.dir, name, "data")) })
	if text, err := d.ask(other, "status"); err != nil || !strings.Contains(text, "2, all online") {
		t.Errorf("status: %s (%v)", text, err)
	}
	if err := os.RemoveAll(filepath.Join(d.dir, name, "data")); err != nil {
		t.Fatal(err)
	}
	d.cmd.Until("its return as a new one", allOnline)
	d.stop()
	for _, name := range []string{"a", "b", "c"} {
		log, err := os.ReadFile(filepath.Join(d.dir, name, "log"))
		if err != nil || strings.Contains(string(log), "DATA RACE") {
			t.Errorf("log of %s: %v\n%s", name, err, log)
		}
	}
}
