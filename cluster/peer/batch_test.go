package peer

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/nettest"
)

// compactedLog has lost its entries up to a snapshot's end, for which it has a placeholder.
type compactedLog struct {
	Log
	end uint64
}

func (l compactedLog) FirstIndex() (uint64, error) { return l.end + 1, nil }

func (l compactedLog) GetLog(index uint64, out *raft.Log) error {
	if index == l.end {
		*out = raft.Log{Index: index, Type: raft.LogNoop}
		return nil
	}
	return l.Log.GetLog(index, out)
}

func TestBatch(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a")
		_, stores := k.onDisks()
		k.start()
		defer func() { _ = stores["a"].logs.Close() }()
		defer k.stop()
		leader := k.leader()
		var log Log
		for _, transport := range *leader.net.groups.Load() {
			log = transport.log
		}
		var all []*raft.Log
		for range 100 {
			e := new(raft.Log)
			if err := errors.Join(leader.apply(strings.Repeat("v", 100)), log.GetLog(leader.raft.LastIndex(), e)); err != nil {
				t.Fatal(err)
			}
			all = append(all, e)
		}
		for name, c := range map[string]struct {
			log               Log
			given, room, want int // in entries
		}{
			"not full":          {log, 5, 1000, 5},
			"to the log's end":  {log, raftBatchEntries, 1000, 100},
			"extended by bytes": {log, raftBatchEntries, 40, 40},
			"cut by bytes":      {log, raftBatchEntries, 3, 3},
			"one large entry":   {log, raftBatchEntries, 0, 1},
			"to a placeholder":  {compactedLog{log, all[30].Index}, raftBatchEntries, 1000, 30},
			"a placeholder":     {compactedLog{log, all[2].Index}, 5, 1000, 0},
		} {
			transport := &Transport{log: c.log, net: &Net{limits: Limits{AppendBytes: c.room * wireSize(all[0])}}}
			transport.Bind(leader.raft)
			given := make([]*raft.Log, c.given)
			for i := range given {
				given[i] = new(raft.Log)
				_ = c.log.GetLog(all[i].Index, given[i]) // it was read above
			}
			got, err := transport.batch(given)
			if len(got) != c.want || (err != nil) != (c.want == 0) || c.want > 0 && got[c.want-1].Index != all[c.want-1].Index {
				t.Errorf("%s: %d entries, want %d: %v", name, len(got), c.want, err)
			}

			for i := range given { // as a lean log had them, before any compaction
				given[i] = &raft.Log{Index: all[i].Index, Term: all[i].Term}
			}
			filled, err := transport.batch(given)
			if !reflect.DeepEqual(filled, got) || (err != nil) != (c.want == 0) {
				t.Errorf("%s: lean entries become %d others: %v", name, len(filled), err)
			}
		}
	})
}

// TestBusyFollowers: the leader stays while its followers sync slowly, but commits nothing before
// they have. It steps down if their disks stall.
func TestBusyFollowers(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		disks, stores := k.onDisks()
		k.start()
		leader := k.leader()
		time.Sleep(time.Second)
		for _, syncTime := range []time.Duration{maxBusy / 2, 2 * maxBusy} {
			for _, id := range k.others(leader.id) {
				slowSyncs(disks[id], syncTime)
			}
			began := time.Now()
			err := leader.apply("entry")
			if took := time.Since(began); (err == nil) != (syncTime < maxBusy) || took < min(syncTime, maxBusy) {
				t.Errorf("with syncs of %v the entry took %v: %v", syncTime, took, err)
			}
		}
		for _, disk := range disks {
			disk.SetHook(nil)
		}
		k.stop()
		for _, s := range stores {
			_ = s.logs.Close()
		}
	})
}
