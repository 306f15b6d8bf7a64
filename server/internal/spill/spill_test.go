package spill

import (
	"testing"
	"time"

	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/stream"
)

const mb = 1 << 20

func TestMemoryInForce(t *testing.T) {
	for _, c := range []struct{ setting, maxMemory, process, others, want int64 }{
		{0, 900 * mb, 0, 0, 0},
		{256 * mb, 0, 0, 0, 256 * mb},
		{256 * mb, 400 * mb, 0, 100 * mb, 200 * mb},
		{256 * mb, 400 * mb, 0, 500 * mb, minMemory},
		{settings.Auto, 900 * mb, 3000 * mb, 0, 300 * mb},
		{settings.Auto, 0, 3000 * mb, 0, 1000 * mb},
		{settings.Auto, 0, 150 * mb, 0, minAuto},
		{settings.Auto, 0, 0, 0, unknownAuto},
	} {
		if got := fitted(streamMemory(c.setting, c.maxMemory, c.process), c.maxMemory, c.others); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestSparseForAMinute(t *testing.T) {
	var r rewrites
	for _, c := range []struct {
		seconds, live int64
		want          bool
	}{{0, 51, false}, {100, 51, false}, {110, 50, false}, {160, 49, false}, {210, 49, false}, {220, 49, true}} {
		r.begin(&usualRules, time.Duration(c.seconds)*time.Second, 0, nil)
		if r.staysSparse(stream.BundleInfo{Entries: c.live, DataBytes: c.live, StoredBytes: 100}) != c.want {
			t.Errorf("wrong at %+v", c)
		}
	}
}

func TestSnapshotAfterReads(t *testing.T) {
	var cost replayCost
	for _, c := range []struct {
		readMB, saves, changes int64
		want                   bool
	}{{700, 0, 1, false}, {800, 0, 0, false}, {800, 0, 1, true}, {900, 0, 1, false}, {1700, 1, 1, false}, {2500, 1, 1, true}} {
		if cost.due(c.readMB*mb/readBytes, c.saves, c.changes, 100*mb) != c.want {
			t.Errorf("wrong at %+v", c)
		}
	}
}

func TestBestRewritesComeFirst(t *testing.T) {
	r := rewrites{rules: &usualRules, queue: []run{
		{key: "c", size: runSize{count: 8}},
		{key: "b", size: runSize{count: maxJoined}},
		{key: "a", size: runSize{count: 1}, wasteful: true},
	}}
	r.finish()
	if r.queue[0].key+r.queue[1].key+r.queue[2].key != "abc" {
		t.Errorf("got %+v", r.queue)
	}
}
