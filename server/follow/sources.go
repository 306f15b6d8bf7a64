package follow

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// A shard can follow a Redis or Valkey server (the source) like a replica. Clients may then only
// read. The source and the replication position are part of the state (machine.Source). So a server
// resumes at that position after a restart, and so does the next leader of a shard in a cluster.

// Host is the server whose shards follow. Its lock is held for the calls of its other methods.
type Host interface {
	sync.Locker
	Shards() []*shard.Shard
	// NowMS returns the time for the ops of the command or round under way.
	NowMS() int64
	// Round runs f as a round of its own, and logs its changes. seen counts the log failures that
	// the caller knows of, and begins at zero.
	Round(seen *int, f func()) shard.Fate
	// RoundTime brings NowMS up to date, and returns how long ago the round began.
	RoundTime() time.Duration
	// UnblockWriters answers the blocked commands that would write to a shard with an error.
	UnblockWriters(sh *shard.Shard)
	// Stir wakes an idle server, so that it checks for timed work soon.
	Stir()
	// DiskBehind reports whether additions to streams have to wait for bundles being written.
	DiskBehind() bool
}

// Options are what Sources are built from.
type Options struct {
	Node       *session.Node
	Table      *command.Table
	Logger     *slog.Logger
	Workers    *workers.Pool
	Memory     *memwatch.Watch
	Clock      func() time.Time
	Replicated bool // the server is a node of a cluster
	// DiskRefuses returns an error if the disk takes no additions to a state. It may be nil.
	DiskRefuses func(*machine.Machine) error
}

// Sources holds the connections of a server to its sources. Callers hold the host's lock, unless a
// method says otherwise.
type Sources struct {
	host        Host
	node        *session.Node
	table       *command.Table
	logger      *slog.Logger
	workers     *workers.Pool
	memory      *memwatch.Watch
	diskRefuses func(*machine.Machine) error
	now         func() time.Time
	replicated  bool

	// links has the link of each shard that is led here and follows a source.
	links map[*shard.Shard]*sourceLink
	// turn is incremented by each REPLICAOF, which cancels any earlier REPLICAOF.
	turn int
	// changing is true while the last REPLICAOF waits for the previous links to end.
	changing bool
	closed   bool           // the server is stopping, so no new link starts
	running  sync.WaitGroup // the goroutines of all links, including dropped links
}

// NewSources returns Sources without links.
func NewSources(host Host, o Options) *Sources {
	return &Sources{
		host: host, node: o.Node, table: o.Table, logger: o.Logger, workers: o.Workers, memory: o.Memory,
		diskRefuses: o.DiskRefuses,
		now:         o.Clock, replicated: o.Replicated, links: map[*shard.Shard]*sourceLink{},
	}
}

// several reports whether the cluster has more than one shard.
func (all *Sources) several() bool { return len(all.host.Shards()) > 1 }

// followLevel is the feature level that has ops for every command that a source may send.
const followLevel = 3

const (
	errLeadsNone resp.Error = "ERR this node leads no shard: send REPLICAOF to each leader, as `streamd import` does"
	errOvertaken resp.Error = "ERR another REPLICAOF came before this one was done"
)

// Follow carries out REPLICAOF for the shards that are led here. addr is the host and port of the
// source, separated by a space, or "" to stop following. The rest of the work runs on a goroutine,
// even if the client cannot wait for the outcome. If no work is left, outcome is nil.
func (all *Sources) Follow(addr string) (outcome <-chan error, err error) {
	led := slices.DeleteFunc(slices.Clone(all.host.Shards()), func(sh *shard.Shard) bool { return !sh.Leads() })
	other := func(sh *shard.Shard) bool { return sh.Machine.Source().Addr != addr }
	switch {
	case len(led) == 0:
		return nil, errLeadsNone
	case LoadsFiles(led[0].Machine):
		return nil, resp.ErrLoading
	case !all.changing && !slices.ContainsFunc(led, other):
		return nil, nil
	}
	if err := all.mayFollow(led, addr); err != nil {
		return nil, err
	}
	if !all.replicated {
		all.node.Settings.SetSource(addr)
	}
	before := map[*shard.Shard]*sourceLink{}
	for _, sh := range led {
		before[sh] = all.links[sh]
		if addr != "" {
			all.NameSource(sh, addr, true)
		}
	}
	all.turn++
	all.changing = true
	turn, result := all.turn, make(chan error, 1)
	all.workers.Occupy(func() { result <- all.changeSource(before, addr, turn) })
	return result, nil
}

// mayFollow returns an error if the shards cannot switch to the source addr ("": no source).
func (all *Sources) mayFollow(shards []*shard.Shard, addr string) error {
	if !all.workers.HasRoom(2) { // one for the work, and one for the client that waits
		return workers.ErrBusy
	}
	own, advice := int64(0), "FLUSHALL"
	for _, sh := range shards {
		if err := sh.Writable(); err != nil {
			return err
		}
		if !sh.Machine.Follows() || sh.Machine.HandedBackTo() != "" {
			own += keysOf(sh.Machine)
		}
		if sh.Machine.HandedBackTo() != "" {
			advice = "REPLICAOF NO ONE and FLUSHALL"
		}
	}
	switch {
	case addr == "":
		return nil
	case own > 0:
		return resp.Error(fmt.Sprintf("ERR this server has %d keys, which would be lost: %s first", own, advice))
	}
	return all.node.Topology.Load().MayLog(followLevel)
}

// NameSource writes the address of the source into the state. Clients can only read from then on.
func (all *Sources) NameSource(sh *shard.Shard, addr string, typed bool) {
	source, apply := sh.Machine.Source(), all.applier(sh)
	source.Addr, source.Typed = addr, typed
	apply.Source(source, all.host.NowMS())
	all.host.UnblockWriters(sh)
}

// changeSource ends the links that the shards had before a REPLICAOF, and waits until the links
// have applied all that they received. Then the shards switch to addr, or stop following if addr is
// "". It returns when the change is in the log.
func (all *Sources) changeSource(before map[*shard.Shard]*sourceLink, addr string, turn int) (err error) {
	for _, link := range before {
		link.end()
	}
	all.host.Lock()
	all.workers.Vacate()
	if all.turn != turn {
		all.host.Unlock()
		return errOvertaken
	}
	all.changing = false
	fate := all.host.Round(new(int), func() {
		for _, sh := range all.host.Shards() {
			link, asked := before[sh]
			if asked && sh.Leads() && all.links[sh] == link {
				all.DropLink(sh)
				sh.Show()
				if addr == "" {
					all.takeOver(sh)
				}
			} else if asked { // another node has led meanwhile, so some received data may be lost
				err = shard.ErrUnknown
			}
			all.ResumeLink(sh)
		}
	})
	all.host.Unlock()
	if err != nil {
		return err
	}
	return fate(all.workers.Context().Done())
}

// Resume makes a single server resume following the source named in its state or
// configuration. Call it once, before clients are served.
func (all *Sources) Resume() {
	sh, wanted := all.host.Shards()[0], all.node.Settings.Source()
	source, keys := sh.Machine.Source(), keysOf(sh.Machine)
	switch {
	case wanted == source.Addr:
	case sh.Machine.HandedBackTo() != "":
		all.logger.Warn(session.HandedBackNote, "to", sh.Machine.HandedBackTo())
		all.node.Settings.SetSource("")
	case wanted == "" && source.Typed:
		all.node.Settings.SetSource(source.Addr)
	case wanted == "":
		all.logger.Info("replicaof is no longer set: this server stops following its source and takes over",
			"source", source.Addr, "keys", keys)
		all.takeOver(sh)
	case source.Addr == "" && keys > 0:
		all.logger.Error("replicaof is set, but this server has keys of its own. It does not follow, and accepts writes",
			"replicaof", wanted, "keys", keys)
		all.node.Settings.SetSource("")
	default:
		all.NameSource(sh, wanted, false)
	}
	all.ResumeLink(sh)
}

// takeOver makes a shard stop following, so that it owns its keys and accepts writes. The link of
// the shard has already been dropped.
func (all *Sources) takeOver(sh *shard.Shard) {
	source, apply := sh.Machine.Source(), all.applier(sh)
	if source.Addr == "" {
		return
	}
	sh.KeepTogether(true)
	defer sh.KeepTogether(false)
	if source.Partial {
		all.logger.Error("the snapshot of the source was incomplete; deleting the keys received so far",
			"source", source.Addr)
		apply.Clear(all.host.NowMS())
	}
	apply.Source(machine.Source{}, all.host.NowMS())
	all.logger.Info("this server accepts writes", "followed", source.Addr, "keys", keysOf(sh.Machine))
	all.host.Stir()
}

// Close ends all links at once. Following resumes after the next start, or on the next leader.
// The caller does not hold the lock.
func (all *Sources) Close() {
	all.host.Lock()
	all.turn++
	all.closed = true
	for _, sh := range all.host.Shards() {
		all.DropLink(sh)
	}
	all.host.Unlock()
	all.running.Wait()
}
