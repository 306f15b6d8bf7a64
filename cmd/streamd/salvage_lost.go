package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
)

// These values of --accept take a shard from elsewhere than the directories.
const (
	acceptBackup = "backup"
	acceptEmpty  = "empty"
)

func (r *salvageRun) accepted(sh cluster.SalvagedShard) string {
	return r.accept[strconv.Itoa(int(sh.Group))]
}

// withBackup puts the shards of --from into r.states, and calls write while it has their bundles.
func (r *salvageRun) withBackup(ctx context.Context, write func() error) error {
	e := restore.Extraction{Histories: []string{r.found.Cluster, r.origin.Lineage}, AllowDamage: r.bundles.allowDamage}
	if r.history != "" {
		e.Histories = []string{r.history}
	}
	var groups []uint16
	for _, sh := range r.found.Shards {
		if r.accepted(sh) == acceptBackup {
			var own slots.Set
			for _, span := range sh.Slots {
				own = append(own, slots.Range{First: span.From, Last: span.To})
			}
			groups, e.Shards = append(groups, sh.Group), append(e.Shards, own)
		}
	}
	if groups == nil {
		return write()
	}
	source := restoreRun{backupReading: r.backupReading}
	source.Note = func(text string) { r.Note("in the backup: " + text) }
	_, number := backup.Locate(r.from)
	source.request.EachShard = isTarget(r.from) && number == 0 // the uploads of a lost shard end first
	return source.withSource(ctx, r.from, func(from *restore.Source) error {
		return from.Extract(ctx, e, source.Options, func(shards []restore.Extracted, files *bundles.Store) error {
			for at, sh := range shards {
				r.states[groups[at]] = sh.State
				r.Note(fmt.Sprintf("shard %d gets %s of %s", groups[at], count(sh.State.Len(0), "key", "keys"), sh.About))
			}
			r.bundles.from = append(r.bundles.from, files)
			return write()
		})
	})
}

// addEmptyShards gives the shards without a state the policies and functions of the others.
func (r *salvageRun) addEmptyShards() {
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
