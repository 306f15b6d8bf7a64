package importer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

const (
	// helloChannel is where Sentinels announce themselves on the servers that they watch.
	helloChannel = "__sentinel__:hello"
	// helloTime is how long to listen there. A Sentinel announces itself every two seconds.
	helloTime = 3 * time.Second
)

// Master is a server that a Sentinel watches.
type Master struct{ Name, Addr string }

// Masters returns the masters of the Sentinel at addr, ordered by name. It returns none if the
// server is no Sentinel.
func Masters(ctx context.Context, dial Dial, addr string) ([]Master, error) {
	n, err := visit(ctx, dial, addr)
	if err != nil {
		return nil, err
	}
	defer n.close()
	info, err := n.info("server")
	if err != nil || info["redis_mode"] != "sentinel" && info["server_mode"] != "sentinel" {
		return nil, err
	}
	v, err := n.ask("SENTINEL", "MASTERS")
	if err != nil {
		return nil, err
	}
	if len(v.Elems) == 0 {
		return nil, fmt.Errorf("%s is a Sentinel that watches no master: give the address of your Redis", addr)
	}
	var all []Master
	for _, row := range v.Elems {
		about := pairs(row)
		all = append(all, Master{about["name"], net.JoinHostPort(about["ip"], about["port"])})
	}
	slices.SortFunc(all, func(a, b Master) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

// sentinels describes the Sentinels that watch a server.
type sentinels struct {
	count  int
	addrs  []string // of the Sentinels that were heard
	master string   // their name for the server
}

func (s sentinels) String() string {
	if len(s.addrs) == 0 {
		return fmt.Sprint(s.count, " at unknown addresses")
	}
	return some(s.addrs) + " (" + s.master + ")"
}

// findSentinels returns the Sentinels that watch n. It waits only if there are any.
func (p *Place) findSentinels(n *node) (s sentinels, err error) {
	v, err := n.ask("PUBSUB", "NUMSUB", helloChannel)
	if err != nil || len(v.Elems) != 2 {
		return s, err
	}
	count, _ := v.Elems[1].Int()
	if s.count = int(count); s.count == 0 {
		return s, nil
	}
	listener, err := visit(p.ctx, p.dial, n.addr)
	if err != nil {
		return s, err
	}
	defer listener.close()
	s.listen(listener)
	return s, nil
}

// listen collects the addresses of the Sentinels, as far as the user may hear them.
func (s *sentinels) listen(n *node) {
	if _, err := n.ask("SUBSCRIBE", helloChannel); err != nil {
		return
	}
	_ = n.conn.SetDeadline(time.Now().Add(helloTime)) // fails only if closed
	for len(s.addrs) < s.count {
		v, err := n.Read()
		if err != nil || len(v.Elems) != 3 {
			break
		}
		hello := strings.Split(string(v.Elems[2].Text), ",") // host, port, id, epoch, master, …
		if len(hello) < 5 {
			continue
		}
		if addr := net.JoinHostPort(hello[0], hello[1]); !slices.Contains(s.addrs, addr) {
			s.addrs, s.master = append(s.addrs, addr), hello[4]
		}
	}
	slices.Sort(s.addrs)
}

// visit connects to a server that is no part of a Place, and waits a limited time for its login.
func visit(ctx context.Context, dial Dial, addr string) (*node, error) {
	ctx, cancel := context.WithCancel(ctx) // canceling ctx closes the connection
	late := time.AfterFunc(2*answerTime, cancel)
	conn, err := dial(ctx, addr)
	if !late.Stop() {
		return nil, errors.New(addr + " does not answer")
	}
	if err != nil {
		return nil, err
	}
	return &node{Client: resp.NewClient(conn), conn: conn, addr: addr}, nil
}
