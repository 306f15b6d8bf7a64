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
	errSurveyCut   resp.Error = "TRYAGAIN the leader of the shard changed, or the shard is being split; nothing was changed"
	errRulesNeeded resp.Error = "ERR slot rules cannot be turned off: a split is under way, or was asked for in the last 10 seconds"
	errFollowSplit resp.Error = "ERR a split is under way, or was asked for in the last 10 seconds: follow a Redis when it has ended"
)

// surveyor implements session.Surveyor.
type surveyor struct{ ex *Executor }

// survey is work on a shard that takes the lock for a turn at a time. It fails unless this node
// leads the shard throughout.
type survey struct {
	ex     *Executor
	shard  *shard.Shard
	tenure int // Shard.Tenure at the beginning
}

func (ex *Executor) newSurvey(at int) survey {
	ex.Lock()
	defer ex.Unlock()
	return survey{ex, ex.shards[at], ex.shards[at].Tenure()}
}

// turn runs f under the lock.
func (v survey) turn(f func() error) error {
	v.ex.Lock()
	defer v.ex.Unlock()
	if sh := v.shard; !sh.Leads() || sh.Halted() || sh.Tenure() != v.tenure || v.ex.stopping {
		return errSurveyCut
	}
	return f()
}

// walk calls step with its own last result, from 0 until that is 0 again.
func (v survey) walk(ctx context.Context, step func(cursor uint64) uint64) (err error) {
	const leastSteps = budget.TurnSteps / 8
	for cursor, more := uint64(0), true; more && err == nil; runtime.Gosched() {
		err = v.turn(func() error {
			v.shard.Machine.AsOf(v.ex.now().UnixMilli())
			for turn := v.ex.meter.Begin(); more && !turn.Over(); v.ex.meter.Spend(leastSteps) {
				cursor = step(cursor)
				more = cursor != 0
			}
			return ctx.Err()
		})
	}
	return err
}

// sharedObstacles returns the obstacles that need no search.
func (ex *Executor) sharedObstacles(sh *shard.Shard) (found obstacles.List) {
	found.AddShared(sh.Machine)
	if st := ex.node.Settings; st.SentinelPort() != 0 && !st.Forward() {
		found.Add("sentinel-port needs cluster-forward with several shards", "set cluster-forward yes on all nodes")
	}
	return found
}

// Survey implements session.Surveyor.
func (s surveyor) Survey(ctx context.Context, at int, r slots.Range) (out session.Survey, err error) {
	v := s.ex.newSurvey(at)
	m := v.shard.Machine
	var found obstacles.List
	err = v.turn(func() error {
		t := s.ex.node.Topology.Load()
		if outdates(v.shard, t) {
			return errSurveyCut
		}
		out.ShardKeys, found = m.Len(0), s.ex.sharedObstacles(v.shard)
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

// SetSlotRules implements session.Surveyor. New obstacles in streams are refused from the beginning
// of the search. The others are looked for again in the round that turns the rules on.
func (s surveyor) SetSlotRules(ctx context.Context, on bool) error {
	ex, v := s.ex, s.ex.newSurvey(0)
	m := v.shard.Machine
	searches := false
	err := v.turn(func() error {
		err := v.maySetRules(on)
		if searches = err == nil && on && !m.SlotRules(); searches {
			ex.searches++
		}
		return err
	})
	if searches {
		defer ex.Look(func(*session.Node) { ex.searches-- })
		err = v.searchStreams(ctx)
	}
	if err != nil {
		return err
	}
	var waits []Wait
	err = v.turn(func() (err error) {
		if on && !searches && !m.SlotRules() {
			return resp.Error("ERR another client has just turned the slot rules off")
		}
		waits = ex.ownRound(new(int), func() { err = v.proposeRules(on) })
		return err
	})
	if err != nil {
		return err
	}
	return ex.awaitFate(waits, ctx.Done())
}

// searchStreams returns an error for the first stream that is an obstacle.
func (v survey) searchStreams(ctx context.Context) error {
	var found obstacles.List
	err := v.walk(ctx, func(cursor uint64) uint64 {
		if next := found.AddStreams(v.shard.Machine, cursor); found.Count == 0 {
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
func (v survey) maySetRules(on bool) error {
	ex, m := v.ex, v.shard.Machine
	switch {
	case on == m.SlotRules():
		return nil
	case on && m.Follows():
		return resp.Error("ERR slot rules cannot be turned on: " + errFollows.Error())
	case on:
		return obstructed(ex.sharedObstacles(v.shard))
	case ex.several() && m.Slots() != nil:
		return session.ErrRulesStay
	case ex.several() || ex.splitIsNear():
		return errRulesNeeded
	}
	return nil
}

func (v survey) proposeRules(on bool) error {
	if err := v.maySetRules(on); err != nil {
		return err
	}
	if err := v.shard.Writable(); err != nil {
		return err
	}
	var op machine.Op
	var reply resp.Writer
	machine.SlotRulesOp(&op, on)
	switch res := v.shard.Propose(&op, &reply, v.ex.nowMS); {
	case res&machine.Refused != 0:
		return reply.LastError
	case res&machine.Changed != 0:
		v.ex.logger.Info("the slot rules were changed", "on", on)
	}
	if on {
		v.ex.refuseWaiters()
	}
	return nil
}
