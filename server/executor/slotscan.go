package executor

import (
	"context"
	"runtime"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/obstacles"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

const (
	errScanAborted resp.Error = "TRYAGAIN the leader of the shard changed, or the shard is being split; nothing was changed"
	errRulesNeeded resp.Error = "ERR slot rules cannot be turned off: a split is under way, or was asked for in the last 10 seconds"
	errFollowSplit resp.Error = "ERR a split is under way, or was asked for in the last 10 seconds: follow a Redis when it has ended"
)

// shardScan is work on a shard that takes the lock for a turn at a time. It fails unless this node
// leads the shard throughout.
type shardScan struct {
	*slotRules
	shard  *shard.Shard
	tenure int // Shard.Tenure at the beginning
}

func (sr *slotRules) newScan(at int) shardScan {
	sr.host.Lock()
	defer sr.host.Unlock()
	sh := sr.host.Shards()[at]
	return shardScan{sr, sh, sh.Tenure()}
}

// turn runs f under the lock.
func (v shardScan) turn(f func() error) error {
	v.host.Lock()
	defer v.host.Unlock()
	if sh := v.shard; !sh.Leads() || sh.Halted() || sh.Tenure() != v.tenure || v.host.Stopping() {
		return errScanAborted
	}
	return f()
}

// walk calls step with a cursor, starting at 0, until step returns 0.
func (v shardScan) walk(ctx context.Context, step func(cursor uint64) uint64) (err error) {
	const minSteps = budget.TurnSteps / 8
	for cursor, more := uint64(0), true; more && err == nil; runtime.Gosched() {
		err = v.turn(func() error {
			v.shard.Machine.AsOf(v.clock.now().UnixMilli())
			for turn := v.meter.Begin(); more && !turn.Over(); v.meter.Spend(minSteps) {
				cursor = step(cursor)
				more = cursor != 0
			}
			return ctx.Err()
		})
	}
	return err
}

// sharedObstacles returns the obstacles that need no search.
func (sr *slotRules) sharedObstacles(sh *shard.Shard) (found obstacles.List) {
	found.AddShared(sh.Machine)
	if st := sr.node.Settings; st.SentinelPort() != 0 && !st.Forward() {
		found.Add("sentinel-port needs cluster-forward with several shards", "set cluster-forward yes on all nodes")
	}
	return found
}

// Survey implements session.Surveyor.
func (sr *slotRules) Survey(ctx context.Context, at int, r slots.Range) (out session.Survey, err error) {
	v := sr.newScan(at)
	m := v.shard.Machine
	var found obstacles.List
	err = v.turn(func() error {
		t := sr.node.Topology.Load()
		if outdates(v.shard, t) {
			return errScanAborted
		}
		out.ShardKeys, found = m.Len(0), sr.sharedObstacles(v.shard)
		found.AddStrays(m, t.Shards[at].SlotSet())
		return nil
	})
	if err == nil {
		err = v.walk(ctx, func(cursor uint64) uint64 { return found.AddStreams(m, cursor) })
	}
	if err == nil {
		err = v.walk(ctx, func(cursor uint64) uint64 { return m.WeighSlots(r, cursor, &out.Size) })
	}
	for _, o := range found.First {
		out.Obstacles = append(out.Obstacles, session.Obstacle(o))
	}
	out.NumObstacles = found.Count
	return out, err
}

// SetSlotRules implements session.Surveyor. Ops that would add an obstacle to a stream are refused
// from the start of the search. Other kinds of obstacles are checked again in the round that turns
// the rules on.
func (sr *slotRules) SetSlotRules(ctx context.Context, on bool) error {
	v := sr.newScan(0)
	m := v.shard.Machine
	searches := false
	err := v.turn(func() error {
		err := v.maySetRules(on)
		searches = err == nil && on && !m.SlotRules()
		if searches {
			sr.searches++
		}
		return err
	})
	if searches {
		defer func() {
			sr.host.Lock()
			defer sr.host.Unlock()
			sr.searches--
		}()
		err = v.searchStreams(ctx)
	}
	if err != nil {
		return err
	}
	var fate shard.Fate
	err = v.turn(func() (err error) {
		if on && !searches && !m.SlotRules() {
			return resp.Error("ERR another client has just turned the slot rules off")
		}
		fate = sr.host.OwnRound(new(int), func() { err = v.proposeRules(on) })
		return err
	})
	if err != nil {
		return err
	}
	return fate(ctx.Done())
}

// searchStreams returns an error for the first stream that is an obstacle.
func (v shardScan) searchStreams(ctx context.Context) error {
	var found obstacles.List
	err := v.walk(ctx, func(cursor uint64) uint64 {
		next := found.AddStreams(v.shard.Machine, cursor)
		if found.Count == 0 {
			return next
		}
		return 0
	})
	if err != nil {
		return err
	}
	return obstructed(found)
}

func obstructed(found obstacles.List) error {
	if found.Count == 0 {
		return nil
	}
	return resp.Error("ERR slot rules cannot be turned on: " + found.First[0].Reason).Safe()
}

// maySetRules makes the checks that need no search.
func (v shardScan) maySetRules(on bool) error {
	m := v.shard.Machine
	switch {
	case on == m.SlotRules():
		return nil
	case on && m.Follows():
		return resp.Error("ERR slot rules cannot be turned on: " + errFollows.Error())
	case on:
		return obstructed(v.sharedObstacles(v.shard))
	case len(v.host.Shards()) > 1 && m.Slots() != nil:
		return session.ErrRulesStay
	case len(v.host.Shards()) > 1 || v.host.SplitImminent():
		return errRulesNeeded
	}
	return nil
}

func (v shardScan) proposeRules(on bool) error {
	if err := v.maySetRules(on); err != nil {
		return err
	}
	if err := v.shard.Writable(); err != nil {
		return err
	}
	var op machine.Op
	var reply resp.Writer
	machine.SlotRulesOp(&op, on)
	switch res := v.shard.Propose(&op, &reply, v.clock.nowMS); {
	case res&machine.Refused != 0:
		return reply.LastError
	case res&machine.Changed != 0:
		v.logger.Info("the slot rules were changed", "on", on)
	}
	if on {
		v.refuseWaiters()
	}
	return nil
}
