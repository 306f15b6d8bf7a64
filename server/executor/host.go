package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// host gives commands access to the executor (session.Host). Its methods are called under the lock.
type host struct{ ex *Executor }

var _ session.Host = host{}

// NowMS returns the time of the command under way.
func (h host) NowMS() int64 { return h.ex.nowMS }

// NowMicros returns the present time. Within a transaction or script it returns the time when the
// transaction or script began.
func (h host) NowMicros() int64 {
	h.ex.readClock()
	return h.ex.batchStart.Add(h.ex.at).UnixMicro()
}

// led returns the shards that this node leads.
func (ex *Executor) led() (list []*shard.Shard) {
	for _, sh := range ex.shards {
		if sh.Leads() {
			list = append(list, sh)
		}
	}
	return list
}

// Shown returns the machines that commands without keys cover.
func (h host) Shown(s *session.Session) []*machine.Machine {
	if !h.ex.several() {
		return h.ex.node.Machines
	}
	var list []*machine.Machine
	for _, sh := range h.ex.shown(s) {
		list = append(list, sh.Machine)
	}
	return list
}

// Unblock ends a blocking command.
func (h host) Unblock(s *session.Session, err error) bool { return h.ex.unblock(s, err) }

// Drop removes a session that is being killed.
func (h host) Drop(s *session.Session) { h.ex.Drop(s) }

// BlockedKeys counts the keys that clients wait for.
func (h host) BlockedKeys() (keys, onNoKey int) {
	for _, q := range h.ex.parked.byKey {
		if len(q.lines) == 0 {
			continue
		}
		keys++
		for _, l := range q.lines {
			if l.condition.kind == "" {
				onNoKey++
				break
			}
		}
	}
	return keys, onNoKey
}

// Heard publishes messages that came from another node. The caller holds the lock.
func (ex *Executor) Heard(b []byte) {
	ex.BeginBatch()
	defer ex.EndBatch()
	ex.node.Heard(b)
}

// Resume ends CLIENT PAUSE.
func (h host) Resume() { h.ex.resumePaused() }

// SettingChanged applies a setting that was changed.
func (h host) SettingChanged(name string) error {
	if settings.MachineParam(name) {
		led := h.ex.led()
		if len(led) == 0 {
			return resp.ErrClusterDown
		}
		for _, sh := range led {
			if err := sh.Writable(); err != nil {
				return err
			}
		}
		for _, sh := range led {
			if sh.ProposeParams(h.ex.nowMS) {
				h.ex.noteWrite(sh)
			}
		}
		return nil
	}
	h.ex.spill.Review()
	return h.ex.options.Changed(name)
}

// SetActiveExpire carries out DEBUG SET-ACTIVE-EXPIRE.
func (h host) SetActiveExpire(on bool) { h.ex.expiry.lazyOnly = !on }

// UsedMemory estimates the bytes in use.
func (h host) UsedMemory() int64 { return h.ex.memory.Used() }

// MostMemory returns the limit for UsedMemory, 0 if there is none.
func (h host) MostMemory() int64 { return h.ex.memory.Most() }

// Memory gives the health checks the measurements that session.Host does not export.
func (h host) Memory() *memwatch.Watch { return h.ex.Memory() }

// DiskOutlook is like Memory, for the disk.
func (h host) DiskOutlook() *room.Outlook { return &h.ex.space.Payment.Outlook }

// Save writes a snapshot and returns when it is complete.
func (h host) Save() error { return h.ex.saver.Save() }

// Background starts a snapshot.
func (h host) Background(kind string) error { return h.ex.saver.Background(kind == "rewrite") }

// Reload drops the state and builds it again from a snapshot.
func (h host) Reload(save bool) error { return h.ex.saver.Reload(h.ex.call.shard, save) }

// ShardChecks counts the checks of a replica, and returns the log index of the last check.
func (h host) ShardChecks(at int) (count int64, index uint64) {
	if at >= len(h.ex.shards) {
		return 0, 0 // this node does not know all shards of the cluster yet
	}
	return h.ex.shards[at].Checks()
}

// LogStatus describes the log.
func (h host) LogStatus() session.LogStatus {
	ex := h.ex
	st := ex.saver.Status()
	st.KeysLoaded = ex.options.Loaded
	if !ex.replicated {
		ex.sources.DescribeLoading(ex.shards[0], &st)
	}
	if t := ex.node.Topology.Load(); t != nil && t.Loading {
		// It is unknown how many bytes there are to read.
		st.Loading, st.LoadingSince = true, ex.node.StartMS/1000
	}
	return st
}

// Follow carries out REPLICAOF.
func (h host) Follow(addr string) (<-chan error, error) {
	if addr != "" && h.ex.splits.imminent() {
		return nil, errFollowSplit
	}
	return h.ex.sources.Follow(addr)
}

// Following describes the source, nil if there is none.
func (h host) Following() *session.Following { return h.ex.sources.Status() }

// Handback returns the part that carries out HANDBACK.
func (h host) Handback() session.Handback { return h.ex.handback }

// LiftHold ends the hold of a key, and reports whether it had one.
func (h host) LiftHold(db int, key []byte) (bool, error) {
	return h.ex.holds.lift(h.ex.shards, db, key)
}

// Shutdown begins a clean stop.
func (h host) Shutdown(save bool) error {
	if h.ex.stopping {
		return nil
	}
	save = save && !h.ex.replicated // in a cluster, a majority of the nodes has the data on disk
	if save && h.ex.saver.Running() != nil {
		h.ex.saver.ThenShutdown()
		return nil
	}
	if save {
		if err := h.ex.saver.Save(); err != nil {
			return err
		}
	}
	// A node of a cluster serves its clients until it has handed its shards over, and then tells
	// them where to go.
	h.ex.stopping = !h.ex.replicated
	h.ex.options.Exit()
	return nil
}
