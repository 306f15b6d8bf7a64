package origin

import (
	"sync"
	"sync/atomic"
	"time"
)

// Stage is the phase of a replication session.
type Stage uint8

// The stages.
const (
	Connecting Stage = iota // connecting, or not running at all
	Waiting                 // waiting for the source to begin its snapshot
	Loading                 // loading the snapshot
	Following               // receiving commands
)

// Progress says how far a Link is.
type Progress struct {
	Stage Stage
	// Loaded is how many bytes of the snapshot the sink has taken. Total is the size of the
	// snapshot, 0 if the source does not tell it.
	Loaded, Total int64
	// Snapshots is how many snapshots the source has begun to send.
	Snapshots int64
	// Received is the offset of the last byte received. Taken is the offset of the last byte that
	// the sink has taken. Before the stage Following, both keep their values from the previous
	// session.
	Received, Taken int64
	// Stored is the offset up to which the sink has stored everything. It is 0 before the stage
	// Following.
	Stored int64
	Heard  time.Time // when the last byte came; zero without a connection
}

// progress holds the state from which Link.Progress builds its result.
type progress struct {
	loaded, taken atomic.Int64

	mu     sync.Mutex   // guards all below
	known  Progress     // lacks Loaded and Taken; its Received is not used in the stage Following
	spool  *spool       // nil: no connection
	stored func() int64 // returns Progress.Stored in the stage Following
	before int64        // source offset before this connection's first byte; valid in the stage Following
}

// Progress returns how far the link is. Any goroutine may ask.
func (l *Link) Progress() Progress {
	p := &l.progress
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.known
	now.Loaded, now.Taken = p.loaded.Load(), p.taken.Load()
	if p.spool != nil {
		var received int64
		received, now.Heard = p.spool.status()
		if now.Stage == Following {
			now.Received, now.Stored = p.before+received, p.stored()
		}
	}
	return now
}

// connect records a new connection, whose bytes go to s.
func (p *progress) connect(s *spool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spool = s
}

// disconnect notes the end of the connection.
func (p *progress) disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.spool != nil && p.known.Stage == Following {
		received, _ := p.spool.status()
		p.known.Received = p.before + received
	}
	p.known.Stage, p.spool = Connecting, nil
}

func (p *progress) wait() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.known.Stage = Waiting
}

// load records the start of a snapshot.
func (p *progress) load(total int64) {
	p.loaded.Store(0)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.known.Stage, p.known.Total = Loading, total
	p.known.Snapshots++
}

// follow records the start of the command stream at offset. used is how many bytes of the
// connection came before that point.
func (p *progress) follow(offset, used int64, stored func() int64) {
	p.taken.Store(offset)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.known.Stage, p.before, p.stored = Following, offset-used, stored
}
