package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server/admin"
)

const (
	// pauseTime is the longest time for which the old server pauses writes. If this program dies,
	// the pause ends by itself.
	pauseTime = 10 * time.Second
	// switchTime is how long the new server may take to catch up with the last writes.
	switchTime = 5 * time.Second
	// maxAttempts bounds the attempts to send a command whose reply gets lost. retryPause is the
	// pause between two attempts.
	maxAttempts = 20
	retryPause  = 500 * time.Millisecond
)

var errInterrupted = errors.New("interrupted")

// SwitchOptions are the operator's choices for Switch.
type SwitchOptions struct {
	Tolerance Tolerance
	Login     string // name of the user on the old server; "" for the default user
	// Confirm runs when the new server has caught up, and before any change. An error stops the
	// switch. It may be nil.
	Confirm func() error
}

// Switched is the outcome of Switch.
type Switched struct {
	Paused time.Duration // how long no server accepted writes
	Skips  Skips         // items that the new server has left out
	Notes  []string      // what else was done, and what is left to do
}

// switchover makes a server take over from the server that it follows. The connections of old and
// next outlive the context of Switch, because an interruption between two steps would leave both
// servers writable, or neither.
type switchover struct {
	SwitchOptions
	Switched
	old, next  *Place
	pause      time.Duration // time to wait before a retry
	master     *fence        // fence of the old server
	replicas   *replicaSet   // replicas of the old server, without the new one
	sentinels  sentinels
	users      *userCopy
	gaps       []string // ways in which writes could get past the fences
	configured bool     // the new server has replicaof in its settings
}

// Switch makes next take over from old, the server that it follows, and gives it the users of old.
// The old server pauses writes until its last write has reached next. From then on it refuses all
// writes, and so do its replicas. An error says which server accepts writes. If ctx ends, Switch
// still completes a switch that it cannot undo, so the connections of old and next must not depend
// on ctx.
func Switch(ctx context.Context, old, next *Place, options SwitchOptions) (Switched, error) {
	if len(old.Nodes) > 1 {
		return Switched{}, errors.New("--switch takes over from a single server, and this is a cluster: " +
			"stop the writers, and copy with --scan")
	}
	s := &switchover{SwitchOptions: options, old: old, next: next, pause: retryPause, replicas: &replicaSet{}}
	defer func() { s.replicas.close() }()
	err := s.confirm(ctx)
	if err == nil {
		err = s.plan()
	}
	if err == nil {
		err = s.awaitLast(ctx) // so that the pause is short: Sentinels take a long one for a failure
	}
	if err == nil {
		err = s.users.run(s.Tolerance)
	}
	if err != nil {
		return Switched{}, s.restore(err)
	}
	began := time.Now()
	if err := s.pauseAndTakeOver(ctx); err != nil {
		return Switched{}, err
	}
	s.Paused = time.Since(began)
	s.Notes = slices.Concat(s.users.notes, s.users.gaps, s.gaps, s.Notes)
	s.finish()
	return s.Switched, nil
}

// fences returns the fences in the order in which they are raised. The replicas come first, because
// a Sentinel may promote one at any time.
func (s *switchover) fences() []*fence {
	if s.master == nil {
		return nil
	}
	return append(slices.Clip(s.replicas.reached), s.master)
}

// pauseAndTakeOver pauses the writes of the old server during takeOver, so that its clients see no
// error if the switch fails.
func (s *switchover) pauseAndTakeOver(ctx context.Context) error {
	if ctx.Err() != nil {
		return s.restore(errInterrupted)
	}
	if pausesWrites(s.master.info) {
		if _, err := s.old.ask("CLIENT", "PAUSE", strconv.FormatInt(pauseTime.Milliseconds(), 10), "WRITE"); err != nil {
			return s.restore(err)
		}
		defer func() { _, _ = s.old.ask("CLIENT", "UNPAUSE") }() // else the pause ends by itself
		if err := s.awaitLast(ctx); err != nil {
			return s.restore(err)
		}
	}
	return s.takeOver(ctx)
}

// stopWrites raises the fences, and waits until the new server has the last write.
func (s *switchover) stopWrites(ctx context.Context) error {
	for _, f := range s.fences() {
		if err := f.raise(); err != nil {
			return err
		}
	}
	for _, f := range s.replicas.reached {
		info, err := askInfo(f.at.Nodes[0], "replication")
		if err != nil {
			return err
		}
		if info["role"] != "slave" {
			return fmt.Errorf("replica %s was promoted meanwhile: switch from that one", f.addr())
		}
	}
	// A pause may have expired already and let more writes through.
	return s.awaitLast(ctx)
}

// takeOver makes the old server refuse writes, and the new server accept them.
func (s *switchover) takeOver(ctx context.Context) error {
	err := s.stopWrites(ctx)
	if err != nil {
		return s.restore(err)
	}
	// If the reply is lost, it is unknown whether the new server accepts writes. Repeating the
	// command does no harm.
	if s.next.Shards > 0 {
		err = s.releaseShards()
	} else if _, err = s.next.askUntilAnswered(s.pause, "REPLICAOF", "NO", "ONE"); errors.Is(err, admin.ErrNoSource) {
		return nil // with cluster-compat: an earlier attempt has arrived
	} else if refused(err) {
		return s.restore(err)
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; %s refuses writes, and it is unknown whether %s accepts them. If it does not, "+
		"either run REPLICAOF NO ONE there, or undo the switch on the old server and its replicas with: %s",
		err, s.old.Nodes[0].Addr, s.next.Nodes[0].Addr, s.master.undoByHand())
}

// refused reports whether a server has answered that it did not carry out a command.
func refused(err error) bool { return !connect.HasCode(err, "", "INDOUBT") }

// releaseShards makes all shards of a cluster accept writes. The switch cannot be undone once any
// shard may have accepted a write, so releaseShards keeps retrying through leader changes.
func (s *switchover) releaseShards() (err error) {
	for try := range maxAttempts {
		if try > 0 {
			time.Sleep(s.pause)
			_ = s.next.Reopen() // if that fails, so do the commands
		}
		err = nil
		for _, n := range s.next.Nodes {
			_, failed := n.Ask("REPLICAOF", "NO", "ONE")
			if errors.Is(failed, admin.ErrNoSource) { // an earlier attempt has arrived
				_, failed = n.Ask("DBSIZE") // a read waits until the state that it saw is committed
			}
			err = errors.Join(err, failed)
		}
		if err == nil {
			if err = s.awaitReleased(); err == nil {
				return nil
			}
		}
	}
	return err
}

// awaitReleased returns an error if a shard still follows the source, which means that its leader
// did not get the command. It polls briefly, because a node learns about shards led by other nodes
// with a delay.
func (s *switchover) awaitReleased() error {
	for began := time.Now(); time.Since(began) < retryPause; time.Sleep(time.Millisecond) {
		if f, err := s.next.following(); err != nil || f.Addr == "" {
			return err
		}
	}
	return errors.New("a shard still follows the old server")
}

// restore makes the old server and its replicas accept writes again after an error.
func (s *switchover) restore(cause error) error {
	var failed error
	for _, f := range slices.Backward(s.fences()) {
		failed = errors.Join(failed, f.undo())
	}
	if failed != nil {
		return fmt.Errorf("%w; %w", cause, failed)
	}
	return fmt.Errorf("%w; %s keeps serving as before", cause, s.old.Nodes[0].Addr)
}

// awaitLast waits until the new server has stored all writes of the old server. It returns an error
// if one of them was left out, or a failover came between.
func (s *switchover) awaitLast(ctx context.Context) error {
	state, err := askInfo(s.old.Nodes[0], "replication")
	if err != nil {
		return err
	}
	want, err := strconv.ParseInt(state["master_repl_offset"], 10, 64)
	if err != nil {
		return errors.New("the old server does not report master_repl_offset in INFO")
	}
	ctx, done := context.WithTimeout(ctx, switchTime)
	defer done()
	for {
		next, err := s.next.Following()
		if err != nil {
			return err
		}
		if next.offset >= want {
			return s.checkLink()
		}
		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return errInterrupted
			}
			return fmt.Errorf("%s is still %d bytes behind after %s", s.next.Nodes[0].Addr, want-next.offset, switchTime)
		case <-time.After(time.Millisecond):
		}
	}
}
