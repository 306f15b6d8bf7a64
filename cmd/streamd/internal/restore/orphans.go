package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
)

// An orphan is a single backup whose manifest is missing or damaged, so that its lineage is
// unknown.

// wrappingBytes is about what the file format or the encryption adds to a state.
const wrappingBytes = 1 << 10

// findOrphans fills c.orphans with those that have snapshots.
func (c *Catalog) findOrphans(ctx context.Context) error {
	numbers := slices.Clone(c.unfinished)
	for _, s := range c.singles {
		if s.Shards == nil && !errors.Is(s.Fault, aof.ErrVersion) {
			numbers = append(numbers, s.Number)
		}
	}
	slices.Sort(numbers)
	for _, number := range slices.Backward(numbers) {
		s, err := backup.OpenOrphan(ctx, c.target, number)
		if err != nil {
			return err
		}
		if s.Shards != nil {
			c.orphans = append(c.orphans, s)
		}
	}
	return nil
}

// checkOrphans refuses a plan whose whole lineage is younger than an orphan, because the orphan may
// be all that is left of the real server. A killed backup leaves no manifest either, so such an
// orphan counts only if it is much larger than the plan.
func (c *Catalog) checkOrphans(p *plan, r Request) error {
	first := p.lineage.records[0]
	for _, s := range c.orphans {
		if first.isEra() && s.AtMS >= first.FromMS || !first.isEra() && s.Number > first.single.Number {
			continue
		}
		cause := lacksManifest(s.Number)
		if damaged := c.single(s.Number); damaged != nil {
			cause = damaged.Fault.Error()
		} else if singleBytes(s) <= 2*p.bytes()+int64(len(s.Shards))*wrappingBytes {
			continue
		}
		if p.single() != nil {
			r = Request{Number: p.single().Number, AllowDamage: r.AllowDamage}
		} else {
			r.History = p.lineage.shortID()
		}
		reason := fmt.Errorf("%s may have unrelated histories: backup %d is older than all others, "+
			"and its server is unknown:%s", c.target, s.Number, listed([]string{cause, p.lineage.String()}))
		later := Offer{Request: r, About: fmt.Sprintf("history %s: %v", p.lineage.shortID(), p)}
		return &UnsureError{reason, []Offer{orphanOffer(s), later}}
	}
	return nil
}

// orphan returns the orphan with a number, or with 0 the newest. It returns nil if there is none.
func (c *Catalog) orphan(number int) *backup.Single {
	for _, s := range c.orphans {
		if number == 0 || s.Number == number {
			return s
		}
	}
	return nil
}

// offerOrphan adds the offer of c.orphan(number) to an error.
func (c *Catalog) offerOrphan(number int, err error) error {
	if s := c.orphan(number); s != nil {
		return &UnsureError{err, []Offer{orphanOffer(s)}}
	}
	return err
}

func orphanOffer(s *backup.Single) Offer {
	return Offer{
		Request: Request{Number: s.Number, AllowDamage: true},
		About:   fmt.Sprintf("backup %d without its manifest, from %d bytes", s.Number, singleBytes(s)),
	}
}

// orphanSource reads the snapshots of an orphan, which have checksums of their own.
func orphanSource(s *backup.Single) *Source {
	build := func(b *builder) error {
		b.note("warning: without the manifest, a lost shard would go unnoticed; found %s",
			cli.Count(int64(len(s.Shards)), "shard", "shards"))
		for at, sh := range s.Shards {
			m, err := b.load(sh.Bytes, func(w io.Writer) ([]bundles.Name, error) { return s.State(b.ctx, at, w) })
			if err != nil {
				return err
			}
			b.done(m, slots.All()) // divide then sorts the keys into shards
		}
		return nil
	}
	return &Source{
		origin: origin{target: s.Store},
		about:  fmt.Sprintf("backup %d in %s", s.Number, s.Store),
		build:  build,
		config: s.Config,
	}
}
