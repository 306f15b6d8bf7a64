package executor

import (
	"math"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// expiry is the part of the executor that removes expired keys and fields.
type expiry struct {
	host  timedHost
	node  *session.Node
	clock *batchClock
	meter *budget.Meter
	timed *timedWork

	lazyOnly bool          // set by DEBUG SET-ACTIVE-EXPIRE 0
	next     time.Duration // uptime at which expireSome continues; 0: no expired keys are left
}

// expireBefore removes the expired keys of a command before it runs, so that the command needs no
// clock to know which keys exist.
func (e *expiry) expireBefore(c *call) {
	if !c.shard.Machine.AnyExpired(c.s.DB, e.clock.nowMS) {
		return
	}
	if len(c.spec.Keys) == 0 {
		if c.spec.Flags&(command.ReadOnly|command.Write) != 0 && c.spec.Parse != nil {
			e.expireDue(c.shard)
		}
		return
	}
	keys, err := c.spec.KeysOf(c.args, c.keys[:0])
	c.keys = keys[:0]
	if err != nil {
		return
	}
	for _, key := range keys {
		e.expireKey(c.shard, c.s.DB, key)
	}
}

// expireOf removes those keys of op that have expired. It is for ops that run some time after their
// command arrived.
func (e *expiry) expireOf(sh *shard.Shard, op *machine.Op) {
	for _, key := range op.Args {
		e.expireKey(sh, op.DB, key)
	}
	if movesTo := opSteps[op.Kind].movesTo; movesTo != nil {
		e.expireKey(sh, op.DB, movesTo(op))
	}
}

// expireTarget removes an expired key from the destination of a copy or move to another database.
func (e *expiry) expireTarget(sh *shard.Shard, op *machine.Op) {
	if db, key := opSteps[op.Kind].target(op); op.Err == nil && db >= 0 && db < int64(sh.Machine.Databases()) {
		e.expireKey(sh, int(db), key)
	}
}

// expireKey removes a key, or fields of a hash, if their deadline has passed. No client counts as
// the author of that change.
func (e *expiry) expireKey(sh *shard.Shard, db int, key []byte) {
	author := e.host.SwapAuthor(nil)
	e.timed.finishExpired(sh, db, key)
	if sh.Expire(db, key, e.clock.nowMS) {
		e.node.Stats.Expired(1)
	} else {
		e.node.Stats.ExpiredFields += int64(sh.ExpireFields(db, key, math.MaxInt32, e.clock.nowMS))
	}
	e.host.SwapAuthor(author)
}

// expireDue removes expired keys and expired fields of hashes from a shard. It reports whether more
// may be left.
func (e *expiry) expireDue(sh *shard.Shard) (more bool) {
	author := e.host.SwapAuthor(nil)
	removed := sh.ExpireDueExcept(e.clock.nowMS, func(db int, key []byte) bool { return e.timed.delaysExpiry(sh, db, key) })
	fields, stats := sh.ExpireFieldsDue(e.clock.nowMS), e.node.Stats
	stats.Expired(int64(removed))
	stats.SweptKeys += int64(removed)
	stats.ExpiredFields += int64(fields)
	stats.SweptFields += int64(fields)
	e.host.SwapAuthor(author)
	return removed == shard.ExpireBudget || fields == shard.ExpireBudget
}

// fieldsBehind removes some fields of a hash if very many have expired at one instant. It reports
// whether it did.
func (e *expiry) fieldsBehind(sh *shard.Shard, db int, key []byte) bool {
	if sh.Machine.ExpiredFields(db, key, e.clock.nowMS, shard.ExpireBudget+1) <= shard.ExpireBudget {
		return false
	}
	removed := int64(sh.ExpireFields(db, key, shard.ExpireBudget, e.clock.nowMS))
	e.node.Stats.ExpiredFields += removed
	return removed > 0
}

// sourcesBehind removes expired members from the sets that op reads. It must run before the draft
// of op is brought up to date, because a later removal would invalidate the draft. It reports
// whether more expired members are left.
func (e *expiry) sourcesBehind(sh *shard.Shard, op *machine.Op) bool {
	if opSteps[op.Kind].noSources || !sh.Machine.AnyFieldExpired(op.DB, e.clock.nowMS) {
		return false
	}
	author := e.host.SwapAuthor(nil)
	defer e.host.SwapAuthor(author)
	for _, key := range append([][]byte{op.Key}, op.Args...) {
		if e.fieldsBehind(sh, op.DB, key) {
			return true
		}
		e.expireKey(sh, op.DB, key)
	}
	return false
}

// If very many keys expire at one instant, their removal gets one turn in each expireEvery. Clients
// have the time in between.
const expireEvery = 5 * time.Millisecond

// expireSome removes expired keys and fields. If some are left, it continues soon.
func (e *expiry) expireSome() {
	e.next = 0
	turn := e.meter.Begin()
	for _, sh := range e.host.Shards() {
		for !e.lazyOnly && sh.TimeCounts() && e.expireDue(sh) {
			if turn.Over() {
				e.next = e.clock.uptime + expireEvery
				return
			}
		}
	}
}
