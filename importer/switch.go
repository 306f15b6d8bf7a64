package importer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
)

const (
	// pauseTime is the longest time for which the old server pauses writes. If this program dies,
	// the pause ends by itself.
	pauseTime = 10 * time.Second
	// switchTime is how long the new server may take to catch up with the last writes.
	switchTime = 5 * time.Second
	// answerTime is how long a server may take for an answer.
	answerTime = 5 * time.Second
	// mostAsked bounds the attempts to send a command whose reply gets lost. askAgain is the pause
	// between two attempts.
	mostAsked = 20
	askAgain  = 500 * time.Millisecond
)

// refusing lists the settings that make a server refuse all writes, in the order in which they are
// changed. min-replicas-to-write has no effect while min-replicas-max-lag is 0.
var refusing = [...]struct{ name, value string }{
	{"min-replicas-max-lag", "10"},
	{"min-replicas-to-write", "2147483647"},
}

// switchover makes a server take over from the server that it follows. The connections of old and
// next outlive the context of Switch, because an interruption between two steps would leave both
// servers writable, or neither.
type switchover struct {
	old, next *Place
	before    [len(refusing)]string // original values of the settings in refusing
	pause     time.Duration         // time to wait before a retry
}

// Switch makes next take over from old, the server that it follows. The old server pauses writes
// until its last write has reached next, and refuses all writes from then on. paused is how long
// clients had to wait. An error says which server accepts writes. If ctx ends, Switch still
// completes a switch that it cannot undo, so the connections of old and next must not depend on
// ctx.
func Switch(ctx context.Context, old, next *Place) (paused time.Duration, err error) {
	if len(old.nodes) > 1 {
		return 0, errors.New("--switch takes over from a single server, and this is a cluster")
	}
	s := &switchover{old: old, next: next, pause: askAgain}
	if err := s.check(); err != nil {
		return 0, err
	}
	began := time.Now()
	if _, err := s.old.ask("CLIENT", "PAUSE", strconv.FormatInt(pauseTime.Milliseconds(), 10), "WRITE"); err != nil {
		return 0, err
	}
	if err = s.awaitLast(ctx); err != nil {
		err = fmt.Errorf("%w; %s goes on as before", err, old.nodes[0].addr)
	} else {
		err = s.takeOver(ctx)
	}
	_, _ = s.old.ask("CLIENT", "UNPAUSE") // else the pause ends by itself
	return time.Since(began), err
}

// check returns an error if the new server does not follow the old one, or the old one cannot
// refuse writes.
func (s *switchover) check() error {
	from, to := s.old.nodes[0].addr, s.next.nodes[0].addr
	source, err := s.old.nodes[0].replication()
	if err != nil {
		return err
	}
	next, err := s.next.Following()
	switch {
	case err != nil:
		return err
	case next.Addr == "":
		return fmt.Errorf("%s follows nobody: `streamd import %s --to %s --follow` changes that", to, from, to)
	case !next.Up:
		return fmt.Errorf("%s has no connection to the server that it follows, or is still loading: `streamd import %s --to %s --follow` shows how far it is", to, from, to)
	case source["role"] != "master":
		return fmt.Errorf("%s follows %s:%s itself: switch from that one", from, source["master_host"], source["master_port"])
	case source["master_replid"] != next.id:
		return fmt.Errorf("%s does not follow %s, but %s", to, from, next.Addr)
	}
	for i, setting := range refusing {
		v, err := s.old.ask("CONFIG", "GET", setting.name)
		if err != nil || len(v.Elems) != 2 {
			return errors.Join(fmt.Errorf("%s does not let its settings be changed, so that it could refuse writes", from), err)
		}
		s.before[i] = string(v.Elems[1].Text)
	}
	return nil
}

// takeOver makes the old server refuse writes, and the new server accept them.
func (s *switchover) takeOver(ctx context.Context) error {
	var err error
	for i, setting := range refusing {
		if i > 0 || s.before[i] == "0" {
			if _, err = s.old.ask("CONFIG", "SET", setting.name, setting.value); err != nil {
				return s.restore(err)
			}
		}
	}
	// The pause may have expired already and let more writes through.
	if err = s.awaitLast(ctx); err != nil {
		return s.restore(err)
	}
	// If the reply is lost, it is unknown whether the new server accepts writes. Repeating the
	// command does no harm.
	if s.next.shards > 0 {
		err = s.releaseShards()
	} else if _, err = s.next.askUntilAnswered(s.pause, "REPLICAOF", "NO", "ONE"); errors.Is(err, admin.ErrNoSource) {
		return nil // with cluster-compat: an earlier attempt has arrived
	} else if refused(err) {
		return s.restore(err)
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; %s refuses writes, and nobody knows whether %s accepts them. If it does not, type REPLICAOF NO ONE there, or at the old one: %s",
		err, s.old.nodes[0].addr, s.next.nodes[0].addr, s.restoring())
}

// refused reports whether a server has answered that it did not carry out a command.
func refused(err error) bool {
	var e resp.Error
	return errors.As(err, &e) && e.Code() != "INDOUBT"
}

// releaseShards makes all shards of a cluster accept writes. The switch cannot be undone once any
// shard may have accepted a write, so releaseShards keeps retrying through leader changes.
func (s *switchover) releaseShards() (err error) {
	for try := range mostAsked {
		if try > 0 {
			time.Sleep(s.pause)
			_ = s.next.reopen() // if that fails, so do the commands
		}
		err = nil
		for _, n := range s.next.nodes {
			_, failed := n.ask("REPLICAOF", "NO", "ONE")
			if errors.Is(failed, admin.ErrNoSource) { // an earlier attempt has arrived
				_, failed = n.ask("DBSIZE") // a read waits until the state that it saw is committed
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
	for began := time.Now(); time.Since(began) < askAgain; time.Sleep(time.Millisecond) {
		if f, err := s.next.following(); err != nil || f.Addr == "" {
			return err
		}
	}
	return errors.New("a shard still follows")
}

// restore makes the old server accept writes again after an error.
func (s *switchover) restore(cause error) error {
	for i := len(refusing) - 1; i >= 0; i-- {
		if _, err := s.old.askUntilAnswered(s.pause, "CONFIG", "SET", refusing[i].name, s.before[i]); err != nil {
			return fmt.Errorf("%w; %s may refuse writes now (%w). So that it accepts them, type there: %s", cause, s.old.nodes[0].addr, err, s.restoring())
		}
	}
	return fmt.Errorf("%w; %s goes on as before", cause, s.old.nodes[0].addr)
}

// restoring returns the commands with which the old server accepts writes again.
func (s *switchover) restoring() string {
	return fmt.Sprintf("CONFIG SET %s %s, CONFIG SET %s %s", refusing[1].name, s.before[1], refusing[0].name, s.before[0])
}

// ask sends a command to a single server, and waits for the answer for a limited time.
func (p *Place) ask(words ...string) (resp.Value, error) { return p.nodes[0].ask(words...) }

func (n *node) ask(words ...string) (resp.Value, error) {
	_ = n.conn.SetDeadline(time.Now().Add(answerTime)) // fails only if closed; then the command fails too
	defer func() { _ = n.conn.SetDeadline(time.Time{}) }()
	return n.do(words...)
}

// askUntilAnswered is like ask, but reconnects and repeats the command if there is no reply.
func (p *Place) askUntilAnswered(pause time.Duration, words ...string) (v resp.Value, err error) {
	for range mostAsked {
		v, err = p.ask(words...)
		if err == nil || errors.As(err, new(resp.Error)) && !errors.Is(err, resp.ErrLoading) {
			return v, err
		}
		time.Sleep(pause)
		ctx, cancel := context.WithCancel(p.ctx) // canceling ctx closes the connection
		late := time.AfterFunc(answerTime, cancel)
		conn, failed := p.dial(ctx, p.nodes[0].addr)
		late.Stop()
		if failed == nil {
			_ = p.nodes[0].conn.Close()
			p.nodes[0].conn, p.nodes[0].Client = conn, resp.NewClient(conn)
		}
	}
	return v, err
}

func (n *node) replication() (map[string]string, error) {
	v, err := n.ask("INFO", "replication")
	return fields(v.Text), err
}

// awaitLast waits until the new server has stored all writes of the old server.
func (s *switchover) awaitLast(ctx context.Context) error {
	state, err := s.old.nodes[0].replication()
	if err != nil {
		return err
	}
	want, err := strconv.ParseInt(state["master_repl_offset"], 10, 64)
	if err != nil {
		return errors.New("the old server does not tell how much it has written")
	}
	ctx, done := context.WithTimeout(ctx, switchTime)
	defer done()
	for {
		next, err := s.next.Following()
		if err != nil {
			return err
		}
		if next.offset >= want {
			return nil
		}
		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return errors.New("interrupted")
			}
			return fmt.Errorf("%s is still %d bytes behind after %s", s.next.nodes[0].addr, want-next.offset, switchTime)
		case <-time.After(time.Millisecond):
		}
	}
}
