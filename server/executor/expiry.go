package executor

import (
	"math"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
)

// expireBefore removes the expired keys of a command before it runs, so that the command needs no
// clock to know which keys exist.
func (ex *Executor) expireBefore(c *call) {
	if !c.shard.Machine.AnyExpired(c.s.DB, ex.nowMS) {
		return
	}
	if len(c.spec.Keys) == 0 {
		if c.spec.Flags&(command.ReadOnly|command.Write) != 0 && c.spec.Parse != nil {
			ex.expireDue(c.shard)
		}
		return
	}
	keys, err := c.spec.KeysOf(c.args, c.keys[:0])
	c.keys = keys[:0]
	if err != nil {
		return
	}
	for _, key := range keys {
		ex.expireKey(c.shard, c.s.DB, key)
	}
}

// expireOf removes those keys of op that have expired. It is for ops that run some time after their
// command arrived.
func (ex *Executor) expireOf(sh *shard.Shard, op *machine.Op) {
	for _, key := range op.Args {
		ex.expireKey(sh, op.DB, key)
	}
	if movesTo := opSteps[op.Kind].movesTo; movesTo != nil {
		ex.expireKey(sh, op.DB, movesTo(op))
	}
}

// expireTarget removes an expired key from the destination of a copy or move to another database.
func (ex *Executor) expireTarget(sh *shard.Shard, op *machine.Op) {
	target := opSteps[op.Kind].target
	if target == nil {
		return
	}
	if db, key := target(op); op.Err == nil && db >= 0 && db < int64(sh.Machine.Databases()) {
		ex.expireKey(sh, int(db), key)
	}
}

// expireKey removes a key, or fields of a hash, if their deadline has passed. No client counts as
// the author of that change.
func (ex *Executor) expireKey(sh *shard.Shard, db int, key []byte) {
	before := ex.author
	ex.author = nil
	if sh.Expire(db, key, ex.nowMS) {
		ex.node.Stats.Expired(1)
	} else {
		ex.node.Stats.ExpiredFields += int64(sh.ExpireFields(db, key, math.MaxInt32, ex.nowMS))
	}
	ex.author = before
}

// expireDue removes expired keys and expired fields of hashes from a shard. It reports whether more
// may be left.
func (ex *Executor) expireDue(sh *shard.Shard) (more bool) {
	before := ex.author
	ex.author = nil
	removed := sh.ExpireDue(ex.nowMS)
	fields, stats := sh.ExpireFieldsDue(ex.nowMS), ex.node.Stats
	stats.Expired(int64(removed))
	stats.SweptKeys += int64(removed)
	stats.ExpiredFields += int64(fields)
	stats.SweptFields += int64(fields)
	ex.author = before
	return removed == shard.ExpireBudget || fields == shard.ExpireBudget
}

// fieldsBehind removes some fields of a hash if very many have expired at one instant. It reports
// whether it did.
func (ex *Executor) fieldsBehind(sh *shard.Shard, db int, key []byte) bool {
	if sh.Machine.ExpiredFields(db, key, ex.nowMS, shard.ExpireBudget+1) <= shard.ExpireBudget {
		return false
	}
	removed := int64(sh.ExpireFields(db, key, shard.ExpireBudget, ex.nowMS))
	ex.node.Stats.ExpiredFields += removed
	return removed > 0
}

// sourcesBehind removes expired members from the sets that op reads. It must run before the draft
// of op is brought up to date, because a later removal would invalidate the draft. It reports
// whether more expired members are left.
func (ex *Executor) sourcesBehind(sh *shard.Shard, op *machine.Op) bool {
	if opSteps[op.Kind].noSources || !sh.Machine.AnyFieldExpired(op.DB, ex.nowMS) {
		return false
	}
	before := ex.author
	ex.author = nil
	defer func() { ex.author = before }()
	for _, key := range append([][]byte{op.Key}, op.Args...) {
		if ex.fieldsBehind(sh, op.DB, key) {
			return true
		}
		ex.expireKey(sh, op.DB, key)
	}
	return false
}
