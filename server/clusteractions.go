package server

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"strconv"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
)

// actions lets commands change the cluster. Commands name nodes by the ids that clients know.
type actions struct {
	node    *cluster.Node
	publish func() // gives the executor the node's present view of the cluster
}

var (
	_ session.ClusterActions = actions{}
	_ session.SplitActions   = actions{}
)

func (a actions) find(id string) (string, error) {
	for _, n := range a.node.View().Nodes {
		if session.ClusterID(n.ID) == id || n.ID == id {
			return n.ID, nil
		}
	}
	return "", resp.Error("ERR Unknown node " + id).Safe()
}

func (a actions) findShard(id string) (uint16, error) {
	v := a.node.View()
	for i, sh := range topology(v).Shards {
		if sh.ID == id {
			return v.Shards[i].Group, nil
		}
	}
	return 0, errors.New("unknown shard")
}

// outcome publishes the cluster's view after a change, so that the next command sees the change. It
// rewrites err to name nodes as `streamd cluster` does.
func (a actions) outcome(err error) error {
	a.publish()
	if err == nil {
		return nil
	}
	return &namedError{err, a.node.View().Nodes}
}

func (a actions) Transfer(ctx context.Context, shard, node string) error {
	group, err := a.findShard(shard)
	if err != nil {
		return err
	}
	id, err := a.find(node)
	if err != nil {
		return err
	}
	return a.outcome(a.node.Transfer(ctx, group, id))
}

func (a actions) Add(ctx context.Context, host string, _, busPort int) error {
	return a.node.Add(ctx, net.JoinHostPort(host, strconv.Itoa(busPort)))
}

func (a actions) Remove(ctx context.Context, node string) error {
	id, err := a.find(node)
	if err != nil {
		return err
	}
	return a.outcome(a.node.Remove(ctx, id))
}

func (a actions) Drain(ctx context.Context, node string) error {
	id, err := a.find(node)
	if err != nil {
		return err
	}
	return a.outcome(a.node.Drain(ctx, id))
}

func (a actions) Rebalance(ctx context.Context) error { return a.outcome(a.node.Rebalance(ctx)) }

func (a actions) Split(ctx context.Context, first, last int, force bool) (int, error) {
	group, err := a.node.Split(ctx, facts.SlotRange{From: first, To: last}, force)
	a.publish() // so that the next command finds the shard
	return int(group), inDoubt(err)
}

func (a actions) Snapshot(ctx context.Context, shard string) error {
	group, err := a.findShard(shard)
	if err != nil {
		return err
	}
	return a.node.Snapshot(ctx, group)
}

func (a actions) BackupBegin(ctx context.Context, shard string) ([]byte, error) {
	group, err := a.findShard(shard)
	if err != nil {
		return nil, err
	}
	e, err := a.node.Export(ctx, group)
	if err != nil {
		return nil, err
	}
	return json.Marshal(e)
}

func (a actions) BackupRead(id string, offset, count int64) ([]byte, error) {
	return a.node.ReadExport(id, offset, count)
}

func (a actions) BackupEnd(id string) { a.node.EndExport(id) }

func (a actions) SetPolicy(ctx context.Context, p policy.Policy) error {
	return inDoubt(a.node.SetPolicy(ctx, p))
}

func (a actions) DeletePolicy(ctx context.Context, name string) (found bool, err error) {
	found, err = a.node.DeletePolicy(ctx, name)
	return found, inDoubt(err)
}

func (a actions) ReplacePolicy(ctx context.Context, old, p *policy.Policy) (deleted bool, err error) {
	deleted, err = a.node.ReplacePolicy(ctx, old, p)
	return deleted, inDoubt(err)
}

func (a actions) Policies(ctx context.Context) (policy.List, error) { return a.node.Policies(ctx) }

func (a actions) ChangeLibraries(ctx context.Context, c library.Change) error {
	err := a.node.ChangeLibraries(ctx, c)
	a.publish() // so that the next command finds the change
	return inDoubt(err)
}

// inDoubt adds the error code INDOUBT if it is unknown whether a change was made.
func inDoubt(err error) error {
	if doubt := (*cluster.DoubtError)(nil); errors.As(err, &doubt) {
		return resp.Error("INDOUBT " + err.Error()).Safe()
	}
	return err
}
