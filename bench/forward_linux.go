package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
)

// forwardStreams is how many streams the pipelines of a forwarding load are spread over.
const forwardStreams = 256

// forwarded compares clients that rely on cluster-forward with clients that know each key's leader.
// The former avoid the leader of the first stream, which with one shard would forward nothing.
func forwarded(shards, conns int) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		if err := r.keepNodes(r.programs[:1], "--cluster-forward", "yes", "--cluster-shards", strconv.Itoa(shards)); err != nil {
			return nil, err
		}
		var leaders []int
		nodes := r.kept[0]
		nodes.leader = func(servers []*Server) (_ int, err error) {
			leaders, err = streamLeaders(servers, !r.Quick)
			return 0, err
		}
		return r.rounds(2, func(at int) (Result, error) {
			if _, err := nodes.whole(r.ctx); err != nil {
				return Result{}, err
			}
			r.tell(phaseMeasure)
			var clients atomic.Int64
			return orderBroker(func() (orderClient, error) {
				routes := leaders
				if at == 0 {
					routes = slices.Repeat([]int{(leaders[0] + 1 + int(clients.Add(1)%2)) % copies}, len(leaders))
				}
				return dialRouted(nodes.servers, routes)
			}).closedLoop(r.ctx, r.sized(appending(conns, 16)), false)
		})
	}
}

// streamLeaders returns the index of each stream's leader. If balanced is set, it fails until the
// leaders have spread over the nodes.
func streamLeaders(servers []*Server, balanced bool) (leaders []int, err error) {
	err = asked(servers[0], func(a *admin) error {
		ranges, err := a.do("CLUSTER", "SLOTS")
		var bySlot [16384]int
		led := make([]int, len(servers))
		for _, r := range ranges.Elems {
			first, _ := r.Elems[0].Int()
			last, _ := r.Elems[1].Int()
			port, _ := r.Elems[2].Elems[1].Int()
			node := slices.IndexFunc(servers, func(s *Server) bool { return s.Addr == fmt.Sprint("127.0.0.1:", port) })
			if node < 0 {
				return fmt.Errorf("CLUSTER SLOTS: got %s", r)
			}
			for led[node]++; first <= last; first++ {
				bySlot[first] = node
			}
		}
		if balanced && slices.Max(led)-slices.Min(led) > 1 {
			return fmt.Errorf("the leaders are not balanced: the nodes lead %v shards", led)
		}
		for slot := int64(0); len(leaders) < forwardStreams && err == nil; {
			slot, err = a.number("CLUSTER", "KEYSLOT", key(len(leaders)))
			leaders = append(leaders, bySlot[slot])
		}
		return err
	})
	return leaders, err
}

// routedClient adds to the streams in turn. It sends each node its part of a pipeline before it
// awaits any reply, as cluster clients do.
type routedClient struct {
	orderClient // nil: the load only adds
	nodes       []*pipe
	routes      []int // the node for each stream
	next        int
}

func dialRouted(servers []*Server, routes []int) (orderClient, error) {
	c := &routedClient{routes: routes}
	for _, s := range servers {
		p, err := dialPipe(s.Addr)
		if err != nil {
			c.close()
			return nil, err
		}
		c.nodes = append(c.nodes, p)
	}
	return c, nil
}

func (c *routedClient) add(messages []string) (err error) {
	for _, m := range messages {
		c.next = (c.next + 1) % len(c.routes)
		c.nodes[c.routes[c.next]].ask('$', -1, "XADD", key(c.next), "*", "data", m)
	}
	for _, p := range c.nodes {
		err = cmp.Or(err, p.send())
	}
	for _, p := range c.nodes {
		err = cmp.Or(err, p.flush())
	}
	return err
}

func (c *routedClient) close() {
	for _, p := range c.nodes {
		_ = p.conn.Close()
	}
}
