package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
)

// verifier is one run of Verify.
type verifier struct {
	*builder
	checked map[bundles.Name]error
	catalog *Catalog
}

// Verify restores all that a catalog has, and notes the outcomes. It returns the number of
// problems. Afterwards the catalog lists only what is whole.
func (c *Catalog) Verify(ctx context.Context, o Options) (problems int, err error) {
	if err := backup.RefusePlain(ctx, c.target); err != nil {
		return 0, err
	}
	shelf, err := openScratch(ctx, o.Scratch, origin{target: c.target})
	if err != nil {
		return 0, err
	}
	defer shelf.close()
	v := &verifier{builder: &builder{Options: o, bundleCache: shelf}, checked: map[bundles.Name]error{}, catalog: c}
	for _, s := range c.singles {
		if s.Fault != nil {
			continue
		}
		err := v.restore(c.onlySingle(s).source(Request{Number: s.Number}))
		if err == nil {
			_, err = s.Config(ctx)
		}
		if backup.LacksIdentity(err) {
			return 0, err
		}
		s.Exclude(err)
	}
	if c.history != nil {
		err = v.history(c.history)
	}
	return len(c.Faults()), errors.Join(err, ctx.Err())
}

// onlySingle returns a catalog with only one backup, so that its plan need not be compared with all
// others.
func (c *Catalog) onlySingle(s *backup.Single) *Catalog {
	one := []*backup.Single{s}
	return &Catalog{target: c.target, singles: one, lineages: lineagesOf(nil, one)}
}

// restore builds the states of a source, which checks their own digests.
func (v *verifier) restore(s *Source) error {
	v.reset()
	return s.run(v.builder, func() error {
		if s.plan.single() != nil { // a replay makes bundles that were never uploaded
			if err := v.checkBundles(); err != nil {
				return err
			}
		}
		var states []*machine.Machine
		var keys int64
		for _, sh := range v.shards {
			states = append(states, sh.Machine)
			for db := range sh.Databases() {
				keys += sh.Len(db)
			}
		}
		v.note("restored %v: keys %d, digest %x", s, keys, machine.DigestAll(states...))
		return nil
	})
}

// checkBundles verifies the bundles of the states in the target, each only once in a run.
func (v *verifier) checkBundles() error {
	names := slices.Collect(maps.Keys(v.used()))
	step := v.Progress.Start("verified", "bundles", int64(len(names)))
	defer step.Stop()
	results := make([]error, 0, len(names))
	var mu sync.Mutex // guards v.checked and results
	if err := backup.Each(names, func(_ int, name bundles.Name) error {
		mu.Lock()
		err, known := v.checked[name]
		mu.Unlock()
		step.Add(1)
		if !known {
			if err = backup.CheckBundle(v.ctx, v.from.target, name); err != nil && LostBundle(err) == nil {
				return err
			}
		}
		mu.Lock()
		defer mu.Unlock()
		v.checked[name], results = err, append(results, err)
		return nil
	}); err != nil {
		return err
	}
	return errors.Join(results...)
}

func (v *verifier) history(h *backup.History) error {
	step := v.Progress.Start("verified", progress.Bytes, 0)
	err := h.CheckChanges(v.ctx, step.Add)
	if err == nil {
		err = h.CheckConfigs(v.ctx)
	}
	step.Stop()
	if err != nil {
		return err
	}
	digests := map[*backup.Base][20]byte{}
	for _, base := range h.Bases() {
		v.reset()
		m, err := v.loadBase(base)
		if err == nil {
			digests[base], err = m.Digest(), v.checkBundles()
		}
		if err := excludeBase(v.ctx, h, base, err); err != nil {
			return err
		}
	}
	for _, p := range h.Proofs() {
		if err := bundles.Catch(func() error { return v.prove(p, digests[p.Next]) }); err != nil && !exclude(v.ctx, h, err) {
			return err
		}
	}
	if len(h.Spans()) == 0 {
		v.catalog.findings = append(v.catalog.findings, new(backup.GapError))
	}
	for _, l := range v.catalog.lineages {
		for _, span := range l.summary().Spans {
			if err := v.restore(v.catalog.only(l).source(Request{UntilMS: span.UntilMS})); err != nil {
				return err
			}
		}
	}
	return nil
}

// prove replays the changes between two snapshots, and checks that the result equals the second.
func (v *verifier) prove(p backup.Proof, want [20]byte) error {
	v.reset()
	if err := v.replayTracks(p.Track); err != nil {
		return err
	}
	if got := v.shards[0].Digest(); got != want {
		v.catalog.findings = append(v.catalog.findings,
			fmt.Errorf("the changes after %s give the digest %x, but %s has %x", p.Track.Base.Name, got, p.Next.Name, want))
	} else {
		v.note("replayed up to %s: the digests are equal", p.Next.Name)
	}
	return nil
}
