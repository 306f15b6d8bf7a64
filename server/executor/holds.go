package executor

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
)

// reviewHolds brings the keys on hold up to date with the state, and stores them if they changed.
func (ex *Executor) reviewHolds() {
	if ex.loading {
		return
	}
	for _, sh := range ex.shards {
		sh.Machine.ReviewHolds(sh.Leads())
		if err := ex.storeHolds(sh, sh.Machine.Holds()); err != nil && ex.age >= ex.nextTrouble {
			ex.nextTrouble = ex.age + troubleEvery
			ex.logger.Error("a change of the keys on hold is not stored yet", "err", err)
		}
	}
}

func (ex *Executor) storeHolds(sh *shard.Shard, list []machine.Hold) error {
	if ex.options.Holds == nil {
		return nil
	}
	return ex.options.Holds.Set(sh.At, list)
}

// LiftHold ends the hold of a key, and reports whether it had one. The next tick does the work.
func (h host) LiftHold(db int, key []byte) (lifted bool, err error) {
	ex := h.ex
	for _, sh := range ex.shards {
		if sh.Machine.HoldOf(db, key) == nil {
			continue
		}
		left := slices.DeleteFunc(slices.Clone(sh.Machine.Holds()), func(x machine.Hold) bool {
			return x.Is(db, string(key))
		})
		if err := ex.storeHolds(sh, left); err != nil {
			return lifted, err
		}
		sh.Machine.SetHolds(left)
		ex.logger.Warn("the hold of a key was lifted", "db", db, "key", ex.node.Settings.ForLog(string(key)))
		ex.options.Sooner()
		lifted = true
	}
	return lifted, nil
}

// refusesHeld returns an error if a write names a stream whose rollout is held back. The write
// would have to do that rollout first.
func refusesHeld(c *call) error {
	if !c.op.Kind.Writes() || c.op.Kind == machine.Del {
		return nil
	}
	keys, _ := c.spec.KeysOf(c.args, nil) // the command was parsed
	for _, key := range keys {
		if h := c.shard.Machine.HoldOf(c.s.DB, key); h != nil && h.Work == machine.WorkRollout {
			return resp.Error("ERR the stream " + resp.Quote(key) +
				" is on hold after a panic, and can only be read, dumped and deleted: see XHOLD LIST")
		}
	}
	return nil
}
