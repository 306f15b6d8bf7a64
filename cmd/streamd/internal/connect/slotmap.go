package connect

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
)

// SlotMap says which nodes serve the slots of a cluster. It leaves out slots without a leader.
type SlotMap []SlotRange

// SlotRange has the addresses of the nodes with some slots, the leader first.
type SlotRange struct {
	slots.Range
	Nodes []string
}

// Slots asks for the slot map with CLUSTER SLOTS.
func (c *Conn) Slots() (m SlotMap, err error) {
	v, err := c.Do("CLUSTER", "SLOTS")
	for _, row := range v.Elems {
		if len(row.Elems) < 3 || len(row.Elems[2].Elems) < 2 {
			return nil, fmt.Errorf("%s: CLUSTER SLOTS: %w", c.Addr, resp.ErrReply)
		}
		first, _ := row.Elems[0].Int()
		last, _ := row.Elems[1].Int()
		r := SlotRange{Range: slots.Range{First: max(int(first), 0), Last: min(int(last), slots.Count-1)}}
		for _, node := range row.Elems[2:] {
			if len(node.Elems) >= 2 {
				r.Nodes = append(r.Nodes, c.Resolve(string(node.Elems[0].Text)+":"+string(node.Elems[1].Text)))
			}
		}
		m = append(m, r)
	}
	return m, err
}

// Resolve completes a HOST:PORT from a reply. An empty host means the host of c.
func (c *Conn) Resolve(addr string) string {
	colon := strings.LastIndexByte(addr, ':')
	own, _, _ := net.SplitHostPort(c.Addr) // "" for a socket, which means this machine
	return net.JoinHostPort(cmp.Or(strings.Trim(addr[:max(colon, 0)], "[]?"), own), addr[colon+1:])
}

// redirect returns the address in a reply ASK or MOVED.
func (c *Conn) redirect(err error) string {
	text := err.Error()
	return c.Resolve(text[strings.LastIndexByte(text, ' ')+1:])
}

// Leaders returns each leader once.
func (m SlotMap) Leaders() (all []string) {
	for _, r := range m {
		all = appendNew(all, r.Nodes[0])
	}
	return all
}

// members returns each leader and replica once.
func (m SlotMap) members() (all []string) {
	for _, r := range m {
		all = appendNew(all, r.Nodes...)
	}
	return all
}

// sameLeaders reports whether both maps have the same ranges with the same leaders.
func (m SlotMap) sameLeaders(other SlotMap) bool {
	same := func(a, b SlotRange) bool { return a.Range == b.Range && a.Nodes[0] == b.Nodes[0] }
	return slices.EqualFunc(m, other, same)
}

func appendNew(all []string, addrs ...string) []string {
	for _, addr := range addrs {
		if !slices.Contains(all, addr) {
			all = append(all, addr)
		}
	}
	return all
}

// Check returns a retryable error if a slot has no leader.
func (m SlotMap) Check() error {
	left := slots.All()
	for _, r := range m {
		left = left.Without(r.Range)
	}
	if len(left) > 0 {
		return resp.Error(fmt.Sprintf("CLUSTERDOWN the slots %v have no leader", left))
	}
	return nil
}

// At calls visit with c if that leads to addr, else with a connection that it closes afterwards.
func (c *Conn) At(addr string, visit func(*Conn) error) error {
	if addr != c.Addr {
		c = c.To(addr)
		defer c.Close()
	}
	return visit(c)
}

// ErrLeaderChanged is a retryable error of EachLeader and Stable, which may have missed a shard.
const ErrLeaderChanged resp.Error = "TRYAGAIN a shard has changed its leader"

// EachLeader calls visit for each leader in the slot map that read returns. If slots have no
// leader, it fails after visiting the others.
func (c *Conn) EachLeader(read func(*Conn) (SlotMap, error), visit func(*Conn) error) error {
	before, err := read(c)
	for _, addr := range before.Leaders() {
		if err := c.At(addr, visit); err != nil {
			return err
		}
	}
	err = cmp.Or(err, before.Check())
	if err != nil {
		return err
	}
	after, err := read(c)
	if err == nil && !before.sameLeaders(after) {
		return ErrLeaderChanged
	}
	return err
}
