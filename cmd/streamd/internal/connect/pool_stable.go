package connect

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Stable calls read, which asks each of p.Nodes for its keys. It returns ErrLeaderChanged if read
// may have missed keys, because slots have moved since p was opened.
func (p *Pool) Stable(read func() error) error {
	if p.owners == nil { // one connection shows all keys
		return read()
	}
	before, err := p.terms()
	if err != nil {
		return err
	}
	if err := read(); err != nil {
		return err
	}
	after, err := p.terms()
	if err == nil && !slices.Equal(before, after) {
		return ErrLeaderChanged
	}
	return err
}

// terms checks that the slot map of p is current. For a streamd, it returns each shard's slots and
// term as its leader knows them. A term also reveals a leader that has left and come back.
func (p *Pool) terms() (all []string, err error) {
	err = p.Nodes[0].At(p.slotsFrom, func(c *Conn) error {
		m, err := c.Slots()
		if err == nil && !m.sameLeaders(p.slots) {
			return ErrLeaderChanged
		}
		return err
	})
	if err != nil || p.Shards == 0 {
		return nil, err
	}
	for _, n := range p.Nodes {
		info, err := n.Info("cluster")
		if err != nil {
			return nil, err
		}
		for i := 0; info[shardField(i)] != ""; i++ {
			shard := Fields{}
			for pair := range strings.SplitSeq(info[shardField(i)], ",") {
				name, value, _ := strings.Cut(pair, "=")
				shard[name] = value
			}
			var first uint16
			if _, err := fmt.Sscanf(shard["slots"], "%d", &first); err != nil || int(first) >= len(p.owners) {
				continue // it has no slots yet
			}
			if leads := shard["role"] == "master"; leads != (p.owners[first] == n) {
				return nil, ErrLeaderChanged
			} else if leads {
				all = append(all, shard["slots"], shard["term"])
			}
		}
	}
	return all, nil
}

// shardField returns the name of a shard's line in INFO cluster.
func shardField(i int) string { return "cluster_shard" + strconv.Itoa(i) }
