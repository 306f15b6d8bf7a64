package kit

import (
	"net"
	"slices"
	"strings"
	"testing"
)

// SentinelTrio is a cluster whose nodes have Sentinel ports.
type SentinelTrio struct {
	*Trio
	Ports map[*Process]string // address of each node's Sentinel port
}

// StartSentinelTrio starts three nodes that also answer as Sentinels.
func StartSentinelTrio(t *testing.T, path string, args ...string) *SentinelTrio {
	t.Helper()
	c := &SentinelTrio{&Trio{T: t}, map[*Process]string{}}
	peers := []string{FreeAddr(t), FreeAddr(t), FreeAddr(t)}
	for i, name := range []string{"a", "b", "c"} {
		addr := FreeAddr(t)
		p := StartTCP(t, path, slices.Concat([]string{
			"--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-name", name, "--cluster-port", PortIn(peers[i]),
			"--cluster-peers", "a=" + peers[0] + ",b=" + peers[1] + ",c=" + peers[2], "--sentinel-port", PortIn(addr),
		}, Timing(), args)...)
		c.Nodes, c.Ports[p] = append(c.Nodes, p), addr
	}
	return c
}

// NamedMaster asks a Sentinel for the address of the master, "" if it names none.
func (c *Client) NamedMaster() string {
	c.T.Helper()
	v := c.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
	if v.Err() != nil {
		c.T.Fatal(v.Err())
	}
	if len(v.Elems) == 0 {
		return ""
	}
	return net.JoinHostPort(string(v.Elems[0].Text), string(v.Elems[1].Text))
}

// InstancesUp returns the sorted addresses of the REPLICAS or SENTINELS that clients would use.
func (c *Client) InstancesUp(kind string) (addrs []string) {
	c.T.Helper()
	for _, v := range c.Do("SENTINEL", kind, "mymaster").Elems {
		if !strings.Contains(string(InfoValue(v, "flags").Text), ",") && string(InfoValue(v, "master-link-status").Text) != "err" {
			addrs = append(addrs, net.JoinHostPort(string(InfoValue(v, "ip").Text), string(InfoValue(v, "port").Text)))
		}
	}
	slices.Sort(addrs)
	return addrs
}
