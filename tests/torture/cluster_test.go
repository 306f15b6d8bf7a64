//go:build linux

package torture

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/history"
)

// plan of a cluster.
type plan struct {
	nodes  int // members; each has a host and a replica
	spares int // hosts besides, for nodes that come later
	disk   diskKind
	flags  []string
	links  bool // nodes reach each other through proxies
}

// cluster is a set of nodes in a fabric.
type cluster struct {
	t        testing.TB
	program  string
	dir      string // logs
	replicas int    // of the shard
	fabric   *fabric
	links    *links  // nil unless the plan asks for them
	nodes    []*node // the members first, then the spares
	leader   atomic.Pointer[node]
	term     atomic.Uint64
	splits   atomic.Int32    // that were asked for
	dialer   *history.Dialer // for commands of the test itself
}

// newCluster starts one that is whole when it returns.
func newCluster(t testing.TB, program string, p plan) *cluster {
	t.Helper()
	root, err := scratch()
	if err == nil {
		root, err = os.MkdirTemp(root, "run")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(root) })
	c := &cluster{t: t, program: program, dir: root, replicas: p.nodes, fabric: newFabric(t, p.nodes+p.spares)}
	c.dialer = &history.Dialer{Dial: c.fabric.client.dial, Timeout: 2 * time.Second}
	for i, h := range c.fabric.hosts {
		name := fmt.Sprintf("n%d", i+1)
		n := &node{host: h, name: name, disk: newDisk(t, p.disk, root, name), log: filepath.Join(root, name+".log"), flags: append([]string{"--cluster-replicas", strconv.Itoa(p.nodes)}, p.flags...)}
		c.nodes = append(c.nodes, n)
		if err := n.set(0); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.kill)
	}
	if p.links {
		c.links = newLinks(t, c.nodes)
	}
	if err := c.nodes[0].start(program, "--bootstrap"); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.nodes[1:p.nodes] {
		if err := n.start(program, "--join", c.nodes[0].peer()); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.healthy(p.nodes, time.Minute); err != nil {
		t.Fatalf("the cluster does not begin: %v\n%s", err, c.tails())
	}
	return c
}

// tails are the last lines of all logs.
func (c *cluster) tails() string {
	var b strings.Builder
	for _, n := range c.nodes {
		if out, err := os.ReadFile(n.log); err == nil {
			fmt.Fprintf(&b, "--- %s\n%s", n.name, out[max(0, len(out)-2000):])
		}
	}
	return b.String()
}

func (c *cluster) up() (list []*node) {
	for _, n := range c.nodes {
		if n.running() {
			list = append(list, n)
		}
	}
	return list
}

func addrs(nodes []*node) (list []string) {
	for _, n := range nodes {
		list = append(list, n.addr())
	}
	return list
}

// ask sends one node one command.
func (c *cluster) ask(n *node, args ...string) (string, error) {
	w := c.dialer.Wire([]string{n.addr()})
	defer w.Close()
	return ask(w, args...)
}

func ask(w *history.Wire, args ...string) (string, error) {
	v, _, err := w.Do(context.Background(), args...)
	if err == nil && v.Err() != nil {
		err = v.Err()
	}
	return text(v), err
}

func text(v resp.Value) string {
	s := string(v.Text)
	for _, e := range v.Elems {
		s += " " + text(e)
	}
	return s
}

// facts reads lines of name:value.
func facts(report string) map[string]string {
	m := map[string]string{}
	for line := range strings.Lines(report) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			m[name] = value
		}
	}
	return m
}

// standing is what a node says of the shard.
type standing struct {
	leads    bool
	term     uint64
	replicas int
	members  int
	state    string
}

func standingOf(w *history.Wire) (s standing, err error) {
	var report string
	for _, command := range [][]string{{"INFO", "cluster"}, {"CLUSTER", "INFO"}} {
		part, err := ask(w, command...)
		if err != nil {
			return s, err
		}
		report += part
	}
	f := facts(report)
	s.state = f["cluster_state"]
	s.members, _ = strconv.Atoi(f["cluster_known_nodes"])
	for field := range strings.SplitSeq(f["cluster_shard0"], ",") {
		switch name, value, _ := strings.Cut(field, "="); name {
		case "role":
			s.leads = value == "master"
		case "term":
			s.term, _ = strconv.ParseUint(value, 10, 64)
		case "replicas":
			s.replicas, _ = strconv.Atoi(value)
		}
	}
	return s, nil
}

func (c *cluster) standing(n *node) (standing, error) {
	w := c.dialer.Wire([]string{n.addr()})
	defer w.Close()
	return standingOf(w)
}

// healthy waits until all nodes that run say that the cluster is whole: members nodes, one leader, as many replicas as there should
// be, all of which vote and have the same.
func (c *cluster) healthy(members int, patience time.Duration) error {
	var err error
	for end := time.Now().Add(patience); time.Now().Before(end); wait(50 * time.Millisecond) {
		if err = c.whole(members); err == nil {
			return nil
		}
	}
	return fmt.Errorf("not healthy after %v: %w", patience, err)
}

func (c *cluster) whole(members int) error {
	leaders := 0
	var terms []uint64
	for _, n := range c.up() {
		s, err := c.standing(n)
		if err == nil {
			err = c.allShardsLed(n)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.name, err)
		}
		if s.state != "ok" || s.members != members || s.replicas != min(members, c.replicas) {
			return fmt.Errorf("%s says %+v, %d members are wanted", n.name, s, members)
		}
		if terms = append(terms, s.term); s.leads {
			leaders++
			if err := c.voting(n); err != nil {
				return err
			}
			c.leader.Store(n)
		}
	}
	if slices.Sort(terms); leaders != 1 || terms[0] != terms[len(terms)-1] {
		return fmt.Errorf("%d leaders, terms %v", leaders, terms)
	}
	return nil
}

// voting tells whether the leader takes all replicas for full ones.
func (c *cluster) voting(leader *node) error {
	shards, err := c.ask(leader, "CLUSTER", "SHARDS")
	switch {
	case err != nil:
		return err
	case strings.Contains(shards, "loading"):
		return errors.New("a replica does not vote yet")
	case strings.Contains(shards, "health fail"):
		return errors.New("a replica is given up")
	}
	return nil
}

// settled waits until all nodes that run hold the same. That they never do is for the judge to say.
func (c *cluster) settled(patience time.Duration) {
	for end := time.Now().Add(patience); time.Now().Before(end); wait(200 * time.Millisecond) {
		digests := map[string]bool{}
		for _, n := range c.up() {
			w := c.dialer.Wire([]string{n.addr()}, "READONLY")
			digest, err := ask(w, "DEBUG", "DIGEST")
			w.Close()
			digests[fmt.Sprint(digest, err)] = true
		}
		if len(digests) == 1 {
			return
		}
	}
}

// id is what the cluster calls a node. It asks again: the answer shares the fate of what other clients wrote in the same round.
func (c *cluster) id(n *node) (id string, err error) {
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); wait(100 * time.Millisecond) {
		if id, err = c.ask(n, "CLUSTER", "MYID"); err == nil {
			return id, nil
		}
	}
	return "", fmt.Errorf("the id of %s: %w", n.name, err)
}

// forget takes a node out of the cluster, by asking another one until it can be done.
func (c *cluster) forget(via *node, id string) (err error) {
	w := (&history.Dialer{Dial: c.fabric.client.dial, Timeout: time.Minute}).Wire([]string{via.addr()})
	defer w.Close()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); wait(100 * time.Millisecond) {
		if _, err = ask(w, "CLUSTER", "FORGET", id); err == nil {
			return nil
		}
	}
	return fmt.Errorf("forget %s: %w", id, err)
}
