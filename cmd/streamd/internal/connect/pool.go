package connect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Pool holds a connection to a single server, or to each primary of a streamd or Redis cluster.
type Pool struct {
	Nodes  []*Conn
	Shards int // number of shards of a streamd cluster; 0 for anything else
	// Standalone says that the only connection leads to the standalone-port of a cluster.
	Standalone bool

	members []string // addresses of a cluster's nodes, including replicas
	owners  []*Conn  // the owner of each slot; nil: a single server

	slots     SlotMap // the map from which owners was built
	slotsFrom string  // the node that sent it; another one may spell addresses differently
}

// A node that is starting gets startWait to learn of the leaders.
const startWait, startPoll = 10 * time.Second, 50 * time.Millisecond

// OpenPool takes a connection over, and connects to all primaries if it leads into a cluster. It
// waits for a node that is starting.
func OpenPool(first *Conn) (Pool, error) { return openPool(first, startWait) }

func openPool(first *Conn, wait time.Duration) (Pool, error) {
	p := Pool{Nodes: []*Conn{first}}
	info, err := first.Info("cluster")
	if info["cluster_enabled"] == "1" {
		err = p.findPrimaries(first, wait)
	} else if err == nil {
		info, err = first.Info("server")
		p.Shards = info.StandaloneShards()
		p.Standalone = p.Shards > 0
	}
	for i := 0; i < len(p.Nodes) && err == nil; i++ {
		err = p.Nodes[i].Connect()
	}
	if err != nil {
		p.Close()
	}
	return p, err
}

// awaitSlots returns a slot map that has all slots. It waits while the node is starting.
func awaitSlots(c *Conn, wait time.Duration) (SlotMap, error) {
	begun := time.Now()
	m, err := c.Slots()
	for HasCode(err, "LOADING") && time.Since(begun) < wait && c.Sleep(startPoll) {
		m, err = c.Slots()
	}
	if err != nil && !HasCode(err, "LOADING") {
		return nil, err
	}
	return m, m.Check()
}

func (p *Pool) findPrimaries(first *Conn, wait time.Duration) error {
	m, err := awaitSlots(first, wait)
	if err != nil {
		return err
	}
	info, err := first.Info("cluster") // a node knows its shards only once it lists slots
	if err != nil {
		return err
	}
	for info[shardField(p.Shards)] != "" {
		p.Shards++
	}
	p.slots, p.slotsFrom = m, first.Addr
	p.members, p.owners = m.members(), make([]*Conn, machine.Slots)
	for _, r := range m {
		for slot, n := r.First, p.node(r.Nodes[0]); slot <= r.Last; slot++ {
			p.owners[slot] = n
		}
	}
	if !slices.Contains(p.owners, first) { // a replica, or another name of a primary
		first.Close()
		p.Nodes = p.Nodes[1:]
	}
	if p.Shards > 0 {
		return nil
	}
	// A primary of Redis without slots has keys while its first slot is being moved to it.
	v, err := p.Nodes[0].Do("CLUSTER", "NODES")
	if Unavailable(err) {
		return nil
	}
	const firstSlot = 8 // the column
	for line := range strings.Lines(string(v.Text)) {
		if words := strings.Fields(line); len(words) == firstSlot && strings.TrimSuffix(words[2], ",nofailover") == "master" {
			addr, _, _ := strings.Cut(words[1], "@")
			p.node(p.Nodes[0].Resolve(addr))
		}
	}
	return err
}

// node returns the connection to a node, and adds one if there is none.
func (p *Pool) node(addr string) *Conn {
	i := slices.Index(p.Addrs(), addr)
	if i < 0 {
		i, p.Nodes = len(p.Nodes), append(p.Nodes, p.Conn(addr))
	}
	return p.Nodes[i]
}

// Conn returns a connection with the same login that is no part of p.
func (p *Pool) Conn(addr string) *Conn { return p.Nodes[0].endpoint.Conn(p.Nodes[0].ctx, addr) }

// Clone makes new connections to the nodes that own the keys now.
func (p *Pool) Clone(ctx context.Context) (next Pool, err error) {
	for _, addr := range p.Members() {
		next, err = openPool(p.Nodes[0].endpoint.Conn(ctx, addr), 0) // another member may know more
		if err == nil {
			break
		}
	}
	return next, err
}

// Reopen replaces p by its Clone.
func (p *Pool) Reopen() error {
	next, err := p.Clone(p.Nodes[0].ctx)
	if err == nil {
		p.Close()
		*p = next
	}
	return err
}

// Recover reopens p and calls retry while the error is retryable: once for a single server, and
// for about half a minute in a cluster.
func (p *Pool) Recover(err error, retry func() error) error {
	const maxTries, pause = 60, 500 * time.Millisecond
	for try := 0; err != nil && Retryable(err) && try < maxTries; try++ {
		if try > 0 && (!p.Sharded() || !p.Nodes[0].Sleep(pause)) {
			break
		}
		if p.Reopen() == nil {
			err = retry()
		}
	}
	return err
}

// Close ends all connections.
func (p *Pool) Close() {
	for _, n := range p.Nodes {
		n.Close()
	}
}

// Sharded reports whether the keys are in a cluster.
func (p *Pool) Sharded() bool { return p.owners != nil || p.Standalone }

// Addrs returns the addresses of the servers that own the keys.
func (p *Pool) Addrs() (all []string) {
	for _, n := range p.Nodes {
		all = append(all, n.Addr)
	}
	return all
}

// Members is Addrs with the replicas in a cluster.
func (p *Pool) Members() []string { return appendNew(slices.Clone(p.members), p.Addrs()...) }

// Of returns the node that owns a key.
func (p *Pool) Of(key []byte) *Conn {
	if p.owners == nil {
		return p.Nodes[0]
	}
	return p.owners[machine.Slot(key)]
}

// Each sends commands for each key, with the key as their last word, in one pipeline for each node.
// It follows redirections. The replies are ordered by key, then by command, and may be errors.
func (p *Pool) Each(db int, keys [][]byte, commands ...[]string) (replies []resp.Value, err error) {
	replies = make([]resp.Value, len(keys)*len(commands))
	key := func(i int) []byte { return keys[i/len(commands)] }
	words := func(i int) []string { return append(slices.Clip(commands[i%len(commands)]), string(key(i))) }
	for _, n := range p.Nodes {
		if err := n.Select(db); err != nil {
			return nil, err
		}
	}
	for i := range replies {
		p.Of(key(i)).Queue(words(i)...)
	}
	for _, n := range p.Nodes {
		err = cmp.Or(err, n.Flush())
	}
	for i := 0; i < len(replies) && err == nil; i++ {
		replies[i], err = p.Of(key(i)).Read()
	}
	const maxHops = 5
	for i := range replies {
		for hop := 0; hop < maxHops && err == nil && HasCode(replies[i].Err(), "ASK", "MOVED"); hop++ {
			replies[i], err = p.follow(replies[i].Err(), db, words(i))
		}
	}
	if err != nil {
		return nil, err
	}
	return replies, nil
}

// follow repeats a command at the node that a redirection names.
func (p *Pool) follow(redirection error, db int, words []string) (v resp.Value, err error) {
	n := p.node(p.Nodes[0].redirect(redirection))
	if err = n.Select(db); err == nil && Code(redirection) == "ASK" {
		_, err = n.Do("ASKING")
	}
	if err == nil {
		if v, err = n.Do(words...); v.Err() != nil {
			return v, nil
		}
	}
	return v, err
}
