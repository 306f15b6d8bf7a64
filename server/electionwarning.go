package server

import (
	"log/slog"
	"time"

	"github.com/streamd/streamd/cluster"
)

const (
	// manyElections is how many elections of a shard within electionsWithin cause a warning.
	// Handovers do not count, and crashes are rarer. So this many means that leaders are being
	// replaced because they respond too slowly.
	manyElections   = 6
	electionsWithin = 5 * time.Minute
)

// elections finds shards whose leaders are replaced again and again.
type elections struct {
	terms map[uint16]uint64
	began map[uint16][]time.Time // start times of the newest terms, at most manyElections
}

// observe records the terms in a view. It returns the shards with many recent terms.
func (e *elections) observe(shards []cluster.ShardView, now time.Time) (restless []uint16) {
	if e.terms == nil {
		e.terms, e.began = map[uint16]uint64{}, map[uint16][]time.Time{}
	}
	for i := range shards {
		id, term := shards[i].Group, shards[i].Term
		last, known := e.terms[id]
		if term <= last {
			continue
		}
		e.terms[id] = term
		if !known || shards[i].Handed {
			continue // neither the first term that this node sees nor a handover is a failure
		}
		began := append(e.began[id], now)
		if len(began) == manyElections {
			if now.Sub(began[0]) <= electionsWithin {
				restless = append(restless, id)
			}
			began = began[1:]
		}
		e.began[id] = began
	}
	return restless
}

// warn logs the shards with many recent terms, with advice for the operator.
func (e *elections) warn(logger *slog.Logger, shards []cluster.ShardView, now time.Time) {
	for _, id := range e.observe(shards, now) {
		logger.Warn("the leader of a shard keeps changing, because its machine or the network is too slow for "+
			"cluster-timing; set cluster-timing slow on all nodes for longer timeouts",
			"shard", id, "elections", manyElections, "within", electionsWithin)
	}
}
