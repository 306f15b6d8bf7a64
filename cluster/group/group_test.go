package group_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/grouptest"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/tests/suite"
)

// trio are three nodes that replicate one toy.
type trio struct {
	t      *testing.T
	nodes  []*grouptest.Host
	trans  []*raft.InmemTransport
	stores []memoryLogs
	snaps  []*raft.InmemSnapshotStore
	stall  stall
	full   atomic.Bool // see smallHost
}

func newTrio(t *testing.T) *trio { return newSlowTrio(t, 0) }

// newSlowTrio has disks that take some time.
func newSlowTrio(t *testing.T, sync time.Duration) *trio {
	r := &trio{t: t}
	var servers []raft.Server
	for i := range 3 {
		addr, trans := raft.NewInmemTransportWithTimeout(raft.ServerAddress(fmt.Sprintf("n%d", i)), 200*time.Millisecond)
		r.trans = append(r.trans, trans)
		r.stores = append(r.stores, memoryLogs{raft.NewInmemStore(), sync})
		r.snaps = append(r.snaps, raft.NewInmemSnapshotStore())
		servers = append(servers, raft.Server{ID: raft.ServerID(addr), Address: addr})
		r.nodes = append(r.nodes, grouptest.NewHost())
	}
	r.heal()
	for i := range 3 {
		r.open(i)
	}
	if err := r.nodes[0].Group.Raft().BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *trio) open(i int) {
	h := r.nodes[i]
	host := smallHost{h, &r.full, func() { h.Group.Suspend(journal.ErrNoMemory) }}
	g, err := group.Open(group.Options{
		Node: raft.ServerID(r.trans[i].LocalAddr()), Logs: r.stores[i], Stable: r.stores[i].InmemStore, Snapshots: r.snaps[i],
		Peers: plainTransport{r.trans[i], &r.stall}, Timing: group.DefaultTiming(), Host: host, Settled: h.Wake,
		Fatal: func(err error) { r.t.Errorf("node %d: %v", i, err) },
	})
	if err != nil {
		r.t.Fatal(err)
	}
	h.Group = g
	g.Start()
}

func (r *trio) close() {
	for _, h := range r.nodes {
		_ = h.Group.Close()
	}
	for _, t := range r.trans {
		_ = t.Close()
	}
}

// cut takes a node off the network.
func (r *trio) cut(i int) {
	for j, t := range r.trans {
		if j != i {
			t.Disconnect(r.trans[i].LocalAddr())
			r.trans[i].Disconnect(t.LocalAddr())
		}
	}
}

func (r *trio) heal() {
	for i, t := range r.trans {
		for j, o := range r.trans {
			if i != j {
				t.Connect(o.LocalAddr(), o)
			}
		}
	}
}

// leader waits for a node that leads, other than those excepted.
func (r *trio) leader(except ...int) int {
	for range 10000 {
		for i, h := range r.nodes {
			if h.Leads() && !slices.Contains(except, i) {
				return i
			}
		}
		<-time.After(10 * time.Millisecond)
	}
	r.t.Fatal("no leader")
	return 0
}

// same waits until all nodes have the same state, and returns it.
// Raft waits for up to 10.24 s before it tries a node again that was away, and as long again after each of the first answers.
func (r *trio) same() []string {
	var states [3][]string
	for range 6000 {
		for i, h := range r.nodes {
			states[i] = h.Words()
		}
		if slices.Equal(states[0], states[1]) && slices.Equal(states[1], states[2]) {
			return states[0]
		}
		<-time.After(10 * time.Millisecond)
	}
	r.t.Fatalf("the nodes differ:\n%v\n%v\n%v", states[0], states[1], states[2])
	return nil
}

// TestCloseWithCommittedEntriesOnTheirWay: Raft never tells the fate of what is committed and was not applied yet when it shuts down.
// A group ends in spite of it.
func TestCloseWithCommittedEntriesOnTheirWay(t *testing.T) {
	for range 8 { // Raft looks at one of two channels by chance
		nettest.Bubble(t, func(t *testing.T) {
			r := newTrio(t)
			defer r.close()
			h := r.nodes[r.leader()]
			h.Hold = make(chan struct{})
			var writers sync.WaitGroup
			for _, word := range []string{"applied", "queued"} {
				writers.Go(func() { _ = h.Write(word) })
				<-time.After(time.Second)
			}
			closed := make(chan error)
			go func() { closed <- h.Group.Close() }()
			<-time.After(time.Second)
			close(h.Hold)
			if err := <-closed; err != nil {
				t.Error(err)
			}
			writers.Wait()
		})
	}
}

func TestGroupReplicates(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		r := newTrio(t)
		defer r.close()
		h := r.nodes[r.leader()]
		for i := range 100 {
			if err := h.Write(fmt.Sprint("w", i)); err != nil {
				t.Fatal(err)
			}
		}
		if words, err := h.Read(1000); err != nil || len(words) != 100 {
			t.Errorf("%d words, %v", len(words), err)
		}
		if got := r.same(); len(got) != 100 || got[99] != "w99" {
			t.Errorf("state %v", got)
		}
	})
}

// TestDeposed: what a leader that was cut off carried out is refused, and gone from its state, once another leads; before that it is
// in doubt after five seconds, and reads there are never answered.
func TestDeposed(t *testing.T) {
	for _, late := range []bool{false, true} {
		t.Run(fmt.Sprintf("late=%v", late), func(t *testing.T) {
			nettest.Bubble(t, func(t *testing.T) {
				r := newTrio(t)
				defer r.close()
				old := r.leader()
				h := r.nodes[old]
				if err := h.Write("before"); err != nil {
					t.Fatal(err)
				}
				r.cut(old)
				<-time.After(20 * time.Millisecond) // what was under way is over: Raft's own proof of leadership counts old answers
				fates := make(chan error, 2)
				go func() { fates <- h.Write("lost") }()
				go func() {
					_, err := h.Read(1)
					fates <- err
				}()
				synctest.Wait()
				if got := h.Words(); !slices.Equal(got, []string{"before", "lost"}) {
					t.Fatalf("carried out in advance: %v", got)
				}
				next := r.leader(old)
				if err := r.nodes[next].Write("after"); err != nil {
					t.Fatal(err)
				}
				want := journal.ErrRefused
				if late {
					want = journal.ErrInDoubt
					<-time.After(6 * time.Second)
				}
				r.heal()
				got := []error{<-fates, <-fates}
				if !errors.Is(errors.Join(got...), want) || slices.Contains(got, nil) {
					t.Errorf("fates %v, want %v", got, want)
				}
				if got := r.same(); !slices.Equal(got, []string{"before", "after"}) {
					t.Errorf("state %v", got)
				}
				if !h.Group.Clean() {
					t.Error("the state is said not to be clean")
				}
			})
		})
	}
}

// TestSnapshots: one taken of a state with frames that are not committed waits for them; nodes that restart, or were away for
// longer than the log reaches back, start from it.
func TestGroupSnapshots(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		r := newTrio(t)
		defer r.close()
		lead := r.leader()
		away := (lead + 1) % 3
		r.cut(away)
		h := r.nodes[lead]
		var wait sync.WaitGroup
		for c := range 8 {
			wait.Go(func() {
				for i := range 700 {
					if err := h.Write(fmt.Sprintf("c%d-%d", c, i)); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		for range 5 {
			<-time.After(time.Millisecond)
			if err := h.Group.Snapshot(); err != nil {
				t.Error(err)
			}
		}
		wait.Wait()
		if err := h.Group.Snapshot(); err != nil {
			t.Error(err)
		}
		r.heal()
		want := r.same()
		if len(want) != 8*700 {
			t.Errorf("%d words", len(want))
		}
		for i := range 3 {
			_ = r.nodes[i].Group.Close() // Raft closes its transport
			r.nodes[i].Forget()
			r.open(i)
		}
		r.heal()
		if err := r.nodes[r.leader()].Write("last"); err != nil {
			t.Fatal(err)
		}
		if got := r.same(); !slices.Equal(got, append(want, "last")) {
			t.Errorf("%d words after the restart, want %d", len(got), len(want)+1)
		}
	})
}

// TestGroupUnderFaults: whatever is cut, what was done is in every state, in the order in which it was answered, and what was
// refused in none.
func TestGroupUnderFaults(t *testing.T) {
	suite.Long(t, "it simulates many faults")
	for seed := range suite.Scale[uint64](2, 1, 4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			nettest.Bubble(t, func(t *testing.T) { faults(t, seed) })
		})
	}
}

func faults(t *testing.T, seed uint64) {
	r := newTrio(t)
	defer r.close()
	rnd := rand.New(rand.NewPCG(seed, 1))
	stop := make(chan struct{})
	var mu sync.Mutex
	done, refused := map[string]bool{}, map[string]bool{}
	var wait sync.WaitGroup
	for c := range 6 {
		wait.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				case <-time.After(time.Duration(1+c) * time.Millisecond):
				}
				h := r.nodes[(c+i/50)%3]
				if seen, err := h.Read(100); err == nil {
					mu.Lock()
					for _, w := range seen {
						if refused[w] {
							t.Errorf("a read saw %s, which was refused", w)
						}
					}
					mu.Unlock()
				}
				word := fmt.Sprintf("c%d-%d", c, i)
				err := h.Write(word)
				mu.Lock()
				switch {
				case err == nil:
					done[word] = true
				case errors.Is(err, journal.ErrRefused):
					refused[word] = true
				}
				mu.Unlock()
			}
		})
	}
	for range 20 {
		<-time.After(time.Duration(rnd.IntN(1500)) * time.Millisecond)
		switch rnd.IntN(4) {
		case 0:
			r.cut(r.leader())
		case 1:
			r.cut(rnd.IntN(3))
		case 2:
			_ = r.nodes[rnd.IntN(3)].Group.Snapshot()
		}
		if rnd.IntN(2) == 0 {
			<-time.After(time.Duration(rnd.IntN(3000)) * time.Millisecond)
		}
		r.heal()
	}
	<-time.After(10 * time.Second)
	close(stop)
	wait.Wait()
	state := r.same()
	present := map[string]int{}
	for _, w := range state {
		present[w]++
	}
	for w := range done {
		if present[w] != 1 {
			t.Errorf("%s was done and is there %d times", w, present[w])
		}
	}
	for w := range refused {
		if present[w] != 0 {
			t.Errorf("%s was refused and is there", w)
		}
	}
	if len(done) < 500 {
		t.Errorf("only %d writes were done", len(done))
	}
}
