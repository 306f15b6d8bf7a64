//go:build linux

package torture

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/internal/slowlink"
)

// proxyPort is the port for peers that the nodes of a cluster with links announce.
const proxyPort = "26379"

// links carries the traffic between nodes through proxies, so that a node can be far away or behind
// a thin line. Clients reach the nodes directly.
type links struct {
	t       testing.TB
	nodes   []*node
	in      map[*node]*slowlink.Line // all traffic to a node
	proxies map[*node]*slowlink.Proxy
}

func newLinks(t testing.TB, nodes []*node) *links {
	l := &links{t: t, nodes: nodes, in: map[*node]*slowlink.Line{}, proxies: map[*node]*slowlink.Proxy{}}
	for _, n := range nodes {
		l.in[n] = new(slowlink.Line)
		n.flags = append(n.flags, "--cluster-announce-bus-port", proxyPort)
	}
	for _, n := range nodes {
		l.open(n)
	}
	return l
}

// shape slows the link of a node down. The traffic to the node gets the whole round trip.
func (l *links) shape(n *node, roundTrip time.Duration, mbits int64) {
	l.in[n].Set(slowlink.Shape{Delay: roundTrip, BitsPerSecond: mbits * 1e6})
}

// open starts the proxy of a node. It connects from the host of the caller, so the node sees the
// usual addresses.
func (l *links) open(n *node) {
	var listener net.Listener
	err := n.inside(func() (err error) {
		listener, err = net.Listen("tcp", n.ip+":"+proxyPort)
		return err
	})
	if err != nil {
		l.t.Fatal(err)
	}
	l.proxies[n] = slowlink.Start(listener, func(ctx context.Context, client net.Addr) (slowlink.Route, error) {
		ip, _, _ := net.SplitHostPort(client.String())
		at := slices.IndexFunc(l.nodes, func(from *node) bool { return from.ip == ip })
		if at < 0 {
			return slowlink.Route{}, fmt.Errorf("%s is no node", client)
		}
		server, err := l.nodes[at].dial(ctx, n.peer())
		return slowlink.Route{Server: server, Out: l.in[n], Back: l.in[l.nodes[at]]}, err
	})
	l.t.Cleanup(l.proxies[n].Close)
}

// close makes the port of a stopped node refuse connections, as it would without a proxy.
func (l *links) close(n *node) { l.proxies[n].Close() }
