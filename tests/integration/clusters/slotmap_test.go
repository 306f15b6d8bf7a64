package clusters

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// ownedRange is a range of slots, with the id of the node that a reply names as its master.
type ownedRange struct {
	first, last int
	node        string
}

// slotOwners has the ranges of one reply.
type slotOwners []ownedRange

func (o slotOwners) with(first, last, node string) slotOwners {
	r := ownedRange{node: node}
	r.first, _ = strconv.Atoi(first)
	r.last, _ = strconv.Atoi(last)
	o = append(o, r)
	slices.SortFunc(o, func(a, b ownedRange) int { return a.first - b.first })
	return o
}

func (o slotOwners) coversAll() bool {
	next := 0
	for _, r := range o {
		if r.first != next {
			return false
		}
		next = r.last + 1
	}
	return next == slots.Count
}

func ownersInNodes(v resp.Value) (o slotOwners) {
	for line := range strings.Lines(string(v.Text)) {
		words := strings.Fields(line)
		for _, span := range words[8:] {
			ends := strings.Split(span, "-")
			if strings.Contains(words[2], "master") {
				o = o.with(ends[0], ends[len(ends)-1], words[0])
			}
		}
	}
	return o
}

func ownersInSlots(v resp.Value) (o slotOwners) {
	for _, row := range v.Elems {
		o = o.with(string(row.Elems[0].Text), string(row.Elems[1].Text), string(row.Elems[2].Elems[2].Text))
	}
	return o
}

func ownersInShards(v resp.Value) (o slotOwners) {
	for _, shard := range v.Elems {
		for _, node := range kit.InfoValue(shard, "nodes").Elems {
			if string(kit.InfoValue(node, "role").Text) != "master" {
				continue
			}
			for ends := range slices.Chunk(kit.InfoValue(shard, "slots").Elems, 2) {
				o = o.with(string(ends[0].Text), string(ends[1].Text), string(kit.InfoValue(node, "id").Text))
			}
		}
	}
	return o
}

// slotWatcher checks the slot maps that one connection gets.
type slotWatcher struct {
	wire     *kit.Wire
	starting bool // the node was restarted, and has shown no map yet
}

// check asks for the map in all its forms, and returns what is wrong with the replies, or "". It
// asks twice in each form, to recognize a change of leader between two commands.
func (w *slotWatcher) check() (problem string, err error) {
	forms := []string{"NODES", "SLOTS", "SHARDS"}
	parsers := []func(resp.Value) slotOwners{ownersInNodes, ownersInSlots, ownersInShards}
	for _, form := range slices.Repeat(forms, 2) {
		w.wire.Queue("CLUSTER", form)
	}
	if err := w.wire.Flush(); err != nil {
		return "", err
	}
	var seen []slotOwners
	for i := range 2 * len(forms) {
		v, err := w.wire.Read()
		switch {
		case err != nil:
			return "", err
		case w.starting && strings.HasPrefix(v.String(), "-LOADING "):
			continue
		case v.Err() != nil:
			return fmt.Sprintf("CLUSTER %s: %s", forms[i%3], v), nil
		}
		w.starting = false
		owners := parsers[i%3](v)
		if !owners.coversAll() {
			return fmt.Sprintf("CLUSTER %s has slots without a master: %s", forms[i%3], v), nil
		}
		seen = append(seen, owners)
	}
	if len(seen) < 6 || !slices.EqualFunc(seen[:3], seen[3:], slices.Equal) {
		return "", nil
	}
	if !slices.Equal(seen[0], seen[1]) || !slices.Equal(seen[0], seen[2]) {
		return fmt.Sprintf("%v disagree: %v", forms, seen[:3]), nil
	}
	return "", nil
}

// watchSlots checks the maps of a node, also after its restarts, until ctx ends or one is wrong.
func watchSlots(ctx context.Context, t *testing.T, p *kit.Process, wire *kit.Wire) {
	const pause = 5 * time.Millisecond
	w := slotWatcher{wire: wire}
	defer func() { w.wire.Close() }()
	for ; ctx.Err() == nil; kit.Pause(ctx, pause) {
		problem, err := w.check()
		if problem != "" {
			t.Errorf("%s: %s", p.Addr, problem)
			return
		}
		if err == nil {
			continue
		}
		w.wire.Close()
		if next, err := kit.DialWire(p); err == nil {
			w = slotWatcher{wire: next, starting: true}
		}
	}
}

// Lettuce adopts a map in which slots have no node, and may never ask for another.
func TestSlotsKeepAMaster(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	for _, shards := range []int{1, 3} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			t.Parallel()
			c := kit.StartNodes(t, kit.Binary, "--cluster-shards", strconv.Itoa(shards))
			c.Replicated(shards)
			ctx, cancel := context.WithCancel(t.Context())
			var watching sync.WaitGroup
			defer watching.Wait()
			defer cancel()
			for _, p := range c.Nodes {
				wire := kit.NewWire(p.Dial())
				watching.Go(func() { watchSlots(ctx, t, p, wire) })
			}

			c.Follower().Restart()
			c.Replicated(shards)
			c.Leader().Restart()
			c.Replicated(shards)
			retiring := c.Leader()
			retiring.StopCleanly()
			retiring.StartWith(retiring.Path)
			c.Replicated(shards)

			last := c.Follower()
			gone := kit.Without(c.Nodes, last)
			for _, p := range gone {
				p.Kill()
			}
			last.Eventually("cluster_state:fail", "CLUSTER", "INFO")
			last.Restart()
			toolsWithoutMajority(t, last, gone[0])
		})
	}
}

// toolsWithoutMajority runs the tools at a node that was restarted alone. Then it starts another.
func toolsWithoutMajority(t *testing.T, alone, other *kit.Process) {
	alone.Eventually("cluster_known_nodes:3", "CLUSTER", "INFO")
	for _, form := range []string{"NODES", "SLOTS", "SHARDS"} {
		alone.Client().WantText("LOADING", "CLUSTER "+form)
	}
	const notReady = 4
	alone.ToolSays(notReady, "waits for the cluster", "ping")
	alone.ToolSays(notReady, "not heard yet", "status", "--check")
	if code, printed := kit.RunStreamd(t, "queues", "--addr", alone.Addr); code == 0 {
		t.Errorf("queues takes its list for complete: %s", printed)
	}
	kit.WantRun(t, 0, kit.PortIn(other.Addr), "cluster", "nodes", "--addr", alone.Addr)

	source := kit.StartTCP(t, kit.Binary)
	source.Client().RunLines("SET a 1", "SET b 2", "SET c 3")
	const leastWait = 10 * time.Second // a busy machine may take longer to elect a leader
	begun := time.Now()
	var tools []*suite.Process
	for _, args := range [][]string{
		{"import", "--scan", source.Addr, "--to", alone.Addr},
		{"apply", "-", "--addr", alone.Addr},
	} {
		cmd := kit.Command(t, kit.Binary, args...)
		cmd.Stdin = strings.NewReader("streams:\n  q:\n    groups:\n      g:\n")
		tools = append(tools, suite.Start(t, cmd))
	}
	other.StartWith(other.Path)
	for _, tool := range tools {
		if err := tool.Wait(); err != nil && time.Since(begun) < leastWait {
			t.Errorf("%v: %v\n%s", tool.Args, err, tool.Log)
		}
	}
}
