package peer

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

var errAbstains = errors.New("this node has just resigned, and is no candidate")

// Resign asks a voter to stand for election at once, whatever its log has. This node does not stand
// by itself for the given time, but it votes.
func (t *Transport) Resign(to raft.ServerID, abstain time.Duration) error {
	t.abstainUntil.Store(new(time.Now().Add(abstain)))
	return t.TimeoutNow(to, raft.ServerAddress(to), &raft.TimeoutNowRequest{RPCHeader: t.header()}, &raft.TimeoutNowResponse{})
}

func (t *Transport) abstains() bool {
	until := t.abstainUntil.Load()
	return until != nil && time.Now().Before(*until)
}
