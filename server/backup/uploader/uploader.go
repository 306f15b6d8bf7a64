package uploader

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

const (
	// workers is how many shards are uploaded at a time. Each takes the memory of one object.
	workers = 8
	// ticksInInterval is how many times per interval the uploader checks for a new leadership, or
	// retries a failed round.
	ticksInInterval = 10
	// roundWithin is the timeout of a round, for a target that hangs.
	roundWithin = 15 * time.Minute
)

// Options are what an Uploader is made from. All are required.
type Options struct {
	Host           Host
	Target         objects.Store
	Recipients     *backup.Recipients // nil: the backup is plain
	Origin         *OriginFile
	Config         func() backup.Config // does not wait; nil: the backup has no users and settings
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
	packer  atomic.Pointer[backup.Packer] // an idle Packer for reuse: allocating its buffers is costly
	config  configUpload                  // only the upload of the first shard uses it
	figures figures

	bundleCache backup.BundleCache
	beganEmpty  atomic.Bool // a single server has started with an empty log, and not uploaded yet

	ctx     context.Context // ends with Close
	cancel  func()
	running sync.WaitGroup
	kick    chan struct{} // asks for a round
	closing atomic.Bool   // no more rounds begin by themselves

	turn     chan struct{} // semaphore that a round takes; guards the next group of fields
	identity identity
	owner    backup.Owner // owner of the era that this node writes, or last wrote
	owns     bool         // the last checkOwner has succeeded
	newest   backup.Owner // owner of the newest era in the target, as of newestAt
	newestAt time.Time
	checking task
	basing   task
	expiring task
	branches branchWatch

	mu     sync.Mutex // guards shards, and their heads and bases
	shards map[uint16]*shard
}

// shard is what the uploader knows of one shard.
type shard struct {
	head backup.Head  // the newest one that was read or written; Serial 0: none
	base *backup.Base // the last one that this node has uploaded

	busy atomic.Bool // its last upload was large and quick

	// Only rounds use the fields below.
	rival    rival
	writing  bool      // this node has led the shard ever since it last read the head
	uploaded bool      // its last upload succeeded, and was not the final one of a shutdown
	covered  bool      // at the last check, another shard's head had an Idle record for this one
	listed   time.Time // when its heads were last listed because the known one was old
}

// Open returns an Uploader. It reads the data directory, but not the target.
func Open(o Options) *Uploader {
	u := &Uploader{Options: o, kick: make(chan struct{}, 1), turn: make(chan struct{}, 1), shards: map[uint16]*shard{}}
	u.Target = backup.WithRecipients(target{o.Target, &u.figures.uploadedBytes}, o.Recipients)
	u.ctx, u.cancel = context.WithCancel(context.Background())
	u.figures.startMS = u.nowMS()
	u.expiring.notBefore = time.Now().Add(6 * o.Interval)
	u.checking.notBefore = time.Now().Add(u.checkPause() / 5)
	u.beganEmpty.Store(o.Host.Cluster() == "" && o.Host.Logs()[0].Last() == 0)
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
	tick := min(u.Interval/ticksInInterval, time.Minute)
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
			err := u.round(u.ctx, pass{look: true})
			if led == 0 {
				u.report(err)
			}
			looked = due
		}
		was = led
		if led != 0 && u.Interval > time.Minute {
			u.checkBetweenRounds()
		}
	}
}
