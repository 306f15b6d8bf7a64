package executor

import (
	"slices"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// observer tells the registries of watches, tracking and waiters what Apply changed in a shard.
type observer struct {
	ex *Executor
	sh *shard.Shard
}

// Changed implements machine.Observer.
func (o *observer) Changed(db int, key []byte, c machine.Change) {
	n := o.ex.node
	if o.sh.Changed != nil {
		o.sh.Changed.Add(db, key)
	}
	if c&machine.Dirty != 0 {
		n.Watches.Touch(db, key)
		n.Tracking.Changed(key, o.ex.author)
	}
	if c&(machine.Ready|machine.Gone) != 0 {
		o.ex.parked.touched(db, key, c)
	}
}

// GroupReady is Changed with machine.Ready, for the readers of one group.
func (o *observer) GroupReady(db int, key, group []byte) {
	o.Changed(db, key, 0)
	o.ex.parked.wakeGroup(db, key, group)
}

// Blocked reports whether a client waits in XREADGROUP for a group. Only the leader knows.
func (o *observer) Blocked(db int, key, group string) (blocked, known bool) {
	if q := o.ex.parked.byKey[session.WatchKey{DB: db, Key: key}]; q != nil {
		reads := func(l *line) bool { return l.condition.kind == "" && l.condition.group == group }
		blocked = q.find(waitCondition{group: group, minIdleMS: -1}) != nil || q.claims && slices.ContainsFunc(q.lines, reads)
	}
	return blocked, o.sh.Leads()
}

// PauseOverridden logs a group that goes on although a policy pauses it.
func (o *observer) PauseOverridden(key string, group []byte) {
	op := &machine.Op{Logged: machine.Logged{Kind: machine.XGroupCfgSet, Key: []byte(key), Group: group}}
	const text = "the group's own PAUSED no overrides the pause of a policy: XGROUP CFGSET key group PAUSED default pauses it"
	o.ex.warnings.logWarning(op, policy.Warning{Text: text})
}

// Flushed implements machine.Observer.
func (o *observer) Flushed(db int) {
	n := o.ex.node
	if o.sh.Changed != nil {
		o.sh.Changed.AddAll()
	}
	n.Watches.Flushed(db)
	n.Tracking.Flushed()
	o.ex.parked.touchedAll(db, o.sh)
}

// Event implements machine.Observer.
func (o *observer) Event(db int, class byte, name string, key []byte, fields [][]byte) {
	switch {
	case class == 'm':
		o.ex.misses++
	case name == "xtimeout":
		o.ex.node.Stats.DeliveryTimeouts++
	case name == "xdeadletter":
		o.ex.node.Stats.DeadLetters++
	}
	if o.ex.node.Settings.Notify(class) {
		o.ex.node.Notify(db, class, name, key, fields)
	}
}

// HearsFields implements machine.Observer.
func (o *observer) HearsFields() bool { return o.ex.node.NotifiesFields() }

// Trouble implements machine.Observer.
func (o *observer) Trouble(key []byte, what string) {
	if o.ex.warnings.mayLogTrouble() {
		o.ex.logger.Warn("cannot apply an option of a stream",
			"key", o.ex.node.Settings.ForLog(string(key)), "reason", what)
	}
}

// shardObserver is the observer of a cluster with several shards. It marks each push to clients
// with the shard that caused it, so that the push does not leave before the shard's change is
// committed.
type shardObserver struct{ observer }

// Changed implements machine.Observer.
func (o *shardObserver) Changed(db int, key []byte, c machine.Change) {
	o.ex.node.Cause(o.sh.Bit())
	o.observer.Changed(db, key, c)
	o.ex.node.Cause(0)
}

// Flushed implements machine.Observer.
func (o *shardObserver) Flushed(db int) {
	o.ex.node.Cause(o.sh.Bit())
	o.observer.Flushed(db)
	o.ex.node.Cause(0)
}

// Event implements machine.Observer.
func (o *shardObserver) Event(db int, class byte, name string, key []byte, fields [][]byte) {
	o.ex.node.Cause(o.sh.Bit())
	o.observer.Event(db, class, name, key, fields)
	o.ex.node.Cause(0)
}
