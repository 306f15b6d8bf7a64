package console

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/errcode"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// A visit reaches other nodes as a forwarded command does: at their port for clients, with the
// login of a node that works for the visit's user. The other node checks that user's permissions.

const (
	dialTime = time.Second
	// replyTime bounds the wait for another node's reply to a page.
	replyTime = 5 * time.Second
	// electionTime is how long a visit waits for a shard to get a leader that it can reach.
	electionTime = 3 * time.Second
	retryEvery   = 100 * time.Millisecond
)

var (
	errNoLeader = errors.New("a shard has no leader")
	// errUnreached means that a command was not sent to its node.
	errUnreached = errors.New("cannot be reached")
)

// remote is a connection to another node.
type remote struct {
	conn   net.Conn
	client *resp.Client
}

func (r *remote) close() { _ = r.conn.Close() } // nothing waits to be written

// topology returns what this node knows of its cluster, nil if it is a single server.
func (v *visit) topology() (t *session.Topology) {
	v.entry.Executor.Look(func(n *session.Node) { t = n.Topology.Load() })
	return t
}

// send runs a command on the node that leads key.
func (v *visit) send(key string, words []string) (reply resp.Value, err error) {
	v.retry(func(t *session.Topology) error {
		if t == nil {
			reply, err = v.client.Do(v.ctx, words...)
		} else if shard := t.ShardOf(machine.Slot([]byte(key))); shard < 0 || t.Shards[shard].Leader < 0 {
			reply, err = resp.Value{}, errNoLeader
		} else {
			reply, err = v.sendTo(t, t.Shards[shard].Leader, words)
		}
		return cmp.Or(err, reply.Err())
	})
	return reply, err
}

// retry calls try again as long as the error shows that nothing was done, and that an election may
// fix it.
func (v *visit) retry(try func(*session.Topology) error) {
	for {
		t := v.topology()
		err := try(t)
		again := errors.Is(err, errNoLeader) || errors.Is(err, errUnreached) ||
			errcode.Has(code(err), errcode.Passes|errcode.Failover)
		v.waited = v.waited || again
		if t == nil || !again || v.console.now().Sub(v.began) > electionTime {
			return
		}
		select {
		case <-v.ctx.Done():
			return
		case <-time.After(retryEvery):
		}
	}
}

// askLeaders runs a command on each node that leads a shard, and returns the rows of all replies.
func (v *visit) askLeaders(words ...string) (rows []resp.Value) {
	var errs []error
	v.retry(func(t *session.Topology) error {
		leaders := leadersOf(t)
		replies := make([]resp.Value, len(leaders))
		rows, errs = nil, make([]error, len(leaders))
		var asking sync.WaitGroup
		for i, node := range leaders {
			var do func([]string) (resp.Value, error)
			do, errs[i] = v.reach(t, node)
			if errs[i] == nil {
				asking.Go(func() { replies[i], errs[i] = do(words) })
			}
		}
		asking.Wait()
		for i, reply := range replies {
			errs[i] = cmp.Or(errs[i], reply.Err())
			if errs[i] == nil {
				rows = append(rows, reply.Elems...)
			}
		}
		return errors.Join(errs...)
	})
	for _, err := range errs {
		if err != nil {
			v.problem(fmt.Errorf("some queues may be missing: %w", err))
		}
	}
	return rows
}

// leadersOf returns the indexes of the nodes that lead shards, with -1 if a shard has no leader.
func leadersOf(t *session.Topology) (nodes []int) {
	if t == nil {
		return []int{0}
	}
	if len(t.Shards) == 0 {
		return []int{-1}
	}
	for i := range t.Shards {
		nodes = append(nodes, t.Shards[i].Leader)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// sendTo runs a command on a node.
func (v *visit) sendTo(t *session.Topology, node int, words []string) (resp.Value, error) {
	do, err := v.reach(t, node)
	if err != nil {
		return resp.Value{}, err
	}
	return do(words)
}

// reach returns a function that runs commands on a node. The functions of different nodes may run
// at the same time.
func (v *visit) reach(t *session.Topology, node int) (do func(words []string) (resp.Value, error), err error) {
	if node < 0 {
		return nil, errNoLeader
	}
	if t == nil || node == t.Self {
		return func(words []string) (resp.Value, error) { return v.client.Do(v.ctx, words...) }, nil
	}
	n := &t.Nodes[node]
	name := cmp.Or(n.Name, net.JoinHostPort(n.IP, strconv.Itoa(n.Port)))
	r := v.others[n.ID]
	if r == nil || r.client == nil {
		if r, err = v.dial(t, n); err != nil {
			return nil, fmt.Errorf("node %s %w: %w", name, errUnreached, err)
		}
		v.others[n.ID] = r
	}
	return func(words []string) (resp.Value, error) {
		deadline, _ := v.ctx.Deadline()
		if v.request.Method != http.MethodPost {
			deadline = time.Now().Add(replyTime)
		}
		_ = r.conn.SetDeadline(deadline) // Do reports a broken connection
		reply, err := r.client.Do(words...)
		if err != nil {
			r.close()
			r.client = nil
			return reply, fmt.Errorf("node %s has not answered: %w", name, err)
		}
		return reply, nil
	}, nil
}

// dial connects to a node, and logs in for the visit's user.
func (v *visit) dial(t *session.Topology, n *session.ClusterNode) (*remote, error) {
	st, port := v.console.options.Settings, n.Port
	secure := n.TLSPort != 0 && v.console.options.Certs != nil && (port == 0 || st.TLSCluster())
	if secure {
		port = n.TLSPort
	}
	if n.IP == "" {
		return nil, errors.New("its address is not known")
	}
	greetings := [][]string{{"HELLO", "3"}}
	if name, password := t.PeerLogin(n.ID, v.User); password != "" {
		greetings[0] = append(greetings[0], "AUTH", name, password)
	} else if v.User != session.DefaultUser {
		return nil, errors.New("a node of the cluster is too old to take over a login")
	}
	if v.DB != "0" {
		greetings = append(greetings, []string{"SELECT", v.DB})
	}
	ctx, cancel := context.WithTimeout(v.ctx, dialTime)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(n.IP, strconv.Itoa(port)))
	if err != nil {
		return nil, err
	}
	if secure {
		conn = tls.Client(conn, v.console.options.Certs.Client())
	}
	r := &remote{conn: conn, client: resp.NewClient(conn)}
	_ = conn.SetDeadline(time.Now().Add(dialTime)) // Do reports a broken connection
	for _, words := range greetings {
		if reply, err := r.client.Do(words...); cmp.Or(err, reply.Err()) != nil {
			r.close()
			return nil, cmp.Or(err, reply.Err())
		}
	}
	return r, nil
}
