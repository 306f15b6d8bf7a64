package origin

import (
	"sync"
	"sync/atomic"
	"time"
)

// Stage is how far a conversation with the source is.
type Stage uint8

// The stages.
const (
	Connecting Stage = iota // also while nothing is going on
	Waiting                 // for the source to begin its snapshot
	Loading                 // the snapshot
	Following               // the commands
)

// Progress says how far a Link is.
type Progress struct {
	Stage Stage
	// Loaded is how many bytes of the snapshot the sink has taken. Total is the size of the
	// snapshot, 0 if the source does not tell it.
	Loaded, Total int64
	// Snapshots is how many snapshots the source has begun to send.
	Snapshots int64
	// Received is the offset of the last byte that has come, Taken that of the last one that the
	// sink has taken. Until Following, both are those of the conversation before.
	Received, Taken int64
	// Stored is the offset up to which the sink has stored everything, 0 until Following.
	Stored int64
	Heard  time.Time // when the last byte came; zero without a connection
}

// progress is what Progress is made from.
type progress struct {
	loaded, taken atomic.Int64

	mu     sync.Mutex   // guards all below
	known  Progress     // without the numbers above, and Received only until Following
	spool  *spool       // nil: no connection
	stored func() int64 // returns Stored, while Following
	before int64        // offset of the source in front of the first byte of this connection, while Following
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

// connect notes the connection whose bytes go to s.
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

// load notes the begin of a snapshot.
func (p *progress) load(total int64) {
	p.loaded.Store(0)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.known.Stage, p.known.Total = Loading, total
	p.known.Snapshots++
}

// follow notes that commands come, and that used bytes of the connection came before offset.
func (p *progress) follow(offset, used int64, stored func() int64) {
	p.taken.Store(offset)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.known.Stage, p.before, p.stored = Following, offset-used, stored
}
