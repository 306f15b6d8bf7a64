package group_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/nettest"
)

// memoryLogs is an in-memory log.
type memoryLogs struct {
	*raft.InmemStore
	sync time.Duration // what it takes to store entries
}

func (l memoryLogs) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

func (l memoryLogs) StoreLogs(logs []*raft.Log) error {
	if l.sync > 0 {
		<-time.After(l.sync)
	}
	return l.InmemStore.StoreLogs(logs)
}

func (l memoryLogs) Entries(from, to uint64, fn func(*raft.Log) error) error {
	for i := from; i <= to; i++ {
		var log raft.Log
		if err := l.GetLog(i, &log); err != nil {
			return err
		}
		if err := fn(&log); err != nil {
			return err
		}
	}
	return nil
}

func (memoryLogs) Bytes() int64         { return 0 }
func (memoryLogs) SnapshotBytes() int64 { return 0 }

// plainTransport confirms leadership as Raft itself does.
type plainTransport struct {
	*raft.InmemTransport
	stall *stall
}

func (plainTransport) Bind(*raft.Raft) {}

func (plainTransport) Copied(raft.ServerID, uint64) (uint64, time.Time) { return 0, time.Time{} }
func (plainTransport) Watch(func())                                     {}

func (plainTransport) Handover() {}

func (p plainTransport) Confirm(ctx context.Context, r *raft.Raft) error {
	if p.stall.deaf.CompareAndSwap(true, false) {
		<-ctx.Done()
		return ctx.Err()
	}
	return r.VerifyLeader().Error()
}

// stall holds entries back while there is a channel, until that is closed. Heartbeats pass.
type stall struct {
	atomic.Pointer[chan struct{}]
	deaf atomic.Bool // the next that has to be shown to lead hears from nobody
}

func (s *stall) wait(m *raft.AppendEntriesRequest) {
	if until := s.Load(); until != nil && len(m.Entries) > 0 {
		<-*until
	}
}

func (p plainTransport) AppendEntries(id raft.ServerID, at raft.ServerAddress, m *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	p.stall.wait(m)
	return p.InmemTransport.AppendEntries(id, at, m, a)
}

func (p plainTransport) AppendEntriesPipeline(id raft.ServerID, at raft.ServerAddress) (raft.AppendPipeline, error) {
	pipeline, err := p.InmemTransport.AppendEntriesPipeline(id, at)
	return plainPipeline{pipeline, p.stall}, err
}

type plainPipeline struct {
	raft.AppendPipeline
	stall *stall
}

func (p plainPipeline) AppendEntries(m *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.stall.wait(m)
	return p.AppendPipeline.AppendEntries(m, a)
}

// TestStaysWithMuchUnderWay: a leader that cannot hand over, since what is under way is not replicated in time, goes on with all of it.
func TestStaysWithMuchUnderWay(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		r := newTrio(t)
		defer r.close()
		h := r.nodes[r.leader()]
		until := make(chan struct{})
		r.stall.Store(&until)
		var writers sync.WaitGroup
		want := []string{"w0", "w1", "w2", "w3"} // two entries on their way, and one that waits
		for _, word := range want {
			writers.Go(func() {
				if err := h.Write(word); err != nil {
					t.Errorf("%s: %v", word, err)
				}
			})
			synctest.Wait()
		}
		if err := h.Group.Transfer("", ""); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("handed over: %v", err)
		}
		<-time.After(time.Second)
		r.stall.Store(nil)
		close(until)
		writers.Wait()
		if err := r.nodes[r.leader()].Write("after"); err != nil {
			t.Error(err)
		}
		if got := r.same(); !slices.Equal(got, append(want, "after")) {
			t.Errorf("state %v", got)
		}
	})
}

// TestConfirmsAgain: whom a leader has asked whether it still leads may not be of the group any more. It asks again.
func TestConfirmsAgain(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		r := newTrio(t)
		defer r.close()
		h := r.nodes[r.leader()]
		r.stall.deaf.Store(true)
		read := make(chan error, 1)
		go func() {
			_, err := h.Read(1)
			read <- err
		}()
		select {
		case err := <-read:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Minute):
			t.Error("the read hangs")
		}
	})
}

// TestLeadsWithAllThatIsCommitted: what a leader answered before it was cut off is in the state of the next before that carries anything
// out, though its followers had not heard that it was committed.
func TestLeadsWithAllThatIsCommitted(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		r := newSlowTrio(t, 5*time.Millisecond) // so that nothing is committed in no time
		defer r.close()
		old := r.leader()
		<-time.After(100 * time.Millisecond) // the first term begins; the test is about later ones
		for i := range 5 {
			word := fmt.Sprint("answered", i)
			if err := r.nodes[old].Write(word); err != nil {
				t.Fatal(err)
			}
			r.cut(old)
			next := r.leader(old)
			if knew := r.nodes[next].BeganWith(); !slices.Contains(knew, word) {
				t.Errorf("a leader began without %s: %v", word, knew)
				return // what it does then is not for the others to follow
			}
			r.heal()
			r.same()
			old = r.leader()
		}
	})
}
