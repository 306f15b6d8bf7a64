package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Dial connects to a server and logs in.
type Dial func(ctx context.Context, addr string) (net.Conn, error)

// Place holds the connections to a source or target: a single server, or the primaries of a
// cluster.
type Place struct {
	ctx    context.Context
	dial   Dial
	nodes  []*node
	slots  []*node  // the node of each slot; nil: a single server
	shards int      // number of shards of a streamd cluster; 0 for anything else
	all    []string // addresses of all nodes of a cluster, including replicas

	whole   bool           // images are read with XIMPORT DUMP
	lacking map[int]string // the answers of lacks

	bundles   bool // the answer of hasBundles
	askedDisk time.Time
}

// node is a connection to one server.
type node struct {
	*resp.Client
	conn   net.Conn
	addr   string
	db     int
	clocks bool // the server has PEXPIRETIME
}

// Open connects to a server. If the server is part of a cluster, Open connects to all primaries.
func Open(ctx context.Context, dial Dial, addr string) (*Place, error) {
	p := &Place{ctx: ctx, dial: dial}
	first, err := p.connect(ctx, dial, addr)
	if err != nil {
		return nil, err
	}
	info, err := first.do("INFO", "cluster")
	if about := fields(info.Text); err == nil && about["cluster_enabled"] == "1" {
		for about["cluster_shard"+strconv.Itoa(p.shards)] != "" {
			p.shards++
		}
		err = p.findNodes(ctx, dial, first)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// reopen reconnects to the nodes of a cluster, because different nodes may own the keys now.
func (p *Place) reopen() error {
	var failed error
	for _, addr := range slices.Concat(p.all, p.Addrs()) {
		next, err := Open(p.ctx, p.dial, addr)
		if err == nil {
			p.Close()
			next.whole, next.lacking = p.whole, p.lacking
			*p = *next
			return nil
		}
		failed = err
	}
	return failed
}

// remove deletes a key over new connections, because p's connections may be broken.
func (p *Place) remove(ctx context.Context, db int, key []byte) (err error) {
	for _, addr := range slices.Concat(p.all, p.Addrs()) {
		var now *Place
		if now, err = Open(ctx, p.dial, addr); err != nil {
			continue
		}
		n := now.of(key)
		if err = n.turnTo(db); err == nil {
			_, err = n.do("DEL", string(key))
		}
		now.Close()
		if err == nil {
			return nil
		}
	}
	return err
}

// Close ends all connections.
func (p *Place) Close() {
	for _, n := range p.nodes {
		_ = n.conn.Close()
	}
}

// Sharded reports whether the keys are in a cluster.
func (p *Place) Sharded() bool { return p.slots != nil }

// oneDatabase reports whether p has only database 0. This is true for every cluster except a
// streamd cluster with a single shard.
func (p *Place) oneDatabase() bool { return p.Sharded() && p.shards != 1 }

func (p *Place) connect(ctx context.Context, dial Dial, addr string) (*node, error) {
	conn, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	n := &node{Client: resp.NewClient(conn), conn: conn, addr: addr}
	p.nodes = append(p.nodes, n)
	v, err := n.Do("PEXPIRETIME", "")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	// Redis has the command since 7.0. A cluster node that has the command may answer MOVED.
	n.clocks = v.Err() == nil || elsewhere(v.Err())
	return n, nil
}

// findNodes asks a node of a cluster for the others, and connects to all primaries.
func (p *Place) findNodes(ctx context.Context, dial Dial, first *node) error {
	v, err := first.do("CLUSTER", "SLOTS")
	if err != nil {
		return err
	}
	p.slots = make([]*node, machine.Slots)
	host, _, _ := net.SplitHostPort(first.addr)
	known := map[string]*node{first.addr: first}
	for _, span := range v.Elems {
		if len(span.Elems) < 3 || len(span.Elems[2].Elems) < 2 {
			return fmt.Errorf("%s answered CLUSTER SLOTS in a way that is not understood", first.addr)
		}
		from, _ := span.Elems[0].Int()
		to, _ := span.Elems[1].Int()
		primary := span.Elems[2].Elems
		addr := net.JoinHostPort(cmp.Or(string(primary[0].Text), host), string(primary[1].Text))
		if known[addr] == nil {
			if known[addr], err = p.connect(ctx, dial, addr); err != nil {
				return err
			}
		}
		for _, member := range span.Elems[2:] {
			if len(member.Elems) < 2 {
				continue
			}
			other := net.JoinHostPort(cmp.Or(string(member.Elems[0].Text), host), string(member.Elems[1].Text))
			if !slices.Contains(p.all, other) {
				p.all = append(p.all, other)
			}
		}
		for slot := max(from, 0); slot <= to && slot < machine.Slots; slot++ {
			p.slots[slot] = known[addr]
		}
	}
	if slices.Contains(p.slots, nil) {
		return fmt.Errorf("%s: some slots of the cluster are served by no node", first.addr)
	}
	used := slices.Clone(p.slots)
	p.nodes = slices.DeleteFunc(p.nodes, func(n *node) bool {
		idle := !slices.Contains(used, n)
		if idle { // a replica was asked
			_ = n.conn.Close()
		}
		return idle
	})
	if p.shards == 0 {
		// A user without the right still finds all keys, unless a node is getting its first slot.
		if err := p.addSlotless(); !unavailable(err) {
			return err
		}
	}
	return nil
}

// of returns the node that has a key.
func (p *Place) of(key []byte) *node {
	if p.slots == nil {
		return p.nodes[0]
	}
	return p.slots[machine.Slot(key)]
}

// databases returns the databases that have keys.
func (p *Place) databases() ([]int, error) {
	if p.shards > 1 {
		return []int{0}, nil
	}
	var all []int
	for _, n := range p.nodes { // a cluster of Valkey can have several databases
		v, err := n.do("INFO", "keyspace")
		if err != nil {
			return nil, err
		}
		for name := range fields(v.Text) {
			if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
				all = append(all, db)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// Keys returns the number of keys in the databases that were chosen.
func (p *Place) Keys(choice Selection) (keys int64, err error) {
	all, err := p.databases()
	if err != nil {
		return 0, err
	}
	for _, db := range all {
		if _, chosen := choice.target(db); !chosen {
			continue
		}
		for _, n := range p.nodes {
			if err := n.turnTo(db); err != nil {
				return 0, err
			}
			v, err := n.do("DBSIZE")
			if err != nil {
				return 0, err
			}
			count, _ := v.Int()
			keys += count
		}
	}
	return keys, nil
}

// Addrs returns the addresses of the servers that have the keys.
func (p *Place) Addrs() []string {
	all := make([]string, len(p.nodes))
	for i, n := range p.nodes {
		all[i] = n.addr
	}
	return all
}

// do sends a command and returns the reply. An error reply is returned as an error.
func (n *node) do(words ...string) (resp.Value, error) {
	v, err := n.Do(words...)
	if err == nil {
		err = v.Err()
	}
	if err != nil {
		return v, fmt.Errorf("%s: %s: %w", n.addr, words[0], err)
	}
	return v, nil
}

// turnTo selects a database.
func (n *node) turnTo(db int) error {
	if n.db == db {
		return nil
	}
	if _, err := n.do("SELECT", strconv.Itoa(db)); err != nil {
		return err
	}
	n.db = db
	return nil
}

// scan visits the keys of a database, some at a time. The keys are valid during the visit only.
func (n *node) scan(db int, match string, visit func(keys [][]byte) error) error {
	for cursor := "0"; ; {
		if err := n.turnTo(db); err != nil {
			return err
		}
		words := []string{"SCAN", cursor, "COUNT", strconv.Itoa(keysAtOnce)}
		if match != "" {
			words = append(words, "MATCH", match)
		}
		v, err := n.do(words...)
		if err != nil {
			return err
		}
		if len(v.Elems) != 2 {
			return errors.New(n.addr + ": SCAN: the answer has no cursor")
		}
		var keys [][]byte
		for _, key := range v.Elems[1].Elems {
			keys = append(keys, key.Text)
		}
		if len(keys) > 0 {
			if err := visit(keys); err != nil {
				return err
			}
		}
		if cursor = string(v.Elems[0].Text); cursor == "0" {
			return nil
		}
	}
}

// image is a key as DUMP shows it.
type image struct {
	payload    []byte // nil: there is no such key
	refused    error  // the error reply, if the server sent no payload
	deadlineMS int64  // 0: none
}

// queueImage asks for the image of a key of the selected database. readImage reads the answer.
func (p *Place) queueImage(n *node, key []byte) {
	n.Queue(p.dumpWords(key)...)
	n.Queue(n.deadlineCommand(), string(key))
}

func (p *Place) dumpWords(key []byte) []string {
	if p.whole {
		return []string{"XIMPORT", "DUMP", string(key)}
	}
	return []string{"DUMP", string(key)}
}

func (n *node) deadlineCommand() string {
	if n.clocks {
		return "PEXPIRETIME"
	}
	return "PTTL"
}

func (n *node) readImage() (i image, err error) {
	v, err := n.Read()
	if err != nil {
		return i, fmt.Errorf("%s: DUMP: %w", n.addr, err)
	}
	deadline, err := n.Read()
	if err != nil {
		return i, fmt.Errorf("%s: PEXPIRETIME: %w", n.addr, err)
	}
	return n.imageOf(v, deadline), nil
}

// imageOf makes an image of the two replies to queueImage.
func (n *node) imageOf(v, deadline resp.Value) (i image) {
	i.payload, i.refused = v.Text, cmp.Or(v.Err(), deadline.Err())
	ms, _ := deadline.Int()
	switch {
	case i.refused != nil || v.IsNull() || ms == gone:
		i.payload = nil
	case ms < 0: // it never expires
	case n.clocks:
		i.deadlineMS = ms
	default:
		i.deadlineMS = time.Now().UnixMilli() + ms
	}
	return i
}

// gone is the reply of PTTL and PEXPIRETIME for a missing key. A key can expire right after its
// DUMP.
const gone = -2

const (
	// imageBytes bounds the total size of the values in memory at once. A single value may be
	// larger.
	imageBytes = 16 << 20
	// unknownBytes is the size assumed for a value if MEMORY USAGE answers an error, for example
	// because the user may not run it.
	unknownBytes = 1 << 20
)

// fitting returns the length of the longest prefix of keys whose values fit into imageBytes
// together. The result is at least 1.
func (p *Place) fitting(db int, keys [][]byte) (n int, err error) {
	if reason, err := p.lacks(db); reason != "" || err != nil {
		return len(keys), err
	}
	err = p.send(db, keys, func(n *node, key []byte) { n.Queue("MEMORY", "USAGE", string(key)) })
	if err != nil {
		return 0, err
	}
	room := int64(imageBytes)
	for i, key := range keys {
		v, err := p.of(key).Read()
		if err != nil {
			return 0, fmt.Errorf("%s: MEMORY: %w", p.of(key).addr, err)
		}
		size, _ := v.Int() // 0 if there is no such key
		if v.Err() != nil {
			size = unknownBytes
		}
		if room -= size; n == i && (room >= 0 || i == 0) {
			n++
		}
	}
	return p.fittingOnDisk(db, keys[:n])
}

// fittingOnDisk is fitting for the entries in bundles, which MEMORY USAGE does not count.
func (p *Place) fittingOnDisk(db int, keys [][]byte) (n int, err error) {
	if len(keys) <= 1 || !p.hasBundles() {
		return len(keys), nil
	}
	if err := p.send(db, keys, func(n *node, key []byte) { n.Queue("XCFGGET", string(key)) }); err != nil {
		return 0, err
	}
	room := imageBytes
	for i, key := range keys {
		v, err := p.of(key).Read()
		if err != nil {
			return 0, fmt.Errorf("%s: XCFGGET: %w", p.of(key).addr, err)
		}
		size, _ := strconv.Atoi(pairs(v)["bytes-disk"]) // 0 for other types
		if room -= size; room >= 0 || i == 0 {
			n++
		}
	}
	return n, nil
}

// hasBundles reports whether a node had entries on disk within the last second.
func (p *Place) hasBundles() bool {
	if time.Since(p.askedDisk) > time.Second {
		p.askedDisk, p.bundles = time.Now(), slices.ContainsFunc(p.nodes, func(n *node) bool {
			v, _ := n.do("INFO", "disk") // the next command finds a broken connection
			count, _ := strconv.Atoi(fields(v.Text)["disk_bundles"])
			return count > 0
		})
	}
	return p.bundles
}

// images returns the images of keys, in their order.
func (p *Place) images(db int, keys [][]byte) ([]image, error) {
	if reason, err := p.lacks(db); reason != "" || err != nil {
		return make([]image, len(keys)), err
	}
	if err := p.send(db, keys, p.queueImage); err != nil {
		return nil, err
	}
	all := make([]image, len(keys))
	for i, key := range keys {
		var err error
		if all[i], err = p.of(key).readImage(); err != nil {
			return nil, err
		}
	}
	for i, key := range keys {
		if redirection(all[i].refused) != "" {
			var err error
			if all[i], err = p.pursueImage(db, key); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// have reports for each key whether it exists.
func (p *Place) have(db int, keys [][]byte) ([]bool, error) {
	if reason, err := p.lacks(db); reason != "" || err != nil {
		return make([]bool, len(keys)), err
	}
	err := p.send(db, keys, func(n *node, key []byte) { n.Queue("EXISTS", string(key)) })
	if err != nil {
		return nil, err
	}
	replies := make([]resp.Value, len(keys))
	for i, key := range keys {
		if replies[i], err = p.of(key).Read(); err != nil {
			return nil, fmt.Errorf("%s: EXISTS: %w", p.of(key).addr, err)
		}
	}
	all := make([]bool, len(keys))
	for i, key := range keys {
		n, v := p.of(key), replies[i]
		if redirection(v.Err()) != "" {
			v, err = p.pursue(n, db, "EXISTS", string(key))
		}
		if err == nil {
			err = v.Err()
		}
		if err != nil {
			return nil, fmt.Errorf("%s: EXISTS: %w", n.addr, err)
		}
		count, _ := v.Int()
		all[i] = count > 0
	}
	return all, nil
}

// send sends a request for each key to the node that owns the key.
func (p *Place) send(db int, keys [][]byte, queue func(n *node, key []byte)) error {
	for _, n := range p.nodes {
		if err := n.turnTo(db); err != nil {
			return err
		}
	}
	for _, key := range keys {
		queue(p.of(key), key)
	}
	for _, n := range p.nodes {
		if err := n.Flush(); err != nil {
			return fmt.Errorf("%s: %w", n.addr, err)
		}
	}
	return nil
}
