package cluster

import (
	"context"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
)

// FindCluster returns the id of the cluster that a node with an empty directory would join, or ""
// if all its seeds are new too. It waits until one of the two is certain, and changes nothing.
//
// It uses only Name, Join, Peers, TLS, Dial, Waiting and Listener. It closes the Listener, and
// accepts no connection on it.
func FindCluster(ctx context.Context, o NodeOptions) (string, error) {
	id := store.NewNodeID()
	network, err := peer.NewNet(peer.Options{
		NodeID:   id,
		Listener: o.Listener,
		Dial:     o.Dial,
		TLS:      o.TLS,
		Vouch:    func(string, string) error { return peer.ErrStranger },
		Resolve:  func(raft.ServerID) (string, bool) { return "", false },
	})
	if err != nil {
		return "", err
	}
	defer func() { _ = network.Close() }() // it has only asked
	guest := &Node{options: o, net: network, ctx: ctx}
	for {
		cluster, _, missing, err := guest.survey(guest.seeds())
		if err != nil || cluster != "" || len(missing) == 0 {
			return cluster, err
		}
		if o.Waiting != nil {
			o.Waiting(id, strings.Join(missing, "; "))
		}
		select {
		case <-time.After(askEvery):
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
}
