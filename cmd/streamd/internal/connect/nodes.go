package connect

import (
	"net"
	"slices"

	"github.com/streamd/streamd/resp"
)

const slotCount = 16384

// Leaders returns the address of each node that leads a shard, or that of a single server. It waits
// until all slots have a leader.
func (c *Client) Leaders() (leaders []string, err error) {
	err = c.Retry(func() error {
		if leaders, err = c.learnNodes(); err == nil && leaders == nil {
			return resp.Error("CLUSTERDOWN some slots have no leader")
		}
		return err
	})
	return leaders, err
}

// learnNodes notes the nodes of a cluster. It returns the leaders, or nil if a slot has none. A
// server that refuses the question counts as the only leader.
func (c *Client) learnNodes() (leaders []string, err error) {
	v, err := c.Once("CLUSTER", "SLOTS")
	if code := Code(err); c.conn != nil && (code == "ERR" || code == "NOPERM") {
		return []string{c.addr}, nil
	}
	c.cluster = c.cluster || err == nil
	served := int64(0)
	for _, slots := range v.Elems {
		for i, node := range slots.Elems {
			if i < 2 || len(node.Elems) < 2 {
				continue
			}
			if addr := c.know(string(node.Elems[0].Text), string(node.Elems[1].Text)); i == 2 {
				first, _ := slots.Elems[0].Int()
				last, _ := slots.Elems[1].Int()
				served, leaders = served+last-first+1, append(leaders, addr)
			}
		}
	}
	if served < slotCount {
		return nil, err
	}
	slices.Sort(leaders)
	return slices.Compact(leaders), nil
}

// know notes a node and returns its address. A node without a host is on that of the current one.
func (c *Client) know(host, port string) string {
	if host == "" || host == "?" {
		host, _, _ = net.SplitHostPort(c.addr) // "" for a socket, which means this machine
	}
	addr := net.JoinHostPort(host, port)
	if !slices.Contains(c.nodes, addr) {
		c.nodes = append(c.nodes, addr)
	}
	return addr
}
