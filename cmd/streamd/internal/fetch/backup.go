// Package fetch takes a backup of a running server or cluster over its client port.
package fetch

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// Backup is one run of streamd backup.
type Backup struct {
	*connect.Conn
	Quick bool // trust the bundles in the store if their length is right
	Users bool // also back up users and settings
	Out   io.Writer
	Line  *progress.Line
	Warn  func(text string) // needed by ToStore

	target *backup.Writer
	parts  []*backupPart

	fetched, fetchedBytes, replaced atomic.Int64 // counters of bundles
}

// ToStore adds a backup to a directory or bucket.
func (r *Backup) ToStore(store objects.Store) (err error) {
	if _, err := r.Do("XBACKUP", "END", "none"); err != nil { // before anything is made in the store
		if connect.UnknownCommand.In(err) {
			err = cmp.Or(r.NotStreamd(), fmt.Errorf("%s runs a streamd before 0.4.0: back it up with "+
				"BGSAVE, or with `streamd cluster backup`", r.Addr))
		}
		return err
	}
	var config backup.Config
	if r.Users {
		if config, err = r.fetchConfig(); err != nil {
			return err
		}
	}
	if r.target, err = backup.Create(r.Context(), store, time.Now()); err != nil {
		return err
	}
	defer r.close()
	if err := r.begin(); err != nil {
		return err
	}
	if r.parts[0].from.export.Encrypts && !backup.Encrypts(store) {
		r.Warn("the server has a backup-recipient, but this backup is not encrypted: " +
			"give --backup-recipient and a new target")
	}
	r.target.Source, r.target.Cluster = r.Addr, r.parts[0].from.export.Cluster
	for _, p := range r.parts {
		if e := p.from.export; r.target.Origin.RestoredMS == 0 && e.Lineage != "" {
			r.target.Origin = backup.Origin{Lineage: e.Lineage, RestoredMS: e.RestoredMS}
		}
		if err := objects.Resend(func() error { return r.fetchState(p) }); err != nil {
			return err
		}
		if err := r.fetchBundles(p); err != nil {
			return err
		}
		_ = p.Close() // the node may delete these files now
	}
	if r.Users {
		if err := r.target.AddConfig(config); err != nil {
			return err
		}
	}
	if err := storage.Commit(r.Line, r.target); err != nil {
		return err
	}
	return r.report(store.String())
}

func (r *Backup) close() {
	closeParts(r.parts)
	r.target.Close()
}

func closeParts(parts []*backupPart) {
	for _, p := range parts {
		_ = p.Close() // or else the server gives it up after a minute
	}
}

// begin makes all shards write their snapshots before the first is fetched, so that the snapshots
// are close in time.
func (r *Backup) begin() error {
	shown := r.Line.Start("the server has written", "snapshots", 0)
	defer shown.Stop()
	p, err := beginPart(r.To(r.Addr), []string{"XBACKUP"})
	if err == nil {
		r.parts = append(r.parts, p)
	}
	if !connect.NeedsShard.In(err) {
		return err
	}
	r.parts, err = r.beginShards(shown, "XBACKUP")
	return err
}

const (
	// A backup begins again, after splitPause, if a shard was split between two snapshots.
	maxAttempts = 10
	splitPause  = time.Second
)

// beginShards returns snapshots that have each slot exactly once.
func (r *Backup) beginShards(shown *progress.Step, command ...string) ([]*backupPart, error) {
	for range maxAttempts {
		s, err := clusterctl.Status(r.Conn)
		if err != nil {
			return nil, err
		}
		if len(s.Shards) == 0 {
			return nil, fmt.Errorf("%s is not in a cluster yet", r.Addr)
		}
		if s.Standalone && !holdsAllShards(s) {
			return nil, connect.NeedsNodes(r.Addr, "a backup of shards that the node behind it lacks")
		}
		var parts []*backupPart
		for i := range s.Shards {
			p, err := r.beginShard(s, &s.Shards[i], command...)
			if err != nil {
				closeParts(parts)
				return nil, fmt.Errorf("shard %d: %w", i+1, err)
			}
			parts = append(parts, p)
			shown.Add(1)
		}
		if haveEachSlotOnce(parts) {
			return parts, nil
		}
		closeParts(parts)
		time.Sleep(splitPause)
	}
	return nil, errors.New("shards are being split: run the backup again when that has ended")
}

// holdsAllShards reports whether the node that has sent s has a replica of each shard.
func holdsAllShards(s *admin.ClusterStatus) bool {
	for _, sh := range s.Shards {
		if !slices.ContainsFunc(sh.Replicas, func(r admin.ClusterStatusReplica) bool { return r.Node == s.Self }) {
			return false
		}
	}
	return true
}

// beginShard asks the voters of a shard in turn: followers first, whose disks have less to do.
func (r *Backup) beginShard(s *admin.ClusterStatus, sh *admin.ClusterStatusShard, command ...string) (p *backupPart, err error) {
	if s.Standalone { // only this node is reachable; as a follower it catches up first
		return beginPart(r.To(r.Addr), command, sh.ID)
	}
	err = errors.New("no replica of the shard is online")
	for _, leader := range []bool{false, true} {
		for _, replica := range sh.Replicas {
			i := slices.IndexFunc(s.Nodes, func(n admin.ClusterStatusNode) bool { return n.ID == replica.Node && n.Health == "online" })
			if err != nil && i >= 0 && replica.Votes && (replica.Node == sh.Leader) == leader {
				p, err = beginPart(r.To(clusterctl.NodeAddr(r.Conn, s, &s.Nodes[i])), command, sh.ID)
			}
		}
	}
	return p, err
}

func haveEachSlotOnce(parts []*backupPart) bool {
	left := slots.All()
	for _, p := range parts {
		for _, r := range p.shard.Slots {
			own := slots.Range{First: int(r.From), Last: int(r.To)}
			if !left.Covers(own) {
				return false
			}
			left = left.Without(own)
		}
	}
	return left.Len() == 0
}

// verb returns the text of the progress line, which names the shard if there are several.
func (r *Backup) verb(p *backupPart, verb string) string {
	if len(r.parts) == 1 {
		return verb
	}
	return fmt.Sprintf("shard %d of %d: %s", slices.Index(r.parts, p)+1, len(r.parts), verb)
}

func (r *Backup) fetchState(p *backupPart) error {
	shown := r.Line.Start(r.verb(p, "copied"), progress.Bytes, p.from.export.Bytes)
	defer shown.Stop()
	if _, err := p.rewind(); err != nil {
		return err
	}
	names, state, err := backup.PeekBundles(p)
	p.bundles = names
	if err != nil {
		return err
	}
	return r.target.AddShard(p.shard, names, func(w io.Writer) error {
		_, err := io.Copy(io.MultiWriter(w, shown), state)
		return err
	})
}

// needs returns a function that reports whether a bundle has to be fetched.
func (r *Backup) needs(p *backupPart) func(bundles.Name) (bool, error) {
	if !r.Quick {
		return r.target.Needs
	}
	sizes := map[bundles.Name]int64{}
	if told := p.from.export.BundleBytes; len(told) == len(p.bundles) { // release 0.4.0 reports no sizes
		for at, name := range p.bundles {
			sizes[name] = told[at]
		}
	}
	return func(name bundles.Name) (bool, error) { return r.target.NeedsByLength(name, sizes[name]) }
}

func (r *Backup) fetchBundles(p *backupPart) error {
	var nodes [backup.Workers]*connect.Conn
	var windows [backup.Workers]*bufio.Reader
	for i := range nodes {
		windows[i] = bufio.NewReaderSize(nil, backupWindow)
		nodes[i] = r.To(p.from.node.Addr)
		defer nodes[i].Close()
	}
	shown := r.Line.Start(r.verb(p, "saved"), "bundles", int64(len(p.bundles)))
	defer shown.Stop()
	needs := r.needs(p)
	return backup.Each(p.bundles, func(worker int, name bundles.Name) error {
		defer shown.Add(1)
		if needed, err := needs(name); err != nil || !needed {
			return err
		}
		if r.target.Had(name) {
			r.replaced.Add(1)
		}
		from := &remoteBundle{node: nodes[worker], id: p.from.export.ID, name: name}
		if err := objects.Resend(func() error {
			from.offset = 0
			windows[worker].Reset(from)
			return r.target.AddBundle(name, windows[worker])
		}); err != nil {
			return cmp.Or(from.err, err)
		}
		r.fetched.Add(1)
		r.fetchedBytes.Add(from.offset)
		return nil
	})
}

func (r *Backup) report(dir string) error {
	size, needed := r.fetchedBytes.Load(), int64(0)
	for _, p := range r.parts {
		size, needed = size+p.from.export.Bytes, needed+int64(len(p.bundles))
	}
	what := cli.Count(int64(len(r.parts)), "snapshot", "snapshots")
	if needed > 0 {
		what += fmt.Sprintf(" and %d of %s", r.fetched.Load(), cli.Count(needed, "bundle", "bundles"))
	}
	if n := r.replaced.Load(); n > 0 {
		_, _ = fmt.Fprintf(r.Out, "replaced %s in %s: check its disk\n",
			cli.Count(n, "damaged bundle", "damaged bundles"), dir)
	}
	_, _ = fmt.Fprintf(r.Out, "fetched %s, %d bytes\n", what, size)
	return storage.Complete(r.Out, r.target, dir)
}
