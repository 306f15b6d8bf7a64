package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
)

const (
	// settleWithin is how long a command waits for an election or the like.
	settleWithin = 15 * time.Second
	askAgain     = 100 * time.Millisecond
)

// say prints a line, which may quote a server.
func (a *asker) say(format string, args ...any) {
	_, _ = fmt.Fprintln(a.out, resp.Printable(fmt.Sprintf(format, args...), ""))
}

// rest waits, and reports whether the command may go on.
func (a *asker) rest(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-a.ctx.Done():
		return false
	}
}

// atNode sends one command to a node. a stays with the node that has told the status.
func (a *asker) atNode(status *admin.ClusterStatus, n *admin.ClusterStatusNode, words ...string) (resp.Value, error) {
	if n.ID == status.Self {
		return a.do(words...)
	}
	other := a.another(a.addr)
	defer other.close()
	if err := other.turnTo(n); err != nil {
		return resp.Value{}, err
	}
	return other.do(words...)
}

// atLeader sends a command to the leader of a slot, and repeats it while the leader changes.
func (a *asker) atLeader(slot int, words ...string) (resp.Value, error) {
	for end := time.Now().Add(settleWithin); ; {
		v, again, err := a.tryLeader(slot, words)
		if !again || time.Now().After(end) || !a.rest(askAgain) {
			return v, err
		}
	}
}

func (a *asker) tryLeader(slot int, words []string) (v resp.Value, again bool, err error) {
	status, err := a.status()
	if err != nil {
		return v, false, err
	}
	shards, err := shardMapOf(status)
	if err != nil {
		return v, true, err
	}
	shard := shards.owner(slots.Range{First: slot, Last: slot})
	if shard == 0 || status.Shards[shard-1].Leader == "" {
		return v, true, fmt.Errorf("slot %d has no leader: `streamd cluster status` says why", slot)
	}
	leader, err := findNode(status, status.Shards[shard-1].Leader)
	if err == nil {
		v, err = a.atNode(status, leader, words...)
	}
	switch connect.Code(err) {
	case "MOVED", "TRYAGAIN", "CLUSTERDOWN":
		return v, true, err
	}
	return v, errors.As(err, new(unreachedError)), err
}
