// Package handback is the server's side of HANDBACK. It records which keys change while a client
// copies the data to a Redis, pauses writes for the last changes, and then refuses writes for good.
package handback

import (
	"context"
	"sync"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Host is the server that is handed back. Its lock is held for the calls of its other methods.
type Host interface {
	sync.Locker
	Shards() []*shard.Shard
	// NowMS returns the time of the command under way.
	NowMS() int64
	// Round runs f as a round of its own, and logs its changes. seen points to zero.
	Round(seen *int, f func()) shard.Fate
	// NameSource writes a source into the state of a shard, which refuses writes from then on.
	NameSource(sh *shard.Shard, addr string)
	// UnblockAll answers the commands that wait for data in the shards with an error.
	UnblockAll(shards []*shard.Shard)
	// EndPause ends the pause of clients.
	EndPause()
	// Stir wakes an idle server, so that it checks for timed work soon.
	Stir()
}

// Recorder implements session.Handback. The pause of writes (Hold) only lets the client catch up.
// Commit alone ensures that no change is missed, so the pause may end at any time.
type Recorder struct {
	host Host
	node *session.Node

	owner   *session.Session // nil: no handback is under way
	shards  []*shard.Shard   // the shards that this node led at Start
	changes shard.ChangeSet
	untilMS int64 // end of the last pause of writes
}

// New returns a Recorder with no handback under way.
func New(host Host, node *session.Node) *Recorder { return &Recorder{host: host, node: node} }

// handbackLevel is the feature level that knows machine.HandedBack.
const handbackLevel = 4

const (
	errBusy    resp.Error = "ERR another client is handing this server back"
	errFollows resp.Error = "ERR this server still follows another one, so it has nothing to hand back"
	errNone    resp.Error = "ERR no handback is under way on this connection: HANDBACK START begins one"
	errLeader  resp.Error = "ERR the leader of a shard has changed during the handback"
)

// Start implements session.Handback.
func (b *Recorder) Start(s *session.Session) (states []*machine.Machine, err error) {
	if b.owner != nil && b.owner != s {
		return nil, errBusy
	}
	if err := b.node.Topology.Load().MayLog(handbackLevel); err != nil {
		return nil, err
	}
	for _, sh := range b.host.Shards() {
		if sh.Machine.Follows() && sh.Machine.HandedBackTo() == "" {
			return nil, errFollows
		}
	}
	b.End(s)
	b.owner = s
	for _, sh := range b.host.Shards() {
		if sh.Leads() {
			sh.Changed = &b.changes
			b.shards, states = append(b.shards, sh), append(states, sh.Machine)
		}
	}
	return states, nil
}

// check returns an error unless all changes since Start were recorded for s.
func (b *Recorder) check(s *session.Session) error {
	if b.owner != s {
		return errNone
	}
	for _, sh := range b.shards {
		if sh.Changed == nil {
			return errLeader
		}
	}
	return nil
}

// Changes implements session.Handback.
func (b *Recorder) Changes(s *session.Session, visit func(db int, key string)) (all bool, err error) {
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
func (b *Recorder) Hold(s *session.Session, ms int64) error {
	if err := b.check(s); err != nil {
		return err
	}
	pause := &b.node.Pause
	b.untilMS = max(b.untilMS, b.host.NowMS()+ms)
	pause.UntilMS = max(pause.UntilMS, b.untilMS)
	for _, sh := range b.shards {
		sh.Held = true
	}
	return nil
}

// Commit implements session.Handback.
func (b *Recorder) Commit(ctx context.Context, s *session.Session, to string) (done bool, err error) {
	b.host.Lock()
	fate := b.host.Round(new(int), func() { done, err = b.commit(s, to) })
	b.host.Unlock()
	if done {
		err = fate(ctx.Done())
	}
	return done, err
}

func (b *Recorder) commit(s *session.Session, to string) (bool, error) {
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
		b.host.NameSource(sh, machine.HandedBack+to)
	}
	b.host.UnblockAll(b.shards) // no entry will come
	b.changes = shard.ChangeSet{}
	b.node.Logger.Warn(session.HandedBackNote, "to", to)
	return true, nil
}

// ResumeTime lets timed work go on.
func (b *Recorder) ResumeTime() {
	if b.owner == nil {
		return
	}
	for _, sh := range b.shards {
		sh.Held = false
	}
	b.host.Stir()
}

// End ends the recording and the pause of writes, if s owns them.
func (b *Recorder) End(s *session.Session) {
	if b.owner != s {
		return
	}
	b.ResumeTime()
	if b.node.Pause.UntilMS == b.untilMS { // else a CLIENT PAUSE lasts longer
		b.host.EndPause()
	}
	for _, sh := range b.shards {
		sh.Changed = nil
	}
	*b = Recorder{host: b.host, node: b.node}
}
