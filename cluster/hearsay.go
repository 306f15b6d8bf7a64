package cluster

import "time"

// A node may lose its connection to just one peer. It then learns from the nodes that still hear
// the peer whether the peer is running and which groups it leads. The node redirects clients to the
// peer, but does not call the peer itself, because the calls would not arrive.

// otherNode is what a node reports about another one.
type otherNode struct {
	Node string `json:"node"`
	// SilentMS is how long the other node has been silent. It is a duration, not a timestamp,
	// because clocks may differ.
	SilentMS int64             `json:"silentMS"`
	Leads    map[uint16]uint64 `json:"leads,omitempty"` // the other node's groups, with their terms
}

// others returns this node's reports about the nodes that it has heard itself.
func (w *watch) others() (list []otherNode) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, p := range w.peers {
		silent := time.Since(p.heardAt)
		if silent >= failedAfter {
			continue
		}
		o := otherNode{Node: id, SilentMS: silent.Milliseconds()}
		for i := range p.status.Groups {
			if g := &p.status.Groups[i]; g.Leads {
				if o.Leads == nil {
					o.Leads = map[uint16]uint64{}
				}
				o.Leads[g.Group] = g.Term
			}
		}
		list = append(list, o)
	}
	return list
}

// eachReport calls do with each report that another node has made about a node, and with how long
// that node has been silent to the reporter. Called with mu held.
func (w *watch) eachReport(do func(o *otherNode, silent time.Duration)) {
	for _, p := range w.peers {
		since := time.Since(p.heardAt)
		for i := range p.status.Others {
			o := &p.status.Others[i]
			do(o, since+time.Duration(max(o.SilentMS, 0))*time.Millisecond)
		}
	}
}

// silence returns how long node id has been silent, both to this node and to the nodes that report
// to this node. Time before this node began to listen does not count. Called with mu held.
func (w *watch) silence(id string) time.Duration {
	least := time.Since(w.began)
	if p := w.peers[id]; p != nil {
		least = min(least, time.Since(p.heardAt))
	}
	w.eachReport(func(o *otherNode, silent time.Duration) {
		if o.Node == id {
			least = min(least, silent)
		}
	})
	return least
}

// reportedLeader returns the node that leads a group according to recent reports of other nodes, or
// "" if there is none.
func (n *Node) reportedLeader(group uint16) (id string, term uint64) {
	w := &n.watch
	w.mu.Lock()
	w.eachReport(func(o *otherNode, silent time.Duration) {
		if t := o.Leads[group]; t > term && silent < n.watch.quorumTimeout && o.Node != n.identity.NodeID {
			id, term = o.Node, t
		}
	})
	w.mu.Unlock()
	if n.failover.leaderIsDown(group, id, term) {
		return "", 0
	}
	return id, term
}

// noteListening records that this node receives reports. After a pause, for example when the
// process was stopped, the silence of all other nodes is counted from now on, because the gap was
// this node's own fault.
func (w *watch) noteListening() {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if now.Sub(w.listened) >= suspectAfter {
		w.began = now
	}
	w.listened = now
}
