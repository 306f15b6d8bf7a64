package clusterctl

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server/admin"
)

// Rebalance spreads leaders and replicas.
func (a *Admin) Rebalance() error {
	if err := a.moveLeaders("CLUSTER", "REBALANCE"); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.Out, "leaders and replicas are spread evenly")
	return err
}

// Add asks the node at an address to join. The command wants an IP address.
func (a *Admin) Add(address string, peerPort int) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || strings.Contains(address, "@") {
		return cli.Usagef("%q is not an address: give HOST:PORT", address)
	}
	if a.standalone() {
		return connect.NeedsNodes(a.Addr, "adding a node")
	}
	ips, err := net.DefaultResolver.LookupHost(a.Context(), host)
	if err != nil {
		return err
	}
	words := []string{"CLUSTER", "MEET", ips[0], port}
	if peerPort != 0 {
		words = append(words, strconv.Itoa(peerPort))
	}
	if _, err := a.Do(words...); err != nil {
		return err
	}
	a.say("the node at %s is a member of the cluster", address)
	return nil
}

// nodeIDBytes is the length of a whole id, as clients know nodes.
const nodeIDBytes = 20

// Remove removes a node from the cluster. It sends the command to another node, because a node
// cannot forget itself. It prints the id first: a new node may reuse the name, so only a retry with
// the id is safe. An unknown id counts as removed.
func (a *Admin) Remove(word string) error {
	s, err := Status(a.Conn)
	if err != nil {
		return err
	}
	if s.Standalone {
		return connect.NeedsNodes(a.Addr, "removing a node")
	}
	n, err := findNode(s, word)
	if id, wrong := hex.DecodeString(word); err != nil && wrong == nil && len(id) == nodeIDBytes && s.Waiting == "" {
		a.say("no member has the id %s: it is removed already", word)
		return nil
	}
	if err != nil {
		return err
	}
	a.say("removing node %s, %s; use this id if you repeat the command", Label(n), n.ID)
	if n.ID == s.Self {
		if err := a.turnToOther(s); err != nil {
			return fmt.Errorf("node %s cannot remove itself, and no other can be reached: %w", Label(n), err)
		}
	}
	if _, err := a.Do("CLUSTER", "FORGET", n.ID); err != nil {
		return err
	}
	a.say("node %s is removed; to come back it needs an empty data directory", Label(n))
	if warning := removalWarning(s, n.ID); warning != "" {
		a.say("warning: %s", warning)
	}
	return nil
}

// removalWarning says how a cluster is less safe without a node, or returns "".
func removalWarning(s *admin.ClusterStatus, id string) string {
	left, zones, zone := 0, map[string]bool{}, ""
	for _, n := range s.Nodes {
		if n.ID == id {
			zone = n.Zone
		} else if n.State != "leaving" && n.Health != "failed" {
			left, zones[n.Zone] = left+1, true
		}
	}
	switch {
	case left < s.Replicas:
		return fmt.Sprintf("shards have only %d of their %d replicas on live nodes: add a node", left, s.Replicas)
	case zone != "" && !zones[zone] && len(zones) < 3:
		return fmt.Sprintf("the cluster does not survive the loss of a zone: add a node in zone %s", zone)
	}
	return ""
}

// Drain moves leaderships and replicas away from a node.
func (a *Admin) Drain(node string) error { return a.onNode(node, "drained", "DRAIN") }

// Transfer makes a node the leader of a shard, or of all its shards if the shard is "".
func (a *Admin) Transfer(node, shard string) error {
	if shard == "" {
		return a.onNode(node, "the leader of its shards", "TRANSFER")
	}
	number, id, err := a.findShard(shard)
	if err != nil {
		return err
	}
	return a.onNode(node, "the leader of shard "+strconv.Itoa(number), "TRANSFER", id)
}

// onNode sends a CLUSTER subcommand about a node. done describes the node afterwards, for the
// output.
func (a *Admin) onNode(word, done, subcommand string, more ...string) error {
	s, err := Status(a.Conn)
	if err != nil {
		return err
	}
	n, err := findNode(s, word)
	if err != nil {
		return err
	}
	if err = a.moveLeaders(append([]string{"CLUSTER", subcommand, n.ID}, more...)...); err == nil {
		a.say("node %s is %s", Label(n), done)
	}
	return err
}

// Snapshot makes nodes[0] write snapshots, or the connected node if nodes is empty.
func (a *Admin) Snapshot(nodes []string) error {
	s, err := Status(a.Conn)
	if err != nil {
		return err
	}
	n, err := findNode(s, append(nodes, s.Self)[0])
	if err != nil {
		return err
	}
	if s.Standalone && n.ID != s.Self {
		return connect.NeedsNodes(a.Addr, "a snapshot at node "+Label(n))
	}
	if _, err = a.at(NodeAddr(a.Conn, s, n), "CLUSTER", "SNAPSHOT"); err == nil {
		a.say("node %s has written snapshots of its shards", Label(n))
	}
	return err
}

// Resize removes the nodes that are not named, and then rebalances. It does so only once all named
// nodes are online, so a mistyped name removes none.
func (a *Admin) Resize(names []string, removeOnly bool) error {
	for said := ""; ; {
		s, err := Status(a.Conn)
		if err != nil {
			return err
		}
		missing, surplus := compareMembers(s, names)
		switch waiting := strings.Join(missing, ", "); {
		case removeOnly && len(surplus) == 0 && s.Waiting == "":
			return nil
		case len(surplus) > 0 && len(names) < s.Replicas:
			return cli.Usagef("a shard has %d replicas: name all nodes that stay, not only the new ones", s.Replicas)
		case len(missing) > 0 && waiting != said:
			said = waiting
			_, _ = fmt.Fprintln(a.Out, "waiting for", waiting)
		case len(missing) > 0:
		case len(surplus) > 0:
			if err := a.Remove(surplus[0]); err != nil {
				return err
			}
		default:
			return a.Rebalance()
		}
		if !a.Sleep(500 * time.Millisecond) {
			return a.Context().Err()
		}
	}
}

// compareMembers returns the names that match no online node, and the ids of the nodes that are not
// named. Dead nodes come first, because a majority may still need the live ones.
func compareMembers(s *admin.ClusterStatus, names []string) (missing, surplus []string) {
	missing = slices.Clone(names)
	for _, n := range s.Nodes {
		switch stays, online := slices.Contains(names, n.Name), n.Health == "online"; {
		case !stays && online:
			surplus = append(surplus, n.ID)
		case !stays:
			surplus = slices.Insert(surplus, 0, n.ID)
		case online && s.Waiting == "":
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == n.Name })
		}
	}
	return missing, surplus
}

// turnToOther connects to another node. It prefers those that are online, but a node that has just
// started knows of none.
func (a *Admin) turnToOther(s *admin.ClusterStatus) error {
	err := errors.New("it knows no other node")
	for _, online := range []bool{true, false} {
		for i := range s.Nodes {
			if n := &s.Nodes[i]; n.ID != s.Self && (n.Health == "online") == online {
				a.TurnTo(NodeAddr(a.Conn, s, n))
				if err = a.Connect(); err == nil {
					return nil
				}
			}
		}
	}
	return err
}
