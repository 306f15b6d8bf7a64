package peer

import (
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/nettest"
)

// TestSpareFollowerGetsBatches runs in simulated time, in which only syncs and pauses take any.
func TestSpareFollowerGetsBatches(t *testing.T) {
	const writes, quick = 100, sparePause / 10
	for _, ids := range [][]string{{"a", "b", "c"}, {"a", "b", "c", "d", "e"}} {
		nettest.Bubble(t, func(t *testing.T) {
			k := newPeerKit(t, ids...)
			disks, stores := k.onDisks()
			k.start()
			leader := k.leader()
			followers := k.others(leader.id)
			time.Sleep(time.Second)
			for _, id := range followers {
				slowSyncs(disks[id], quick)
			}
			// write returns the followers that have synced most entries one by one.
			write := func(when string, delay time.Duration) (needed []string) {
				before := map[string]int64{}
				for _, id := range followers {
					before[id] = stores[id].logs.Syncs().Count
				}
				began := time.Now()
				for range writes {
					if err := leader.apply(when); err != nil {
						t.Fatal(err)
					}
				}
				if late := time.Since(began) - writes*quick; late > delay {
					t.Errorf("%s: the writes were delayed by %v, want %v at most", when, late, delay)
				}
				for _, id := range followers {
					if stores[id].logs.Syncs().Count-before[id] > writes/4 {
						needed = append(needed, id)
					}
				}
				return needed
			}
			for _, transport := range *leader.net.groups.Load() {
				transport.Hurry()
			}
			if needed := write("hurried", 0); len(needed) != len(followers) {
				t.Errorf("only %v got each entry at once after Hurry", needed)
			}
			time.Sleep(hurryFor)
			for _, id := range followers[len(ids)/2:] {
				slowSyncs(disks[id], quick+time.Microsecond)
			}
			needed := write("dense", 0)
			if len(needed) != len(ids)/2 {
				t.Fatalf("%v of %v got each entry at once", needed, followers)
			}
			slowSyncs(disks[needed[0]], 10*sparePause)
			write("a needed follower is slow", sparePause+2*quick)
			slowSyncs(disks[needed[0]], 2*quick)
			write("it has recovered", quick)
			if got := k.sameLogs(); len(got) != 4*writes {
				t.Errorf("%d entries were applied, want %d", len(got), 4*writes)
			}
			k.stop()
			for _, s := range stores {
				if err := s.logs.Close(); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

func TestSparePauses(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		var p sparePauses
		expect := func(when string, want time.Duration) {
			began := time.Now()
			p.pause("a", began)
			if time.Since(began) != want {
				t.Errorf("%s: a pause of %v, want %v", when, time.Since(began), want)
			}
		}
		expect("the first entry", 0)
		expect("the second", sparePause)
		time.Sleep(2 * sparePause)
		expect("after a rest", 0)
		time.AfterFunc(sparePause/4, p.hurry)
		expect("a client begins to wait", sparePause/4)
		expect("a client has waited", 0)
	})
}
