package cluster

import "context"

// catchUpWithMeta runs after a start and fetches what the meta group decided while this node was
// down. Only the leader of the meta group has to answer. It does not matter whether the cluster
// counts this node as a member, or knows that it has started.
func (n *Node) catchUpWithMeta() {
	n.installFirstUsers()
	for n.ctx.Err() == nil && !n.current.Load() {
		ctx, cancel := context.WithTimeout(n.ctx, answerWithin)
		d, err := n.decided(ctx, petition{Do: doLook})
		old := d.Refused != "" // a leader of level 1 refuses doLook, and has no news
		if err == nil {
			err = n.untilState(ctx, d.Revision, func(*metaState) bool { return true })
		}
		cancel()
		if err == nil || old {
			n.current.Store(true)
			n.publish()
		}
	}
}
