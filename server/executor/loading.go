package executor

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// NewLoading returns an Executor for clients that connect while the state is being read. It has an
// empty machine, logs nothing, and has no access to the state that is being read. It carries out
// the commands that Redis allows at such a time, and answers all others with LOADING. When the
// state is complete, its Executor takes over the clients, see HandOver.
//
// o.Node has an empty machine until then. read returns how many bytes were read so far, and how
// many there are in total.
func NewLoading(o Options, read func() (read, all int64)) *Executor {
	o.Log, o.Journal, o.Bundles = nil, nil, nil
	ex := New(o)
	ex.loading = true
	ex.node.Host = loadingHost{host{ex}, read, ex.now().Unix()}
	return ex
}

// HandOver releases the sessions, so that the next Executor with the same node can take them over.
// No loop may be running.
func (ex *Executor) HandOver() {
	for _, s := range ex.paused {
		s.Paused = false
		s.Conn.Resume() // the next Executor checks CLIENT PAUSE again
	}
	ex.paused = nil
	for _, w := range slices.Clone(ex.parked.due) {
		if w.answer != nil {
			ex.finish(w, w.answer)
		}
	}
	ex.Close()
}

// refusesLoading reports whether a command has to wait until the state was read. DEBUG is refused
// although Redis allows it, because it would show the empty machine.
func refusesLoading(spec *command.Spec, flags command.Flags) bool {
	return flags&command.Loading == 0 || spec.Traits.Has(command.Debugs)
}

// loadingHost is the session.Host of an Executor from NewLoading. It does not embed host, so that a
// method added to session.Host has to be considered here too.
type loadingHost struct {
	h      host
	read   func() (read, all int64)
	startS int64
}

var _ session.Host = loadingHost{}

// NowMS calls the method of host.
func (l loadingHost) NowMS() int64 { return l.h.NowMS() }

// NowMicros returns the present time.
func (l loadingHost) NowMicros() int64 { return l.h.NowMicros() }

// Unblock calls the method of host.
func (l loadingHost) Unblock(s *session.Session, err error) bool { return l.h.Unblock(s, err) }

// Drop calls the method of host.
func (l loadingHost) Drop(s *session.Session) { l.h.Drop(s) }

// Resume calls the method of host.
func (l loadingHost) Resume() { l.h.Resume() }

// BlockedKeys calls the method of host.
func (l loadingHost) BlockedKeys() (keys, onNoKey int) { return l.h.BlockedKeys() }

// Shown returns the empty machine.
func (l loadingHost) Shown(s *session.Session) []*machine.Machine { return l.h.Shown(s) }

// Propose does nothing. CONFIG SET proposes parameters of the machine, but these parameters are
// proposed again from the settings once the log is open.
func (l loadingHost) Propose(*machine.Op, *resp.Writer) machine.Result { return 0 }

// SettingChanged applies a setting that is not part of the logged state.
func (l loadingHost) SettingChanged(name string) error {
	if settings.MachineParam(name) {
		return nil
	}
	return l.h.SettingChanged(name)
}

// Save, Background and Reload are refused, because they need the state.
func (l loadingHost) Save() error                         { return resp.ErrLoading }
func (l loadingHost) Background(string) error             { return resp.ErrLoading }
func (l loadingHost) Reload(bool) error                   { return resp.ErrLoading }
func (l loadingHost) LiftHold(int, []byte) (bool, error)  { return false, resp.ErrLoading }
func (l loadingHost) SetActiveExpire(bool)                {}
func (l loadingHost) Follow(string) (<-chan error, error) { return nil, resp.ErrLoading }
func (l loadingHost) Following() *session.Following       { return nil }
func (l loadingHost) ShardChecks(int) (int64, uint64)     { return 0, 0 }

// Shutdown ends the server without a snapshot: everything is on the disk already.
func (l loadingHost) Shutdown(bool) error { return l.h.Shutdown(false) }

// UsedMemory returns the size of the heap, because the state that is being read has not been
// counted yet.
func (l loadingHost) UsedMemory() int64 { return collector.ReadHeap().All }

// MostMemory returns maxmemory. After loading there may be a lower limit, which leaves room for
// memory other than keys and values.
func (l loadingHost) MostMemory() int64 { return l.h.ex.node.Settings.MaxMemory() }

// LogStatus reports how much of the state was read.
func (l loadingHost) LogStatus() session.LogStatus {
	read, all := l.read()
	return session.LogStatus{
		Enabled: l.h.ex.node.Settings.AppendOnly(), LastSaveUnix: l.startS, LastSaveSecs: -1, SaveSecs: -1,
		Loading: true, LoadingSince: l.startS, LoadingBytes: all, LoadedBytes: read,
	}
}

// Handback returns nil, because HANDBACK is refused while the state is loaded.
func (l loadingHost) Handback() session.Handback { return nil }
