package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// Source is a backup that was opened. It can be restored once.
type Source struct {
	Tally // after a restore
	origin
	about    string
	build    func(*builder) error // nil for a target
	file     *aof.SnapshotReader
	ancestry backup.Origin // origin for a server that is restored from a file or directory
	// config returns the users and settings of a Source without a catalog. It may be nil.
	config func(context.Context) (backup.Config, error)

	catalog *Catalog // set only for a target
	request Request
	chosen  bool  // the user has named the moment
	plan    *plan // plan of the last run
}

// String describes what was restored, and the time of that state.
func (s *Source) String() string {
	switch p := s.plan; {
	case s.catalog == nil:
		return s.about
	case p == nil:
		return s.target.String()
	case p.newestMS() > p.ms:
		return fmt.Sprintf("%s at %s, some shards up to %s", s.target, ShowMoment(p.ms), ShowMoment(p.newestMS()))
	case p.single() != nil:
		return fmt.Sprintf("%v in %s, from %s%s", p.record, s.target, p.single().Source, written(p.single().Created))
	default:
		return fmt.Sprintf("%s at %s", s.target, ShowMoment(p.ms))
	}
}

// Continuous reports whether the Source is a target with a continuous backup.
func (s *Source) Continuous() bool { return s.catalog != nil && s.catalog.history != nil }

// newOrigin returns the origin of a server with the restored state.
func (s *Source) newOrigin() backup.Origin {
	if s.catalog == nil {
		return s.ancestry
	}
	from := cmp.Or(s.plan.record, s.plan.lineage.last((*record).isEra))
	return backup.Origin{Lineage: cmp.Or(from.Lineage, from.Cluster, from.Owner, s.plan.lineage.root), RestoredMS: s.plan.newestMS()}
}

// Close closes the files that the Source has opened.
func (s *Source) Close() {
	if s.files != nil {
		s.files.Close()
	}
	if s.file != nil {
		_ = s.file.Close() // it was only read
	}
}

func written(t time.Time) string { return ", written " + cli.UTC(t) }

func slotsOf(ranges []facts.SlotRange) (own slots.Set) {
	for _, r := range ranges {
		own = append(own, slots.Range{First: r.From, Last: r.To})
	}
	return own
}

// With opens a backup of any kind, and closes it after use.
func With(ctx context.Context, path string, access *storage.Access, r Request, report Report, use func(*Source) error) error {
	var from *Source
	info, err := os.Stat(path)
	_, r.Number = backup.Locate(path)
	switch isTarget := storage.IsTarget(path); {
	case !isTarget && err != nil:
	case (r.UntilMS != 0 || r.EachShard || r.History != "") && (!isTarget || r.Number != 0):
		return cli.Usagef("this backup has only one state: --until, --deleted, " +
			"--history and --each-shard need the backup-target of a server")
	case isTarget:
		var target objects.Store
		if target, _, err = access.Open(path); err == nil {
			defer target.Close()
			err = WithVersions(ctx, target, report, func() (err error) {
				from, err = Open(ctx, target, r, report)
				return err
			})
		}
	case info.IsDir():
		from, err = openDirectory(path)
	default:
		if err = storage.WantKind(path, storage.Snapshot); err == nil {
			from, err = openFile(path)
		}
	}
	if err != nil {
		return err
	}
	defer from.Close()
	return use(from)
}

// openFile opens a snapshot, or a file of `streamd cluster backup`.
func openFile(path string) (*Source, error) {
	s := new(Source)
	shards, err := s.readContents(path)
	if err != nil {
		s.Close()
		return nil, err
	}
	s.about = path + written(s.file.Info().Created())
	s.build = func(b *builder) error {
		if err := b.loadAll(shards, func(at int, w io.Writer) ([]bundles.Name, error) {
			names, err := backup.CopyState(w, io.LimitReader(s.file, shards[at].Bytes))
			if err == nil && len(names) > 0 {
				err = bundles.NeededError(len(names))
			}
			return nil, err
		}); err != nil {
			return err
		}
		n, err := io.Copy(io.Discard, s.file) // the end has the digest
		if err == nil && n > 0 {
			err = fmt.Errorf("the backup has %d unexpected bytes after its last shard", n)
		}
		return err
	}
	return s, nil
}

// readContents opens s.file, and reads up to its first state.
func (s *Source) readContents(path string) (_ []cluster.BackupShard, err error) {
	if s.file, err = aof.OpenSnapshot(aof.OS(), path); err != nil {
		return nil, err
	}
	if contents, err := cluster.ReadBackup(s.file); err == nil {
		s.ancestry = backup.Origin{Lineage: contents.Cluster, RestoredMS: s.file.Info().Created().UnixMilli()}
		return contents.Shards, nil
	} else if !errors.Is(err, cluster.ErrNoBackup) {
		return nil, err
	}
	s.Close()
	if s.file, err = aof.OpenSnapshot(aof.OS(), path); err != nil {
		return nil, err
	}
	var shard cluster.BackupShard
	if s.file.Info().Term > 0 {
		shard, err = cluster.ReadShardSnapshot(s.file)
	} else {
		shard.Bytes, err = s.file.BodySize()
	}
	shard.Slots = []facts.SlotRange{{From: 0, To: slots.Count - 1}}
	return []cluster.BackupShard{shard}, err
}
