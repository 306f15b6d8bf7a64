package importer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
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

// Masters returns the masters that a server watches, and none if it is no Sentinel. A Sentinel has
// the given password, or the login of its master, or none.
func Masters(ctx context.Context, at connect.Endpoint, password string) ([]Master, error) {
	sentinel := at
	sentinel.User = ""
	sentinel.Password = password
	if password != "" {
		all, err := askMasters(ctx, sentinel)
		if refusal, ok := errors.AsType[resp.Error](err); ok {
			err = fmt.Errorf("%s refuses --sentinel-password: %w", at.Addr, refusal)
		}
		return all, err
	}
	all, err := askMasters(ctx, at)
	if connect.Code(err) != "" && at.Password != "" {
		if open, _ := askMasters(ctx, sentinel); open != nil { // else err says more
			return open, nil
		}
	}
	if connect.HasCode(err, "NOAUTH", "WRONGPASS") {
		err = fmt.Errorf("%w; a Sentinel with a password of its own needs --sentinel-password", err)
	}
	return all, err
}

// turnToMaster replaces the address of a Sentinel by that of its master.
func turnToMaster(ctx context.Context, at *connect.Endpoint, password string) error {
	all, err := Masters(ctx, *at, password)
	if err != nil || len(all) == 0 {
		return err
	}
	if len(all) > 1 {
		var names []string
		for _, m := range all {
			names = append(names, m.Name+" at "+m.Addr)
		}
		return fmt.Errorf("%s is a Sentinel of %s: give the address of one of them", at.Addr, strings.Join(names, ", "))
	}
	at.Network, at.Addr = "tcp", all[0].Addr
	return nil
}

// askMasters returns the masters of a Sentinel, ordered by name, and none for another server.
func askMasters(ctx context.Context, at connect.Endpoint) ([]Master, error) {
	n := at.Conn(ctx, at.Addr)
	defer n.Close()
	info, err := askInfo(n, "server")
	if err != nil || info["redis_mode"] != "sentinel" && info["server_mode"] != "sentinel" {
		return nil, err
	}
	v, err := n.Ask("SENTINEL", "MASTERS")
	if err != nil {
		return nil, err
	}
	if len(v.Elems) == 0 {
		return nil, fmt.Errorf("%s is a Sentinel that watches no master: give the address of your Redis", at.Addr)
	}
	var all []Master
	for _, row := range v.Elems {
		about := connect.Pairs(row)
		all = append(all, Master{about["name"], net.JoinHostPort(about["ip"], about["port"])})
	}
	slices.SortFunc(all, func(a, b Master) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

// sentinels describes the Sentinels that watch a server.
type sentinels struct {
	count  int
	addrs  []string // addresses of the Sentinels that were heard
	master string   // the Sentinels' name for the server
}

func (s sentinels) String() string {
	if len(s.addrs) == 0 {
		return fmt.Sprint(s.count, " at unknown addresses")
	}
	return some(s.addrs) + " (" + s.master + ")"
}

// findSentinels returns the Sentinels that watch n. It waits only if there are any.
func (p *Place) findSentinels(n *connect.Conn) (s sentinels, err error) {
	v, err := n.Ask("PUBSUB", "NUMSUB", helloChannel)
	if err != nil || len(v.Elems) != 2 {
		return s, err
	}
	count, _ := v.Elems[1].Int()
	s.count = int(count)
	if s.count == 0 {
		return s, nil
	}
	listener := p.Conn(n.Addr)
	defer listener.Close()
	s.listen(listener)
	return s, nil
}

// listen collects the addresses of the Sentinels, as far as the user may hear them.
func (s *sentinels) listen(n *connect.Conn) {
	if _, err := n.Ask("SUBSCRIBE", helloChannel); err != nil {
		return
	}
	defer n.Deadline(helloTime)()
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
