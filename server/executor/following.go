package executor

import (
	"fmt"
	"slices"
	"sync"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
)

// A shard can follow a Redis or Valkey server (the source) like a replica. Clients may then only
// read. The source and the replication position are part of the state (machine.Source). So a server
// resumes at that position after a restart, and so does the next leader of a shard in a cluster.

// following holds the connections to sources. The executor's lock guards it.
type following struct {
	// links has the link of each shard that is led here and follows a source.
	links map[*shard.Shard]*sourceLink
	// turn is incremented by each REPLICAOF, which cancels any earlier REPLICAOF.
	turn int
	// changing is true while the last REPLICAOF waits for the previous links to end.
	changing bool
	closed   bool           // the server is stopping, so no new link starts
	running  sync.WaitGroup // the goroutines of all links, including dropped links
}

// followLevel is the feature level that has ops for every command that a source may send.
const followLevel = 3

const (
	errLeadsNone resp.Error = "ERR this node leads no shard: send REPLICAOF to each leader, as `streamd import` does"
	errOvertaken resp.Error = "ERR another REPLICAOF came before this one was done"
)

// Follow carries out REPLICAOF for the shards that are led here. addr is the host and port of the
// source, separated by a space, or "" to stop following. The rest of the work runs on a goroutine,
// even if the client cannot wait for the outcome. If no work is left, outcome is nil.
func (h host) Follow(addr string) (outcome <-chan error, err error) {
	ex, f := h.ex, &h.ex.following
	led := slices.DeleteFunc(slices.Clone(ex.shards), func(sh *shard.Shard) bool { return !sh.Leads() })
	other := func(sh *shard.Shard) bool { return sh.Machine.Source().Addr != addr }
	switch {
	case len(led) == 0:
		return nil, errLeadsNone
	case LoadsFiles(led[0].Machine):
		return nil, resp.ErrLoading
	case !f.changing && !slices.ContainsFunc(led, other):
		return nil, nil
	}
	if err := ex.mayFollow(led, addr); err != nil {
		return nil, err
	}
	if !ex.replicated {
		ex.node.Settings.SetSource(addr)
	}
	before := map[*shard.Shard]*sourceLink{}
	for _, sh := range led {
		if before[sh] = f.links[sh]; addr != "" {
			ex.nameSource(sh, addr, true)
		}
	}
	f.turn++
	f.changing = true
	turn, result := f.turn, make(chan error, 1)
	ex.actions.under++
	ex.actions.done.Go(func() { result <- ex.changeSource(before, addr, turn) })
	return result, nil
}

// mayFollow returns an error if the shards cannot switch to the source addr ("": no source).
func (ex *Executor) mayFollow(shards []*shard.Shard, addr string) error {
	if ex.actions.under > maxActions-2 { // one for the work, and one for the client that waits
		return errManyActions
	}
	own := int64(0)
	for _, sh := range shards {
		if err := sh.Writable(); err != nil {
			return err
		}
		if !sh.Machine.Follows() || sh.Machine.HandedBackTo() != "" {
			own += keysOf(sh.Machine)
		}
	}
	switch {
	case addr == "":
		return nil
	case own > 0:
		return resp.Error(fmt.Sprintf("ERR this server has %d keys, which would be lost: FLUSHALL first", own))
	}
	return ex.node.Topology.Load().MayLog(followLevel)
}

// nameSource writes the address of the source into the state. Clients can only read from then on.
func (ex *Executor) nameSource(sh *shard.Shard, addr string, typed bool) {
	source, apply := sh.Machine.Source(), ex.applier(sh)
	source.Addr, source.Typed = addr, typed
	apply.Source(source, ex.nowMS)
	for _, w := range slices.Clone(ex.parked.due) {
		if w.shard == sh && w.kind == waitData && w.spec.Flags&command.Write != 0 {
			ex.finish(w, func(to *resp.Writer) { to.Error(resp.ErrUnblockedRole) })
		}
	}
}

// changeSource ends the links that the shards had before a REPLICAOF, and waits until the links
// have applied all that they received. Then the shards switch to addr, or stop following if addr is
// "". It returns when the change is in the log.
func (ex *Executor) changeSource(before map[*shard.Shard]*sourceLink, addr string, turn int) (err error) {
	for _, link := range before {
		link.end()
	}
	f := &ex.following
	ex.Lock()
	if ex.actions.under--; f.turn != turn {
		ex.Unlock()
		return errOvertaken
	}
	f.changing = false
	waits := ex.ownRound(new(int), func() {
		for _, sh := range ex.shards {
			link, asked := before[sh]
			if asked && sh.Leads() && f.links[sh] == link {
				ex.dropLink(sh)
				if sh.Show(); addr == "" {
					ex.takeOver(sh)
				}
			} else if asked { // another node has led meanwhile, so some received data may be lost
				err = shard.ErrUnknown
			}
			ex.resumeLink(sh)
		}
	})
	ex.Unlock()
	if err != nil {
		return err
	}
	return ex.awaitFate(waits, ex.actions.ctx.Done())
}

// ResumeSource makes a single server resume following the source named in its state or
// configuration. Call it once, before clients are served.
func (ex *Executor) ResumeSource() {
	ex.Lock()
	defer ex.Unlock()
	ex.BeginBatch()
	defer ex.EndBatch()
	sh, wanted := ex.shards[0], ex.node.Settings.Source()
	source, keys := sh.Machine.Source(), keysOf(sh.Machine)
	switch {
	case wanted == source.Addr:
	case sh.Machine.HandedBackTo() != "":
		ex.logger.Warn(handedBackNote, "to", sh.Machine.HandedBackTo())
		ex.node.Settings.SetSource("")
	case wanted == "" && source.Typed:
		ex.node.Settings.SetSource(source.Addr)
	case wanted == "":
		ex.logger.Info("replicaof is not set any more: this server takes over", "source", source.Addr, "keys", keys)
		ex.takeOver(sh)
	case source.Addr == "" && keys > 0:
		ex.logger.Error("replicaof is set, but this server has keys of its own. It does not follow, and accepts writes", "replicaof", wanted, "keys", keys)
		ex.node.Settings.SetSource("")
	default:
		ex.nameSource(sh, wanted, false)
	}
	ex.resumeLink(sh)
}

// takeOver makes a shard stop following, so that it owns its keys and accepts writes. The link of
// the shard has already been dropped.
func (ex *Executor) takeOver(sh *shard.Shard) {
	source, apply := sh.Machine.Source(), ex.applier(sh)
	if source.Addr == "" {
		return
	}
	sh.KeepTogether(true)
	defer sh.KeepTogether(false)
	if source.Partial {
		ex.logger.Error("the snapshot of the source was not complete: the keys that had come are deleted", "source", source.Addr)
		apply.Clear(ex.nowMS)
	}
	apply.Source(machine.Source{}, ex.nowMS)
	ex.logger.Info("this server accepts writes", "followed", source.Addr, "keys", keysOf(sh.Machine))
	ex.stir()
}

// refusesCopy returns an error if a command would write to a shard that follows a source, or read
// such a shard while keys are still missing. across means that the command covers all shards.
func (ex *Executor) refusesCopy(c *call, flags command.Flags, across bool) error {
	shards := ex.shards
	if !across {
		shards = shards[c.shard.At : c.shard.At+1]
	}
	for _, sh := range shards {
		switch {
		case !sh.Machine.Follows():
		case flags&command.Write != 0 && c.spec.Step != command.StepEval:
			return resp.ErrReadOnly
		case !sh.Machine.Source().Partial:
		case ex.replicated && touchesData(c.s, c.spec), !ex.replicated && refusesLoading(c.spec, flags):
			return resp.ErrLoading
		}
	}
	return nil
}

// quitFollowing ends all links at once. Following resumes after the next start, or on the next
// leader.
func (ex *Executor) quitFollowing() {
	ex.Lock()
	ex.following.turn++
	ex.following.closed = true
	for _, sh := range ex.shards {
		ex.dropLink(sh)
	}
	ex.Unlock()
	ex.following.running.Wait()
}
