package executor

import (
	"context"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// handback implements session.Handback. The hold only lets the client catch up. Commit alone
// ensures that no change is missed, so the hold may end at any time.
type handback struct {
	ex      *Executor
	owner   *session.Session // nil: no handback is under way
	shards  []*shard.Shard   // those that were led here at Start
	changes shard.ChangeSet
	untilMS int64 // end of the last hold
}

// handbackLevel is the feature level that knows machine.HandedBack.
const handbackLevel = 4

const handedBackNote = "the keys were handed back: this server refuses writes until REPLICAOF NO ONE"

const (
	errHandbackBusy    resp.Error = "ERR another client is handing this server back"
	errHandbackFollows resp.Error = "ERR this server still follows another one, so it has nothing to hand back"
	errHandbackNone    resp.Error = "ERR no handback is under way on this connection: HANDBACK START begins one"
	errHandbackLeader  resp.Error = "ERR the leader of a shard has changed during the handback"
)

// Handback implements session.Host.
func (h host) Handback() session.Handback {
	if h.ex.handback == nil {
		h.ex.handback = &handback{ex: h.ex}
	}
	return h.ex.handback
}

// Handback returns nil, because HANDBACK is refused while the state is loaded.
func (l loadingHost) Handback() session.Handback { return nil }

// Start implements session.Handback.
func (b *handback) Start(s *session.Session) (states []*machine.Machine, err error) {
	if b.owner != nil && b.owner != s {
		return nil, errHandbackBusy
	}
	if err := b.ex.node.Topology.Load().MayLog(handbackLevel); err != nil {
		return nil, err
	}
	for _, sh := range b.ex.shards {
		if sh.Machine.Follows() && sh.Machine.HandedBackTo() == "" {
			return nil, errHandbackFollows
		}
	}
	b.end(s)
	b.owner = s
	for _, sh := range b.ex.shards {
		if sh.Leads() {
			sh.Changed = &b.changes
			b.shards, states = append(b.shards, sh), append(states, sh.Machine)
		}
	}
	return states, nil
}

// check returns an error unless all changes since Start were recorded for s.
func (b *handback) check(s *session.Session) error {
	if b.owner != s {
		return errHandbackNone
	}
	for _, sh := range b.shards {
		if sh.Changed == nil {
			return errHandbackLeader
		}
	}
	return nil
}

// Changes implements session.Handback.
func (b *handback) Changes(s *session.Session, visit func(db int, key string)) (all bool, err error) {
	if err := b.check(s); err != nil {
		return false, err
	}
	for k := range b.changes.Keys {
		visit(k.DB, k.Key)
	}
	all, b.changes = b.changes.All, shard.ChangeSet{}
	return all, nil
}

// Hold implements session.Handback.
func (b *handback) Hold(s *session.Session, ms int64) error {
	if err := b.check(s); err != nil {
		return err
	}
	pause := &b.ex.node.Pause
	b.untilMS = max(b.untilMS, b.ex.nowMS+ms)
	pause.UntilMS = max(pause.UntilMS, b.untilMS)
	for _, sh := range b.shards {
		sh.Held = true
	}
	return nil
}

// Commit implements session.Handback.
func (b *handback) Commit(ctx context.Context, s *session.Session, to string) (done bool, err error) {
	ex := b.ex
	ex.Lock()
	waits := ex.ownRound(new(int), func() { done, err = b.commit(s, to) })
	ex.Unlock()
	if done {
		err = ex.awaitFate(waits, ctx.Done())
	}
	return done, err
}

func (b *handback) commit(s *session.Session, to string) (bool, error) {
	if err := b.check(s); err != nil || !b.changes.Empty() {
		return false, err
	}
	for _, sh := range b.shards {
		if err := sh.Writable(); err != nil {
			return false, err
		}
	}
	for _, sh := range b.shards {
		sh.Show()
		b.ex.nameSource(sh, machine.HandedBack+to, true)
	}
	for _, w := range slices.Clone(b.ex.parked.due) {
		if w.kind == waitData && slices.Contains(b.shards, w.shard) { // no entry will come
			b.ex.finish(w, func(to *resp.Writer) { to.Error(resp.ErrUnblockedRole) })
		}
	}
	b.changes = shard.ChangeSet{}
	b.ex.logger.Warn(handedBackNote, "to", to)
	return true, nil
}

// resumeTime lets timed work go on. b may be nil.
func (b *handback) resumeTime() {
	if b == nil {
		return
	}
	for _, sh := range b.shards {
		sh.Held = false
	}
	b.ex.stir()
}

// end ends the recording and the hold, if s owns them. b may be nil.
func (b *handback) end(s *session.Session) {
	if b == nil || b.owner != s {
		return
	}
	b.resumeTime()
	if b.ex.node.Pause.UntilMS == b.untilMS { // else a CLIENT PAUSE lasts longer
		b.ex.resumePaused()
	}
	for _, sh := range b.shards {
		sh.Changed = nil
	}
	*b = handback{ex: b.ex}
}
