package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/slowlink"
)

const (
	copies = 3 // of all data, in a cluster and on a master with its replicas
	// wholeWithin bounds the wait until all copies are there.
	wholeWithin = time.Minute
	wholeEvery  = 20 * time.Millisecond
)

// formation is servers that have the same data: one that is written to, and those that follow it.
type formation struct {
	name    string
	servers []*Server
	proxies []*slowlink.Proxy // between the servers
	wait    int               // copies to ask for with WAIT
	// leader returns the place of the server that is written to, or says why there is none yet.
	leader func([]*Server) (int, error)
}

// form starts n servers, and waits until they are whole.
func (h *Host) form(ctx context.Context, f *formation, n int, launch func(i int) Launch) (_ *formation, err error) {
	for i := 0; i < n && err == nil; i++ {
		var s *Server
		if s, err = h.Start(ctx, launch(i)); err == nil {
			f.servers = append(f.servers, s)
		}
	}
	if err == nil {
		_, err = f.whole(ctx)
	}
	if err != nil {
		f.stop()
	}
	return f, err
}

// stop kills all servers, and removes their data.
func (f *formation) stop() {
	for _, s := range f.servers {
		s.Kill()
		_ = os.RemoveAll(s.Dir) // the host's Close removes the rest
	}
	for _, p := range f.proxies {
		p.Close()
	}
}

// alive says which server has ended.
func (f *formation) alive() error {
	var all error
	for _, s := range f.servers {
		all = errors.Join(all, s.Alive())
	}
	return all
}

// whole waits until one server leads and the others have all that it has.
func (f *formation) whole(ctx context.Context) (leader int, err error) {
	for deadline := time.Now().Add(wholeWithin); time.Now().Before(deadline); {
		if leader, err = f.leader(f.servers); err == nil {
			return leader, nil
		}
		if !pause(ctx, wholeEvery) {
			return 0, ctx.Err()
		}
	}
	return 0, fmt.Errorf("%s: not all copies are there after %v: %w", f.name, wholeWithin, errors.Join(err, f.alive()))
}

// target is the server that is written to, with those that follow.
func (f *formation) target(ctx context.Context) (Target, error) {
	leader, err := f.whole(ctx)
	if err != nil {
		return Target{}, err
	}
	t := f.servers[leader].Target
	t.Name, t.Wait = f.name, f.wait
	for i, s := range f.servers {
		if i != leader {
			t.Followers = append(t.Followers, s.PID)
		}
	}
	return t, nil
}

// tidy leaves empty servers with short logs behind, so that no run inherits dirty pages.
func (f *formation) tidy(ctx context.Context) error {
	leader, err := f.whole(ctx)
	if err != nil {
		return err
	}
	if err := asked(f.servers[leader], func(a *admin) error { _, err := a.do("FLUSHALL"); return err }); err != nil {
		return err
	}
	for _, s := range f.servers {
		if err := asked(s, (*admin).shorten); err != nil {
			return err
		}
	}
	return nil
}

// asked has a connection to a server for one thing.
func asked(s *Server, fn func(*admin) error) error {
	a, err := dialAdmin(s.Target)
	if err != nil {
		return err
	}
	defer a.close()
	return fn(a)
}

// startAlone starts one server.
func (h *Host) startAlone(ctx context.Context, l Launch) (*formation, error) {
	f := &formation{name: l.Program.Name, leader: func([]*Server) (int, error) { return 0, nil }}
	return h.form(ctx, f, 1, func(int) Launch { return l })
}

// startReplicated starts a Redis master with its replicas.
func (h *Host) startReplicated(ctx context.Context, p Program) (*formation, error) {
	f := &formation{name: p.Name + " with replicas", wait: 1, leader: mastered}
	return h.form(ctx, f, copies, func(i int) Launch {
		extra := []string{"--repl-diskless-sync-delay", "0"} // by default a master waits for more replicas
		if i > 0 {
			_, port, _ := net.SplitHostPort(f.servers[0].Addr)
			extra = []string{"--replicaof", "127.0.0.1", port}
		}
		return Launch{Program: p, Durability: Always, Extra: extra}
	})
}

// mastered finds out whether all replicas of the first server are online.
func mastered(servers []*Server) (int, error) {
	return 0, asked(servers[0], func(a *admin) error {
		fields, err := a.info("replication")
		if err != nil {
			return err
		}
		online := 0
		for name, value := range fields {
			if strings.HasPrefix(name, "slave") && strings.Contains(value, "state=online") {
				online++
			}
		}
		if online != copies-1 {
			return fmt.Errorf("%d replicas are online", online)
		}
		return nil
	})
}

// startNodes starts a cluster of ours that makes no snapshots by itself.
func (h *Host) startNodes(ctx context.Context, p Program, extra []string) (*formation, error) {
	return h.startCluster(ctx, Launch{Program: p, Durability: Always, Extra: extra}, 0)
}

// startCluster starts three nodes. Unless roundTrip is 0, they reach each other through proxies.
func (h *Host) startCluster(ctx context.Context, l Launch, roundTrip time.Duration) (*formation, error) {
	ports, err := peerPorts()
	if err != nil {
		return nil, err
	}
	f := &formation{name: l.Program.Name, leader: led}
	announced := slices.Clone(ports)
	for i := 0; i < copies && roundTrip > 0; i++ {
		if announced[i], err = f.delayPort(ports[i], roundTrip); err != nil {
			f.stop()
			return nil, err
		}
	}
	return h.form(ctx, f, copies, func(i int) Launch {
		begin := "--bootstrap"
		if i > 0 {
			begin = "--join=127.0.0.1:" + announced[0]
		}
		node := l
		node.Extra = append([]string{
			"--cluster", "--insecure-peers", "--cluster-port", ports[i], "--cluster-announce-bus-port", announced[i], begin,
		}, l.Extra...)
		return node
	})
}

// peerPorts returns a free port for each node.
func peerPorts() (ports []string, err error) {
	for port := 0; len(ports) < copies && err == nil; {
		if port, err = freePort(); !slices.Contains(ports, strconv.Itoa(port)) {
			ports = append(ports, strconv.Itoa(port))
		}
	}
	return ports, err
}

// nodeStatus is what is read of CLUSTER STATUS.
type nodeStatus struct {
	State string
	Self  string
	Nodes []struct {
		ID, Health string
	}
	Shards []struct {
		Leader   string
		Replicas []struct {
			Votes bool
		}
	}
}

// led finds out which node leads, the first shard if there are several, and whether all agree on that and have a vote in all shards.
func led(servers []*Server) (leader int, err error) {
	leader = -1
	leaders := map[string]bool{}
	for i, s := range servers {
		var status nodeStatus
		err := asked(s, func(a *admin) error {
			v, err := a.do("CLUSTER", "STATUS")
			if err != nil {
				return err
			}
			return json.Unmarshal(v.Text, &status)
		})
		if err != nil {
			return 0, err
		}
		if err := status.whole(); err != nil {
			return 0, fmt.Errorf("node %s says: %w", s.Addr, err)
		}
		if leaders[status.Shards[0].Leader] = true; status.Shards[0].Leader == status.Self {
			leader = i
		}
	}
	if leader < 0 || len(leaders) != 1 {
		return 0, errors.New("the nodes do not agree on who leads")
	}
	return leader, nil
}

// whole says what is missing.
func (s *nodeStatus) whole() error {
	if s.State != "ok" || len(s.Nodes) != copies || len(s.Shards) == 0 {
		return fmt.Errorf("state %s, %d nodes, %d shards", s.State, len(s.Nodes), len(s.Shards))
	}
	for _, n := range s.Nodes {
		if n.Health != "online" {
			return fmt.Errorf("node %s is %s", n.ID, n.Health)
		}
	}
	for i, shard := range s.Shards {
		voters := 0
		for _, r := range shard.Replicas {
			if r.Votes {
				voters++
			}
		}
		if shard.Leader == "" || voters != copies {
			return fmt.Errorf("shard %d has leader %q and %d voters", i, shard.Leader, voters)
		}
	}
	return nil
}
