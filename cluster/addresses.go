package cluster

import "context"

// SetTLSPort sets the port on which clients with TLS reach this node; 0 means that there is none.
// The node announces the port to the cluster soon after.
func (n *Node) SetTLSPort(port int) { n.tlsPort.Store(int32(port)) }

// readableAt returns m without the fields that are unknown at the given feature level. Each node
// sends the missing fields once the level has risen.
func (m Member) readableAt(level int) Member {
	if level < UsersLevel {
		m.Client.TLSPort = 0
	}
	if level < zonesLevel {
		m.Zone = ""
	}
	return m
}

// correctRecord sends this node's addresses and zone to the cluster if the membership record has
// different ones. At startup, the method arrive sends the addresses.
func (n *Node) correctRecord(state *metaState) {
	m, own := state.find(n.identity.NodeID), n.record().readableAt(state.Level)
	if m == nil || state.Level < UsersLevel || m.Client == own.Client && m.Zone == own.Zone || !n.correcting.CompareAndSwap(false, true) {
		return
	}
	n.running.Go(func() {
		defer n.correcting.Store(false)
		ctx, cancel := context.WithTimeout(n.ctx, requestWithin)
		defer cancel()
		if _, err := n.request(ctx, petition{Do: doUpdate, Node: n.record()}); err != nil {
			n.logger.Info("cannot update this node's client address and zone in the cluster; retrying", "error", err)
		}
	})
}
