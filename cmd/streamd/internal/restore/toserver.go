package restore

import (
	"context"
	"fmt"
	"strings"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/stream"
)

// ToServer sends the chosen keys. Choice.Deleted needs a Request with UntilMS.
func (s *Source) ToServer(ctx context.Context, to *Sender, c Choice, o Options) error {
	shelf, err := openScratch(ctx, o.Scratch, s.origin)
	if err != nil {
		return err
	}
	defer shelf.close()
	b := &builder{Options: o, bundleCache: shelf, choice: &c}
	if err := s.findKeys(b); err != nil {
		return err
	}
	s.noteFaults(o.Report)
	if lacking := c.unmatched(b.keys); lacking != nil {
		hint := ""
		if s.Continuous() {
			hint = " at that moment: give an earlier one with --until, or find deleted streams with --deleted"
		}
		return fmt.Errorf("nothing was changed: no key matches '%s'%s", strings.Join(lacking, "' or '"), hint)
	}
	shelf.spareDelayed(b.keys)
	limits := newLimits(o)
	err = to.sendAll(b.keys, limits)
	s.Tally = limits.Tally
	return err
}

// findKeys fills b.keys with those of b.choice.
func (s *Source) findKeys(b *builder) (err error) {
	if s.catalog != nil && s.request.UntilMS != 0 {
		if err := s.catalog.refuseAbandoned(s.request); err != nil {
			return err
		}
	}
	if b.choice.Deleted {
		b.keys, err = s.deleted(b)
		return err
	}
	if err := s.run(b, func() error { return b.checkBundlesOf(b.keys) }); err != nil {
		return err
	}
	b.note("read the state of %v", s)
	return nil
}

func bundlesOf(s *stream.Stream) (names []bundles.Name) {
	for b := range s.AllBundles() {
		names = append(names, b.Name)
	}
	return names
}

// checkBundlesOf finds damage in a target before the server has got anything.
func (b *builder) checkBundlesOf(keys []*Key) error {
	var names []bundles.Name
	for _, k := range keys {
		if b.from.target != nil && k.mayHaveBundles() {
			names = append(names, bundlesOf(k.image().Stream)...)
		}
	}
	step := b.Progress.Start("verified", "bundles", int64(len(names)))
	defer step.Stop()
	err := backup.Each(names, func(_ int, name bundles.Name) error {
		step.Add(1)
		if b.Has(name) {
			return nil
		}
		return backup.CheckBundle(b.ctx, b.from.target, name)
	})
	if LostBundle(err) != nil {
		return fmt.Errorf("%w. With --allow-damage, a directory gets all other entries", err)
	}
	return err
}
