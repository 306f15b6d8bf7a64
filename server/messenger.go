package server

import (
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/session"
)

// messenger is the session.Messenger of a node. It keeps the messages of shard channels in their
// shard.
type messenger struct {
	*cluster.Node
	session *session.Node
}

// Tell implements session.Messenger.
func (m messenger) Tell(b []byte) {
	m.TellEach(func(id string) []byte { return m.session.MessagesFor(session.ClusterID(id), b) })
}
