package cluster

import (
	"slices"
	"time"
)

// compareClocks decides whether this node can use its own clock.
func (n *Node) compareClocks() {
	// After a start, the committed state may lack members that the log already has.
	others := n.others(n.host.committed.Load())
	for _, s := range n.group(metaGroup).Raft().GetConfiguration().Configuration().Servers {
		if id := string(s.ID); id != n.identity.NodeID && !slices.Contains(others, id) {
			others = append(others, id)
		}
	}
	clock := n.options.Clock
	if !clock.Compare(others) {
		return
	}
	if clock.Outvoted() {
		n.logger.Error("this node's clock differs from the majority's: the node uses their time and "+
			"hands over its shards until the clock is set", "ahead", time.Duration(clock.OwnOffsetMS())*time.Millisecond)
	} else {
		n.logger.Info("this node's clock agrees with the majority's again")
	}
	n.learned()
}

// addClockToView adds a node's clock to its view, and converts the view's times to the time in use.
func (n *Node) addClockToView(v *NodeView) {
	clock := n.options.Clock
	v.Asked, v.Heard = clock.At(v.Asked), clock.At(v.Heard)
	if v.ID == n.identity.NodeID {
		v.ClockOffsetMS, v.WrongClock = clock.OwnOffsetMS(), clock.Outvoted()
	} else {
		v.ClockOffsetMS, v.WrongClock = clock.Peer(v.ID)
	}
}
