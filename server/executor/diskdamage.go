package executor

import (
	"context"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/machine"
)

// listDamage adds the damaged parts of a stream to the op of XDAMAGED. For a query it also adds the
// file names.
func listDamage(ex *Executor, c *call) error {
	op := &c.op
	o := c.shard.Machine.StreamAt(op.DB, op.Key)
	if o == nil || ex.options.Bundles == nil {
		return nil
	}
	byName := map[bundles.Name][]*bundles.DamageError{}
	for _, d := range ex.options.Bundles.Damaged() {
		byName[d.Name] = append(byName[d.Name], d)
	}
	for b := range o.Stream.AllBundles() {
		for _, d := range byName[b.Name] {
			op.IDs, op.Numbers = append(op.IDs, b.First), append(op.Numbers, int64(d.Block))
			if b.Delayed {
				op.N[machine.DamagedDelayedParts]++
			}
			if !op.Kind.Writes() {
				op.Args = append(op.Args, []byte(d.File))
			}
			if d.Block == bundles.Head {
				break
			}
		}
	}
	if op.Kind.Writes() && len(op.IDs) > 0 {
		ex.spill.DropsDamage()
		ex.options.Sooner()
	}
	return nil
}

// maxRewriteWait bounds the wait of RewriteDamaged.
const maxRewriteWait = 10 * time.Second

// RewriteDamaged waits until the bundles whose damaged entries were deleted have been rewritten,
// because a backup copies whole files. The caller does not hold the lock.
func (ex *Executor) RewriteDamaged(ctx context.Context) {
	ask := func(question func() bool) bool {
		ex.Lock()
		defer ex.Unlock()
		ex.options.Sooner()
		return question()
	}
	ctx, cancel := context.WithTimeout(ctx, maxRewriteWait)
	defer cancel()
	for busy := ask(ex.spill.RewriteDamaged); busy && ctx.Err() == nil; busy = ask(ex.spill.Rewriting) {
		time.Sleep(spill.Poll)
	}
}
