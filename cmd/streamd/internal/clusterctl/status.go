// Package clusterctl reads the status of a cluster, and changes its members and shards.
package clusterctl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/session"
)

// Status asks what the node knows of its cluster.
func Status(c *connect.Conn) (*admin.ClusterStatus, error) {
	v, err := c.Do("CLUSTER", "STATUS")
	if errors.As(err, new(resp.Error)) {
		err = cmp.Or(c.NotStreamd(), err)
	}
	if err != nil {
		return nil, err
	}
	s := &admin.ClusterStatus{}
	if err := json.Unmarshal(v.Text, s); err != nil {
		return nil, fmt.Errorf("cannot parse the reply of %s to CLUSTER STATUS: %w", c.Addr, err)
	}
	return s, nil
}

// NodeAddr returns the address at which a tool reaches a node. c is the connection that has
// returned s.
func NodeAddr(c *connect.Conn, s *admin.ClusterStatus, n *admin.ClusterStatusNode) string {
	if n.ID == s.Self { // it may be reachable only through a tunnel or a socket
		return c.Addr
	}
	return c.Resolve(ClientAddress(n))
}

// Leaders returns the slot map, without replicas, for a user who may run only CLUSTER STATUS.
func Leaders(c *connect.Conn) (m connect.SlotMap, err error) {
	s, err := Status(c)
	if err != nil || len(s.Shards) == 0 {
		return nil, err
	}
	shards, err := shardMapOf(s)
	for i, set := range shards {
		if n, err := findNode(s, s.Shards[i].Leader); err == nil {
			addr := NodeAddr(c, s, n)
			if s.Standalone { // that port forwards to the leaders
				addr = c.Addr
			}
			for _, r := range set {
				m = append(m, connect.SlotRange{Range: r, Nodes: []string{addr}})
			}
		}
	}
	return m, err
}

// findNode finds the node that a user means: by its id, else by its name, else by the prefix of its
// id or its address.
func findNode(s *admin.ClusterStatus, word string) (*admin.ClusterStatusNode, error) {
	var named, found []*admin.ClusterStatusNode
	var names []string
	for i := range s.Nodes {
		n := &s.Nodes[i]
		names = append(names, Label(n))
		switch {
		case n.ID == word, n.ID == session.ClusterID(word): // messages between nodes have the UUID
			return n, nil
		case n.Name == word && word != "":
			named = append(named, n)
		case strings.HasPrefix(n.ID, strings.ToLower(word)) || word == ClientAddress(n) ||
			word == net.JoinHostPort(n.Hostname, strconv.Itoa(n.Port)):
			found = append(found, n)
		}
	}
	if len(named) > 0 {
		found = named
	}
	switch {
	case len(found) == 1 && word != "":
		return found[0], nil
	case len(found) == 0:
		return nil, cli.Usagef("there is no node %q; the nodes are %s", word, strings.Join(names, ", "))
	}
	names = nil
	for _, n := range found {
		names = append(names, fmt.Sprintf("%s (%s)", Label(n), ShortID(n.ID)))
	}
	return nil, cli.Usagef("%q matches several nodes: %s; give an id", word, strings.Join(names, ", "))
}

// findShard returns the shard that a user means by its number, or by the beginning of its id.
func (a *Admin) findShard(word string) (number int, id string, err error) {
	s, err := Status(a.Conn)
	if err != nil {
		return 0, "", err
	}
	var found []int
	for i, sh := range s.Shards {
		if word == strconv.Itoa(i+1) {
			return i + 1, sh.ID, nil
		}
		if strings.HasPrefix(sh.ID, strings.ToLower(word)) {
			found = append(found, i)
		}
	}
	switch len(found) {
	case 1:
		return found[0] + 1, s.Shards[found[0]].ID, nil
	case 0:
		return 0, "", cli.Usagef("there is no shard %q; the shards are 1 to %d", word, len(s.Shards))
	}
	return 0, "", cli.Usagef("%q matches several shards; give a number from 1 to %d", word, len(s.Shards))
}

// ClientAddress returns the address that a node announces to clients.
func ClientAddress(n *admin.ClusterStatusNode) string {
	return net.JoinHostPort(n.IP, strconv.Itoa(n.Port))
}

// ShortID abbreviates an id for display.
func ShortID(id string) string { return resp.Printable(id[:min(len(id), 8)], "") }

// Label returns the name of a node for display.
func Label(n *admin.ClusterStatusNode) string {
	if n.Name != "" {
		return resp.Printable(n.Name, "")
	}
	return ShortID(n.ID)
}
