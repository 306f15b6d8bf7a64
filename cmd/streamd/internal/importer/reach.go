package importer

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
)

// Some keys are not where CLUSTER SLOTS says, because their slot is being moved. Others are in a
// database that only one of two servers has.

// addSlotless connects to the primaries of a Redis Cluster that own no slot. Such a node has keys
// while its first slot is being moved to it.
func (p *Place) addSlotless() error {
	v, err := p.nodes[0].do("CLUSTER", "NODES")
	if err != nil {
		return err
	}
	const firstSlot = 8 // the column
	for line := range strings.Lines(string(v.Text)) {
		words := strings.Fields(line)
		if len(words) != firstSlot || strings.TrimSuffix(words[2], ",nofailover") != "master" {
			continue
		}
		addr, _, _ := strings.Cut(words[1], "@")
		if _, err := p.nodeAt(addr); err != nil {
			return err
		}
	}
	return nil
}

// nodeAt returns the connection to a node that the cluster has named, and connects if there is none.
func (p *Place) nodeAt(addr string) (*node, error) {
	colon := strings.LastIndexByte(addr, ':')
	host, _, _ := net.SplitHostPort(p.nodes[0].addr)
	addr = net.JoinHostPort(cmp.Or(strings.Trim(addr[:max(colon, 0)], "[]"), host), addr[colon+1:])
	if i := slices.IndexFunc(p.nodes, func(n *node) bool { return n.addr == addr }); i >= 0 {
		return p.nodes[i], nil
	}
	return p.connect(p.ctx, p.dial, addr)
}

// redirection returns the address in an error ASK or MOVED, and "" for any other error.
func redirection(err error) string {
	var e resp.Error
	if err == nil || !errors.As(err, &e) || e.Code() != "ASK" && e.Code() != "MOVED" {
		return ""
	}
	return string(e[strings.LastIndexByte(string(e), ' ')+1:])
}

// pursue sends a command about a key to n, and then to the nodes that the replies name. It returns
// the last reply, which may be an error. No other reply may be under way.
func (p *Place) pursue(n *node, db int, words ...string) (v resp.Value, err error) {
	const mostHops = 5
	for range mostHops {
		if v, err = n.Do(words...); err != nil {
			return v, fmt.Errorf("%s: %s: %w", n.addr, words[0], err)
		}
		addr := redirection(v.Err())
		if addr == "" {
			break
		}
		if n, err = p.nodeAt(addr); err == nil {
			err = n.turnTo(db)
		}
		if err == nil && strings.HasPrefix(v.Err().Error(), "ASK") {
			_, err = n.do("ASKING")
		}
		if err != nil {
			break
		}
	}
	return v, err
}

// pursueImage returns the image of a key for which its node has answered with a redirection.
func (p *Place) pursueImage(db int, key []byte) (image, error) {
	n := p.of(key)
	payload, err := p.pursue(n, db, p.dumpWords(key)...)
	if err != nil {
		return image{}, err
	}
	deadline, err := p.pursue(n, db, n.deadlineCommand(), string(key))
	return n.imageOf(payload, deadline), err
}

// lacks says why p cannot hold keys in a database, or returns "". At the first question about a
// database other than 0, no reply may be under way.
func (p *Place) lacks(db int) (reason string, err error) {
	reason, known := p.lacking[db]
	if known || db == 0 {
		return reason, nil
	}
	var e resp.Error
	switch err := p.nodes[0].turnTo(db); {
	case err == nil:
	case !errors.As(err, &e) || e.Code() != "ERR":
		return "", err
	case p.oneDatabase():
		reason = fmt.Sprintf("a cluster with several shards has only database 0: choose one with --db %d:0", db)
	default:
		reason = fmt.Sprintf("%s has no database %d: start it with --databases %d", p.nodes[0].addr, db, db+1)
	}
	if p.lacking == nil {
		p.lacking = map[int]string{}
	}
	p.lacking[db] = reason
	return reason, nil
}
