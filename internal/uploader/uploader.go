package uploader

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/backup"
	"github.com/streamd/streamd/internal/bundles"
	"github.com/streamd/streamd/internal/objects"
)

const (
	// workers is how many shards are uploaded at a time. Each takes the memory of one object.
	workers = 8
	// ticksInInterval is how often in an interval a new leadership is noticed, or a failed round
	// is tried again.
	ticksInInterval = 10
	// roundWithin ends a round whose target hangs.
	roundWithin = 15 * time.Minute
)

// Options are what an Uploader is made from. All are required.
type Options struct {
	Host           Host
	Target         objects.Store
	Recipients     *backup.Recipients // nil: the backup is plain
	Bundles        *bundles.Store
	FS             aof.FS
	Dir            string // the data directory, which the caller has locked
	Interval, Keep time.Duration
	Clock          func() time.Time // the clock of the ops
	Logger         *slog.Logger
}

// Uploader keeps the history in a target up to date.
type Uploader struct {
	Options
	spool   spool
	packer  atomic.Pointer[backup.Packer] // an idle one: its buffers cost as much as filling them
	figures figures

	ctx     context.Context // ends with Close
	cancel  func()
	running sync.WaitGroup
	kick    chan struct{} // asks for a round
	closing atomic.Bool   // no more rounds begin by themselves

	turn     chan struct{} // has a token during a round, and guards the next four fields
	identity identity
	owner    backup.Owner
	basing   task
	expiring task

	mu     sync.Mutex // guards shards, and their heads and bases
	shards map[uint16]*shard
}

// shard is what the uploader knows of one shard.
type shard struct {
	head backup.Head  // the newest one that was read or written; Serial 0: none
	base *backup.Base // the last one that this node has uploaded

	busy  atomic.Bool // its last upload was large and quick
	rival rival       // only rounds use it
}

// Open returns an Uploader. It reads the data directory, but not the target.
func Open(o Options) *Uploader {
	u := &Uploader{Options: o, kick: make(chan struct{}, 1), turn: make(chan struct{}, 1), shards: map[uint16]*shard{}}
	u.Target = backup.WithRecipients(target{o.Target, &u.figures.uploadedBytes}, o.Recipients)
	u.ctx, u.cancel = context.WithCancel(context.Background())
	u.figures.startMS = u.nowMS()
	u.expiring.notBefore = time.Now().Add(6 * o.Interval)
	u.spool.open(o.FS, filepath.Join(o.Dir, folder))
	return u
}

// Start begins the uploads.
func (u *Uploader) Start() { u.running.Go(u.run) }

func (u *Uploader) nowMS() int64 { return u.Clock().UnixMilli() }

func (u *Uploader) wake() {
	select {
	case u.kick <- struct{}{}:
	default: // a round is asked for already
	}
}

func (u *Uploader) shard(group uint16) (sh *shard, head backup.Head, base *backup.Base) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.shards[group] == nil {
		u.shards[group] = &shard{}
	}
	sh = u.shards[group]
	return sh, sh.head, sh.base
}

// led returns the shards that this node leads as a set of bits, and whether there are others.
func (u *Uploader) led() (set uint64, others bool) {
	for at, log := range u.Host.Logs() {
		if log.Leads() {
			set |= 1 << at
		} else {
			others = true
		}
	}
	return set, others
}

// run begins a round whenever the clock passes a multiple of the interval, so that all shards of a
// cluster reach the same moment. A little later it reads the heads that other nodes have written.
func (u *Uploader) run() {
	tick := u.Interval / ticksInInterval
	timer := time.NewTimer(0)
	defer timer.Stop()
	var uploaded, looked time.Time
	var was uint64
	for again := true; ; timer.Reset(time.Until(time.Now().Truncate(tick).Add(tick))) {
		select {
		case <-timer.C:
		case <-u.kick:
			again = true
		case <-u.ctx.Done():
		}
		if u.closing.Load() {
			return
		}
		u.makeRoom()
		led, others := u.led()
		if due := time.Now().Truncate(u.Interval); led != 0 && (again || led&^was != 0 || !due.Equal(uploaded)) {
			err := u.round(u.ctx, pass{})
			uploaded, again = due, err != nil && !refused(err)
			u.report(err)
		}
		if due := time.Now().Add(-2 * tick).Truncate(u.Interval); others && !due.Equal(looked) {
			if err := u.round(u.ctx, pass{look: true}); led == 0 {
				u.report(err)
			}
			looked = due
		}
		was = led
	}
}

// pass says what a round does. The zero value uploads the shards that this node leads.
type pass struct {
	look   bool  // only read the heads of the other shards
	copies bool  // upload the shards that this node follows, too
	stopMS int64 // the node stops, and wants all heads to reach this time; 0: it goes on
}

// takeTurn waits until no round runs.
func (u *Uploader) takeTurn(ctx context.Context) (end func(), err error) {
	select {
	case u.turn <- struct{}{}:
		return func() { <-u.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (u *Uploader) round(ctx context.Context, p pass) error {
	end, err := u.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer end()
	ctx, cancel := context.WithTimeout(ctx, roundWithin)
	defer cancel()
	present, err := u.checkOwner(ctx)
	if err != nil {
		return err
	}
	logs := u.Host.Logs()
	errs, places := make([]error, len(logs)), make(chan struct{}, workers)
	var working sync.WaitGroup
	for at, log := range logs {
		if p.copies || log.Leads() != p.look {
			places <- struct{}{}
			working.Go(func() {
				errs[at] = u.serve(ctx, log, present, p)
				<-places
			})
		}
	}
	working.Wait()
	u.measure(logs)
	all := errors.Join(errs...)
	if errors.Is(all, errRival) {
		return u.yield()
	}
	if reason, ok := errors.AsType[brokenError](all); ok {
		return u.beginAgain(ctx, reason)
	}
	if !p.look && p.stopMS == 0 {
		u.startBases(logs, errs)
		u.startExpiry(logs)
	}
	return cmp.Or(cmp.Or(slices.DeleteFunc(errs, passing)...), all)
}
