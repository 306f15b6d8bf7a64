package shard_test

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// log is a journal.Group that keeps frames and says what a test wants. A shard that stands alone uses it as a Journal.
type log struct {
	journal.Group // nil: what a test does not expect panics
	frames        [][]byte
	confirms      uint64
	ready, fate   error
}

func (l *log) Append(frame []byte) (uint64, error) {
	l.frames = append(l.frames, bytes.Clone(frame[journal.HeaderSize:]))
	return l.Written(), nil
}

func (l *log) Confirm() uint64 {
	l.confirms++
	return l.Written()
}

func (l *log) Written() uint64              { return uint64(len(l.frames)) + l.confirms }
func (l *log) Settled(uint64) (bool, error) { return true, l.fate }
func (l *log) Ready() error                 { return l.ready }
func (l *log) Err() error                   { return nil }
func (l *log) Clean() bool                  { return true }

func newShard(t *testing.T, replicated bool) (*shard.Shard, *log) {
	t.Helper()
	return newShardOver(t, machine.New(1), replicated)
}

func newShardOver(t *testing.T, m *machine.Machine, replicated bool) (*shard.Shard, *log) {
	t.Helper()
	st, _, err := settings.Load("", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	l := &log{}
	o := shard.Options{Machine: m, Settings: st, Logger: slog.New(slog.DiscardHandler), Lock: &sync.Mutex{}, Replicated: replicated}
	if replicated {
		o.Machine.Trace()
		sh := shard.New(o)
		sh.Join(l)
		return sh, l
	}
	o.Journal = l
	return shard.New(o), l
}

// set proposes SET k value and returns the reply.
func set(sh *shard.Shard, value string, nowMS int64) string {
	w := resp.Writer{}
	op := &machine.Op{Logged: machine.Logged{Kind: machine.Set, Key: []byte("k"), Args: [][]byte{[]byte(value)}}}
	sh.Propose(op, &w, nowMS)
	return string(w.Buf)
}

// TestAloneAndReplicated: what a shard promises in either case, before it leads and after.
func TestAloneAndReplicated(t *testing.T) {
	alone, l := newShard(t, false)
	if !alone.Leads() || alone.Writable() != nil || set(alone, "v", 1) != "+OK\r\n" || alone.Unconfirmed() {
		t.Error("a shard that stands alone does not lead")
	}
	seen := 0
	if index, doubt := alone.EndRound(&seen); index != 1 || doubt || len(l.frames) != 1 {
		t.Errorf("waits for %d, doubt %v, %d frames", index, doubt, len(l.frames))
	}
	if index, _ := alone.EndRound(&seen); index != 1 || l.confirms != 0 {
		t.Errorf("a round that changed nothing waits for %d, after %d confirmations", index, l.confirms)
	}
	l.fate = journal.ErrInDoubt
	if _, fate := alone.Settled(1); fate != shard.ErrInDoubt {
		t.Errorf("in doubt: %v", fate)
	}
	l.ready = journal.ErrNoSpace
	if err := alone.Writable(); err == nil || !strings.HasPrefix(err.Error(), "MISCONF ") {
		t.Errorf("with a full disk: %v", err)
	}

	sh, l := newShard(t, true)
	if sh.Leads() || sh.Writable() != resp.ErrClusterDown {
		t.Errorf("before it leads: leads %v, %v", sh.Leads(), sh.Writable())
	}
	sh.Lead(true, 1)
	frames := len(l.frames)
	if !sh.Leads() || sh.Writable() != nil || set(sh, "v", 1) != "+OK\r\n" || !sh.Unconfirmed() {
		t.Error("it does not lead")
	}
	if index, _ := sh.EndRound(&seen); index != sh.Due() || index != l.Written() || len(l.frames) != frames+1 {
		t.Errorf("waits for %d of %d, %d frames", index, l.Written(), len(l.frames))
	}
	sh.Show()
	if index, _ := sh.EndRound(&seen); index != l.Written() || l.confirms != 1 {
		t.Errorf("what was only read waits for %d of %d, after %d confirmations", index, l.Written(), l.confirms)
	}
	for fate, want := range map[error]string{journal.ErrInDoubt: string(shard.ErrUnknown), journal.ErrRefused: "TRYAGAIN "} {
		l.fate = fate
		if _, err := sh.Settled(1); err == nil || !strings.HasPrefix(err.Error(), want) || !sh.Lost(1) {
			t.Errorf("%v: %v, lost %v", fate, err, sh.Lost(1))
		}
	}
	l.ready = errors.New("broken")
	if err := sh.Writable(); err == nil || !strings.HasPrefix(err.Error(), "MISCONF ") {
		t.Errorf("with a broken log: %v", err)
	}
}

// TestKeepTogether: a frame that has become large is committed before the next op, but not between ops that belong together.
func TestKeepTogether(t *testing.T) {
	sh, l := newShard(t, false)
	large := strings.Repeat("x", 2<<20)
	sh.KeepTogether(true)
	for range 3 {
		set(sh, large, 1)
	}
	if len(l.frames) != 0 || !sh.FrameFull() {
		t.Errorf("%d frames within a transaction, full %v", len(l.frames), sh.FrameFull())
	}
	sh.KeepTogether(false)
	set(sh, "v", 1)
	if len(l.frames) != 1 || sh.FrameFull() || sh.Index() != 2 {
		t.Errorf("%d frames after it, full %v, index %d", len(l.frames), sh.FrameFull(), sh.Index())
	}
}

// TestExpireIsAnOp: keys expire by ops that a replica can carry out without a clock.
func TestExpireIsAnOp(t *testing.T) {
	sh, l := newShard(t, false)
	set(sh, "v", 1)
	sh.Propose(&machine.Op{Logged: machine.Logged{Kind: machine.ExpireAt, Key: []byte("k"), N: [4]int64{100}}}, nil, 1)
	if sh.ExpireDue(99) != 0 || sh.ExpireDue(100) != 1 || sh.Machine.Len(0) != 0 {
		t.Errorf("%d keys are left", sh.Machine.Len(0))
	}
	if err := sh.Commit(); err != nil {
		t.Fatal(err)
	}
	replica := machine.New(1)
	if err := replica.Replay(l.frames[0]); err != nil || replica.Digest() != sh.Machine.Digest() {
		t.Errorf("a replica has another state: %v", err)
	}
}
