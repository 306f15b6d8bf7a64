package coldreadtest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/tests/suite"
)

// The jobs of each tenant fill about one block, and the cache has room for half of the blocks.
const (
	tenants, jobs = 120, 128
	directories   = 9
)

func withTenants(t *testing.T, options string) *rig {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM %s", options)
	r.fill(tenants*jobs, func(i int) string { return fmt.Sprintf("k %d job %d data %s", i/jobs, i%jobs, payload) })
	return r
}

// holdEvery leaves each n-th entry pending, and returns how many these are.
func (r *rig) holdEvery(n int) (held int64) {
	for ids := r.read(n); len(ids) > 0; ids = r.read(n) {
		r.ack(ids[1:])
		held++
	}
	return held
}

// oneRound is the cost of one entry of each tenant. The attempts miss the directories, then the
// blocks, and maybe the rest of one block.
var oneRound = cost{4, tenants + directories + 2, (tenants + 2) * blockBytes}

func TestKeysLoadTheirBlocksTogether(t *testing.T) {
	suite.Long(t, "it works through several backlogs")
	for _, c := range []struct {
		option string
		count  int
	}{{"KEYTURNS", tenants}, {"KEYORDER", tenants}, {"KEYTURNS", 4}} {
		r := withTenants(t, "KEYFIELD k "+c.option+" yes")
		r.do("XCFGSET s DELETEACKED yes")
		r.catchUp()
		next := 0
		serve := func(count int) (ids []string) {
			reply := r.do("XREADGROUP GROUP g c COUNT %d STREAMS s >", count)
			var want strings.Builder
			for end := next + count; next < end; next++ {
				id := fmt.Sprint("1-", next%tenants*jobs+next/tenants)
				ids = append(ids, id)
				fmt.Fprintf(&want, "*2\r\n$%d\r\n%s\r\n*6\r\n", len(id), id)
				for _, text := range []string{"k", fmt.Sprint(next % tenants), "job", fmt.Sprint(next / tenants), "data", payload} {
					fmt.Fprintf(&want, "$%d\r\n%s\r\n", len(text), text)
				}
			}
			r.contains(reply, want.String())
			return ids
		}
		var first []string
		r.within(oneRound, func() { first = serve(tenants) })
		r.ack(first)
		// Without excerpts, each entry would take a read.
		r.within(cost{int64(3 * tenants * jobs / c.count), 7 * tenants, 7 * tenants * blockBytes}, func() {
			for next < tenants*jobs {
				r.ack(serve(c.count))
			}
		})
		r.contains(r.do("XLEN s"), ":0")
	}
}

func TestPendingEntriesLoadTheirBlocksTogether(t *testing.T) {
	r := withTenants(t, "")
	r.holdEvery(jobs)
	all := fmt.Sprintf("*%d\r\n", tenants)
	for _, command := range []string{
		"XAUTOCLAIM s g c 0 0 COUNT 1000", "XREADGROUP GROUP g c STREAMS s 0", "XREADGROUP GROUP g c CLAIM 5 STREAMS s >",
	} {
		r.nowMS += 10
		r.within(oneRound, func() { r.contains(r.do("%s", command), all) })
	}
	for _, options := range []string{"VISIBILITY 1s BACKOFF 0", "KEYFIELD k KEYORDER yes"} {
		r.do("XGROUP CFGSET s g %s", options)
		r.within(oneRound, r.catchUp) // the keys of pending entries
		r.nowMS += 2000
		r.within(oneRound, r.catchUp) // timeouts
		r.within(oneRound, func() { r.contains(r.do("XREADGROUP GROUP g c STREAMS s >"), all) })
	}
}

func TestStreamsLoadTheirBlocksTogether(t *testing.T) {
	const n = 50
	r, keys := newRig(t), ""
	for i := range n {
		r.do("XADD %d 1 f %d", i, i)
		r.do("XGROUP CREATE %d g 0", i)
		r.spill(fmt.Sprint(i))
		keys += fmt.Sprint(" ", i)
	}
	for command, id := range map[string]string{"XREAD": " 0", "XREADGROUP GROUP g c": " >"} {
		r.within(cost{3, 2 * n, n << 10}, func() { r.contains(r.do("%s STREAMS%s%s", command, keys, strings.Repeat(id, n)), "*50\r\n") })
	}
}

func TestIdleAutoClaimReadsNothing(t *testing.T) {
	r := withTenants(t, "")
	r.holdEvery(jobs)
	poll := func(deleted string) func() {
		return func() { r.contains(r.do("XAUTOCLAIM s g other 60000 0"), "0-0\r\n*0\r\n"+deleted) }
	}
	r.restart()
	r.within(cost{attempts: 1}, poll("*0"))
	r.do("XDEL s 1-%d", tenants*jobs-2) // now any entry may be gone, and one poll has to look
	r.within(oneRound, poll("*0"))
	r.do("XDEL s 1-1")
	r.within(cost{attempts: 1}, poll("*0"))
	r.do("XDEL s 1-256")
	r.do("XTRIM s MINID 1-1")
	r.within(oneRound, poll("*2\r\n$3\r\n1-0\r\n$5\r\n1-256"))
	r.within(cost{attempts: 1}, poll("*0"))
}

func TestTrimAckedReadsOnlyDividedBlocks(t *testing.T) {
	for _, limit := range []string{"MAXLEN 0", "MINID 2"} {
		r := withTenants(t, "")
		held := r.holdEvery(1500)
		// The last block is read too, and the node that reaches into it.
		r.within(cost{6, held + directories + 2, (held + directories) * blockBytes}, func() {
			r.contains(r.do("XTRIM s %s ACKED", limit), fmt.Sprint(":", tenants*jobs-held))
		})
		r.do("XADD s 3 f v")
		r.within(cost{3, directories, directories * blockBytes}, func() { r.contains(r.do("XTRIM s %s ACKED", limit), ":0") })
		r.contains(r.do("XRANGE s 1-1 + COUNT 1"), "1-1500")
	}
}

// The store may drop a part at any time, also between a prediction and its op, and between two ops
// of a follower's frame. The rig fails on the stall.
func TestRunKeepsItsParts(t *testing.T) {
	r := newRig(t)
	r.do("XGROUP CREATE s g 0 MKSTREAM")
	for range 20 {
		r.do("XADD s * f %s", payload)
	}
	read := r.parse("XREADGROUP GROUP g c COUNT 10 STREAMS s >")
	applyWithoutCache := func() {
		r.emptyCache()
		r.m.Apply(read, nil)
		r.replica.Apply(read, nil)
	}
	r.reader.Run(nil, nil, func() {
		op := machine.Op{Logged: machine.Logged{Kind: machine.StreamBundle, Key: []byte("s"), Flags: machine.BundleTail}}
		op.N[machine.BundleMostBytes] = 1 << 20
		r.m.Apply(&op, nil)
		r.replica.Apply(&op, nil)
		r.must(r.store.Flush(t.Context()))
		applyWithoutCache()
	})
	r.do("XRANGE s - +")
	r.reader.Run(r.reader.NewJob(), r.m, func() {
		if r.m.NeedsOf(read, r.nowMS) != machine.NeedsLoaded {
			t.Error("the blocks are not cached")
		}
		applyWithoutCache()
	})
}

// A start replays the turns without attempts.
func TestReplayOfTurnsKeepsExcerpts(t *testing.T) {
	r := withTenants(t, "KEYFIELD k KEYTURNS yes")
	r.m.UseBundles(shard.ReplaySource(r.store))
	r.within(cost{20, 2 * tenants, 2 * tenants * blockBytes}, func() {
		for range 20 {
			r.read(tenants)
		}
	})
}
