package server

import (
	"context"
	"math"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
)

// waitsForNews says what a node waits for after downtime.
const waitsForNews = "the cluster to say what has changed while this node did not run"

// formerUsers returns the users that a node knew before its downtime. Until the node has learned of
// later changes, clients can log in as these users, but are not served. The result has a revision
// number that the cluster never uses, because some of the changes that the node knew may never have
// been committed.
func formerUsers(u facts.Users) facts.Users {
	if u.Revision > 0 {
		u.Revision = math.MaxUint64
	}
	return u
}

// loadKnownUsers restores the users that the node knew when it last ran. This happens before the
// node reads its data, which may take long.
func (m *member) loadKnownUsers(u facts.Users) {
	ex := m.server.executor
	ex.Lock()
	defer ex.Unlock()
	m.session.UsersUnread = false
	m.session.Returned(func() { m.session.TakeUsers(formerUsers(u)) })
}

// ChangeUsers implements session.ClusterActions.
func (a actions) ChangeUsers(ctx context.Context, change func(facts.Users) ([]string, error)) error {
	t := topology(a.node.View())
	if t.Waiting != "" {
		return resp.Error("CLUSTERDOWN this node does not know yet who may do this: it waits for " + waitsForNews)
	}
	if err := t.MayLog(cluster.UsersLevel); err != nil {
		return err
	}
	err := a.node.ChangeUsers(ctx, change)
	a.publish() // so that the next command can already log in as a new user
	return inDoubt(err)
}
