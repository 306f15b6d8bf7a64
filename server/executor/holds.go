package executor

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/holdfile"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// keyHolds keeps the machines' lists of keys on hold and the hold file consistent.
type keyHolds struct {
	file     *holdfile.File // nil: the keys on hold are not stored
	node     *session.Node
	warnings *warnings
	sooner   func() // see Options.Sooner
}

// review brings the keys on hold up to date with the state, and stores them if they changed.
func (k *keyHolds) review(shards []*shard.Shard) {
	for _, sh := range shards {
		if sh.Dividing() {
			continue
		}
		sh.Machine.ReviewHolds(sh.Leads())
		if err := k.store(sh, sh.Machine.Holds()); err != nil && k.warnings.mayLogTrouble() {
			k.node.Logger.Error("cannot save the list of keys on hold yet", "err", err)
		}
	}
}

func (k *keyHolds) store(sh *shard.Shard, list []machine.Hold) error {
	if k.file == nil {
		return nil
	}
	return k.file.Set(sh.At, list)
}

// lift takes a key off hold, and reports whether it was on hold. The next tick does the work.
func (k *keyHolds) lift(shards []*shard.Shard, db int, key []byte) (lifted bool, err error) {
	for _, sh := range shards {
		if sh.Machine.HoldOf(db, key) == nil {
			continue
		}
		if sh.Dividing() {
			return lifted, errSplitting
		}
		left := slices.DeleteFunc(slices.Clone(sh.Machine.Holds()), func(x machine.Hold) bool {
			return x.Is(db, string(key))
		})
		if err := k.store(sh, left); err != nil {
			return lifted, err
		}
		sh.Machine.SetHolds(left)
		k.node.Logger.Warn("the hold of a key was lifted", "db", db, "key", k.node.Settings.ForLog(string(key)))
		k.sooner()
		lifted = true
	}
	return lifted, nil
}

// refusesHeld returns an error if a write names a stream whose rollout is on hold. The write would
// have to do that rollout first.
func refusesHeld(c *call) error {
	if !c.op.Kind.Writes() || c.op.Kind.Has(machine.DeletesKeys) {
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
