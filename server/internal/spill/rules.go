package spill

import (
	"time"

	"github.com/streamd/streamd/server/machine"
)

// rules are the sizes and times by which a Spiller works.
type rules struct {
	bundleBytes    int64         // size of a full bundle
	minNormalBytes int64         // size of the smallest bundle that is made while memory is plentiful
	minBytes       int64         // the smallest size while memory is short
	idleAfter      time.Duration // a stream without additions for this long is bundled completely
	lookBytes      int           // clients add this much between two steps at most

	smallBytes  int64         // bundles below this size are joined
	joinCount   int           // this many small neighbours are worth joining
	sparseAfter time.Duration // a half empty bundle is rewritten if it stays the same for this long
	scanEvery   time.Duration

	dueSoon    time.Duration // delayed entries that are due within this time stay in memory
	maxOverlap int           // bundles of delayed entries are merged if more have entries for one time

	// eager means that no entry may stay in memory, and that a step does all work and waits for
	// the files.
	eager bool
}

var usualRules = rules{
	bundleBytes: 4 << 20, minNormalBytes: machine.LeastBundleBytes, minBytes: machine.MinBundleBytes,
	idleAfter: 30 * time.Second, lookBytes: 1 << 20,
	smallBytes: 256 << 10, joinCount: 8, sparseAfter: time.Minute, scanEvery: 10 * time.Second,
	dueSoon: 5 * time.Second, maxOverlap: 64,
}

// tinyRules are those of settings.SetTinyBundles.
var tinyRules = rules{
	bundleBytes: 2 << 10, minNormalBytes: 1, minBytes: 1, smallBytes: 256, joinCount: 3, maxOverlap: 4, eager: true,
}
