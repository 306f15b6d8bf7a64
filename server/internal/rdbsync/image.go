package rdbsync

import (
	"context"
	"errors"
	"runtime"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/shard"
)

const (
	// stepKeys is how many keys the walk reads under the lock at a time.
	stepKeys = 256
	// maxWalks bounds how often the walk starts over because a snapshot has interrupted it.
	maxWalks = 20
	// A SYNC waits for snapshots and splits up to busyWait, and for a leader up to leaderWait.
	busyWait, leaderWait = 30 * time.Minute, 10 * time.Second
	waitPause            = 20 * time.Millisecond
)

const (
	errOccupied resp.Error = "ERR snapshots or a split left no time to read the keys: use streamd backup"
	errBehind   resp.Error = "NOMASTERLINK Can't SYNC while this node has not caught up with the leaders of its shards"
	errNoShard  resp.Error = "ERR this node has no copy of any shard: ask another one"
	errPartial  resp.Error = "LOADING this server is still copying the keys of its source"
)

// take makes the images. A snapshot has priority, so take waits for it, or begins again after it.
func (f *file) take() error {
	for began, walks := time.Now(), 0; ; {
		err := f.freeze()
		if err == nil {
			walks++
			err = f.walk()
		}
		f.host.Lock()
		for _, sh := range f.shards {
			sh.Abandon()
		}
		f.host.Unlock()
		switch waited := time.Since(began); {
		case err == errOccupied && waited < busyWait && walks < maxWalks:
		case err == errBehind && waited < leaderWait:
		default:
			return err
		}
		f.shards = nil
		f.small.reset()
		select {
		case <-time.After(waitPause):
		case <-f.ctx.Done():
			return context.Cause(f.ctx)
		}
	}
}

// freeze begins the images of all shards at one moment, and waits until that moment is committed.
func (f *file) freeze() (err error) {
	f.host.Lock()
	if f.host.Stopping() {
		f.host.Unlock()
		return errors.New("the server is closing")
	}
	fate := f.host.Round(new(int), func() { err = f.freezeShards() })
	f.host.Unlock()
	if err == nil && fate(f.ctx.Done()) != nil {
		return errBehind
	}
	return err
}

func (f *file) freezeShards() error {
	own, err := f.ownShards()
	if err != nil {
		return err
	}
	f.atMS, f.libraries, f.policies = f.host.NowMS(), f.node.Libraries(), own[0].Machine.Policies().All()
	if t := f.node.Topology.Load(); t != nil && len(t.Shards) > 1 {
		f.policies = t.Policies.All()
	}
	for _, sh := range own {
		if sh.Leads() {
			sh.Show()
		}
		if f.options.Functions {
			continue
		}
		image := sh.Machine.Export()
		if image == nil {
			return errOccupied
		}
		f.shards = append(f.shards, shardImage{Export: image})
	}
	return nil
}

// ownShards returns the shards of which this node has a replica. Taking only the shards that it
// leads would not suit a backup job, because leaders change too often.
func (f *file) ownShards() (own []*shard.Shard, _ error) {
	t, all, nowMS := f.node.Topology.Load(), f.host.Shards(), f.host.NowMS()
	switch {
	case t == nil:
	case !t.Healthy:
		return nil, errBehind
	case t.Splitting() || len(all) != len(t.Shards):
		return nil, errOccupied
	}
	for at, sh := range all {
		switch {
		case t != nil && !t.Holds(at):
		case sh.Machine.Source().Partial:
			return nil, errPartial
		case t != nil && !sh.Leads() && (sh.Absent() || nowMS-f.node.StaleMS(at, nowMS) <= f.askedMS):
			return nil, errBehind
		default:
			own = append(own, sh)
		}
	}
	if own == nil {
		return nil, errNoShard
	}
	return own, nil
}

// shardImage is an image whose small keys end at an offset of the spool.
type shardImage struct {
	*machine.Export
	end int64
}

func (f *file) walk() error {
	for i := range f.shards {
		sh := &f.shards[i]
		for walked := false; !walked; runtime.Gosched() { // let others take the lock
			collector.Await() // unpacked keys leave garbage
			f.host.Lock()
			walked = sh.Step(stepKeys)
			small, spoilt := sh.TakeSmall(), sh.Spoilt()
			f.host.Unlock()
			if spoilt {
				return errOccupied
			}
			if err := errors.Join(f.small.add(small), context.Cause(f.ctx)); err != nil {
				return err
			}
		}
		sh.end = f.small.size()
	}
	return f.small.finish()
}
