package restore

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
)

// Directory describes the data directory to make.
type Directory struct {
	Path        string
	Cluster     bool // for the first node of a new cluster
	Shards      int  // number of shards of the new cluster; 0: as in the backup
	AllowDamage bool // bundles may be damaged or missing

	Users, Settings bool // also restore the users and the settings of the backup
}

// ToDirectory makes a data directory. For a cluster it returns the identity of the node. After an
// error, no server starts in the directory, and the next call goes on with its bundles.
func (s *Source) ToDirectory(ctx context.Context, d Directory, o Options) (id store.Identity, err error) {
	site, err := openStagedDir(aof.OS(), d.Path)
	if err != nil {
		return id, err
	}
	defer site.close()
	config, err := s.readConfig(ctx, d)
	if err != nil {
		return id, err
	}
	o.Databases = max(o.Databases, config.databases())
	shelf, err := openShelf(ctx, d.Path, s.origin, bundles.Options{})
	if err != nil {
		return id, err
	}
	defer shelf.close()
	shelf.allowDamage = d.AllowDamage
	b := &builder{Options: o, bundleCache: shelf}
	if !d.Cluster {
		d.Shards = 1
	}
	if err := s.run(b, func() error {
		if s.chosen {
			if err := b.stopFollowing(); err != nil {
				return err
			}
		}
		if err := b.divide(cmp.Or(d.Shards, len(b.shards))); err != nil {
			return err
		}
		return b.complete(o.Report)
	}); err != nil {
		return id, err
	}
	if config, err = s.readConfig(ctx, d); err != nil { // damage may have changed the plan
		return id, err
	}
	s.noteFaults(o.Report)
	limits := newLimits(o)
	for _, sh := range b.shards {
		limits.assessState(sh.Machine)
	}
	s.Tally = limits.Tally
	if err := limits.conclude(o.Report); err != nil {
		return id, err
	}
	step := o.Progress.Start("wrote", progress.Bytes, 0)
	defer step.Stop()
	write := func(at int, w io.Writer) error {
		return bundles.Catch(func() error {
			b.shards[at].BeginAnew(len(b.shards) > 1, d.Cluster)
			return Encode(ctx, b.shards[at].Freeze(), io.MultiWriter(w, step))
		})
	}
	if d.Cluster {
		id, err = store.NewFromStates(aof.OS(), site.staging(), len(b.shards), write)
	} else {
		_, err = aof.Begin(site.staging(), aof.OS(), func(w io.Writer) error { return write(0, w) })
	}
	if origin := s.newOrigin(); err == nil && origin.Lineage != "" {
		err = backup.SaveOrigin(aof.OS(), site.staging(), origin)
	}
	if err != nil {
		return id, err
	}
	if err := config.write(site.staging(), o.Report); err != nil {
		return id, err
	}
	return id, site.commit()
}

// stopFollowing turns replication from a Redis off. Otherwise the restored server would fetch all
// later changes, and lose the restored moment.
func (b *builder) stopFollowing() error {
	for _, sh := range b.shards {
		if !sh.Follows() {
			continue
		}
		was := sh.Source()
		if was.Partial {
			return fmt.Errorf("at that moment the server had copied only some keys from %s: choose another moment",
				was.Addr)
		}
		var op machine.Op
		machine.SourceOp(&op, &was, &machine.Source{})
		op.AtMS = sh.AtMS()
		if err := sh.Replay(machine.AppendOp(nil, &op)); err != nil {
			return err
		}
		b.note("the server followed %s; the restored one does not, unless you set replicaof", was.Addr)
	}
	return nil
}

// Encode writes a snapshot in steps, so that it is never in memory as a whole.
func Encode(ctx context.Context, image *machine.Image, w io.Writer) error {
	return bundles.Catch(func() error {
		e := machine.NewEncoder(w, image)
		var keys machine.Taken
		for done := false; !done; {
			done = image.Step(4096)
			image.Take(&keys)
			if err := cmp.Or(e.Objects(&keys), ctx.Err()); err != nil {
				return err
			}
		}
		return e.Close()
	})
}
