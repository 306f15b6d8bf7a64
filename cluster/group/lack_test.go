package group_test

import (
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/internal/journal"
)

// smallHost has no memory for a state while full is set.
type smallHost struct {
	journal.Host
	full    *atomic.Bool
	suspend func()
}

func (h smallHost) Restore(load func(journal.State) error) error {
	if load != nil && h.full.Load() {
		return &journal.LackError{Cause: journal.ErrNoMemory}
	}
	return h.Host.Restore(load)
}

// Freeze makes an image during whose snapshot the memory runs out, if full is set.
func (h smallHost) Freeze(now func()) (journal.Image, error) {
	image, err := h.Host.Freeze(now)
	if err == nil && h.full.Load() {
		image = exhaustingImage{image, h.suspend}
	}
	return image, err
}

type exhaustingImage struct {
	journal.Image
	suspend func()
}

func (i exhaustingImage) Write(w io.Writer) error {
	i.suspend()
	return i.Image.Write(w)
}

func TestLackOfMemoryEndsASnapshot(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		r := newTrio(t)
		defer r.close()
		lead := r.leader()
		r.nodes[lead].Put(t, "one")
		r.same()
		r.full.Store(true)
		err := r.nodes[(lead+1)%3].Group.Snapshot()
		if err == nil || !strings.Contains(err.Error(), journal.ErrNoMemory.Error()) {
			t.Errorf("the snapshot went on: %v", err)
		}
	})
}

func TestReplicaWithoutMemoryStillCommits(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		r := newTrio(t)
		defer r.close()
		lead := r.leader()
		at := (lead + 1) % 3
		small := r.nodes[at]
		r.nodes[lead].Put(t, "one")
		r.same()
		if err := small.Group.Snapshot(); err != nil {
			t.Fatal(err)
		}
		_ = small.Group.Close()
		r.full.Store(true)
		r.open(at)
		r.cut((lead + 2) % 3)
		r.nodes[lead].Put(t, "two")
		if small.Group.Lack() == nil || len(small.Words()) > 0 {
			t.Errorf("lack %v, state %v", small.Group.Lack(), small.Words())
		}
		r.heal()
		r.full.Store(false)
		small.Group.Retry()
		if got := r.same(); !slices.Equal(got, []string{"one", "two"}) {
			t.Errorf("the state is %v", got)
		}
	})
}

func TestSuspendedFollowerStillCommits(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		r := newTrio(t)
		defer r.close()
		lead := r.leader()
		leader, small := r.nodes[lead], r.nodes[(lead+1)%3]
		leader.Put(t, "one")
		r.same()
		leader.Group.Suspend(journal.ErrNoMemory)
		small.Group.Suspend(journal.ErrNoMemory)
		r.cut((lead + 2) % 3)
		leader.Put(t, "two")
		if leader.Group.Lack() != nil || small.Group.Lack() == nil || len(small.Words()) > 0 {
			t.Errorf("lacks %v and %v, the follower's state %v", leader.Group.Lack(), small.Group.Lack(), small.Words())
		}
		r.heal()
		small.Group.Retry()
		if got := r.same(); !slices.Equal(got, []string{"one", "two"}) {
			t.Errorf("the state is %v", got)
		}
	})
}
