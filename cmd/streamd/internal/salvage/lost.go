package salvage

import (
	"context"
	"fmt"
	"strconv"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
)

// These values of --accept take a shard from another source than the directories.
const (
	acceptBackup = "backup"
	acceptEmpty  = "empty"
)

func (r *run) accepted(sh cluster.SalvagedShard) string {
	return r.Accept[strconv.Itoa(int(sh.Group))]
}

// withBackup puts the shards of --from into r.states, and calls write while it has their bundles.
func (r *run) withBackup(ctx context.Context, write func() error) error {
	e := restore.Extraction{Histories: []string{r.found.Cluster, r.origin.Lineage}, AllowDamage: r.AllowDamage}
	if r.History != "" {
		e.Histories = []string{r.History}
	}
	var groups []uint16
	for _, sh := range r.found.Shards {
		if r.accepted(sh) == acceptBackup {
			groups, e.Shards = append(groups, sh.Group), append(e.Shards, sh.Slots)
		}
	}
	if groups == nil {
		return write()
	}
	source := r.Options.Options
	source.Note = func(text string) { r.Note("in the backup: " + text) }
	_, number := backup.Locate(r.From)
	request := restore.Request{EachShard: storage.IsTarget(r.From) && number == 0} // the uploads of a lost shard end first
	return restore.With(ctx, r.From, &r.Storage, request, source.Report, func(from *restore.Source) error {
		return from.Extract(ctx, e, source, func(shards []restore.Extracted, files *bundles.Store) error {
			for at, sh := range shards {
				r.states[groups[at]] = sh.State
				r.Note(fmt.Sprintf("shard %d gets %s of %s", groups[at], cli.Count(sh.State.Len(0), "key", "keys"), sh.About))
			}
			r.bundles = append(r.bundles, files)
			return write()
		})
	})
}

// addEmptyShards gives the shards without a state the policies and functions of the others.
func (r *run) addEmptyShards() {
	var others []*machine.Machine
	for _, sh := range r.found.Shards {
		if m := r.states[sh.Group]; m != nil {
			others = append(others, m)
		}
	}
	others = append(others, machine.New(r.Databases)) // all shards may be lost
	for _, sh := range r.found.Shards {
		if r.states[sh.Group] == nil {
			r.states[sh.Group] = machine.EmptyOfAll(others)
			r.Note(fmt.Sprintf("shard %d stays empty", sh.Group))
		}
	}
}
