package account

import (
	"sync"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// answer is what a library tells its producer.
type answer string

const (
	accepted  answer = "accepted"
	refused   answer = "refused"
	uncertain answer = "uncertain" // the job may exist or not
)

// jobRecord is what became of one job.
type jobRecord struct {
	answer      answer
	runs        int
	ranWithRoom bool // its last run came after the server had got room
}

// ledger records the jobs of a scene.
type ledger struct {
	mu      sync.Mutex  // guards all fields
	jobs    []jobRecord // by number
	hasRoom bool
}

// counts are numbers of jobs.
type counts struct {
	accepted, refused, uncertain int

	ran        int // at least once
	lost       int // accepted, but never run
	twice      int // run more than once
	failed     int // marked as failed, although their handler succeeded
	refusedRan int // run although refused
	early      int // finished before the server got room
}

// offer gives numbers to n new jobs, and records the answer of add, which gets the first number.
func (l *ledger) offer(n int, add func(first int) answer) answer {
	l.mu.Lock()
	first := len(l.jobs)
	l.jobs = append(l.jobs, make([]jobRecord, n)...)
	l.mu.Unlock()

	a := add(first)

	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range n {
		l.jobs[first+i].answer = a
	}
	return a
}

// noteRun records that a handler succeeds.
func (l *ledger) noteRun(job int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.jobs[job].runs++
	l.jobs[job].ranWithRoom = l.hasRoom
}

func (l *ledger) noteRoom() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hasRoom = true
}

// count sums the ledger up. failed has the jobs that the application shows as failed.
func (l *ledger) count(failed map[int]bool) (c counts) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for number, job := range l.jobs {
		ran := job.runs > 0
		c.accepted += oneIf(job.answer == accepted)
		c.refused += oneIf(job.answer == refused)
		c.uncertain += oneIf(job.answer == uncertain)
		c.ran += oneIf(ran)
		c.lost += oneIf(!ran && job.answer == accepted)
		c.twice += oneIf(job.runs > 1)
		c.failed += oneIf(ran && failed[number])
		c.refusedRan += oneIf(ran && job.answer == refused)
		c.early += oneIf(ran && !job.ranWithRoom && !failed[number])
	}
	return c
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

func TestLedger(t *testing.T) {
	for name, tt := range map[string]struct {
		answer        answer
		before, after int // runs before and after room is given
		failed        bool
		want          counts
	}{
		"early":             {accepted, 1, 0, false, counts{accepted: 1, ran: 1, early: 1}},
		"late":              {accepted, 0, 1, false, counts{accepted: 1, ran: 1}},
		"lost":              {accepted, 0, 0, false, counts{accepted: 1, lost: 1}},
		"repeated":          {accepted, 2, 1, false, counts{accepted: 1, ran: 1, twice: 1}},
		"wrongly failed":    {accepted, 1, 0, true, counts{accepted: 1, ran: 1, failed: 1}},
		"failed unrun":      {accepted, 0, 0, true, counts{accepted: 1, lost: 1}},
		"refused":           {refused, 0, 0, false, counts{refused: 1}},
		"refused but run":   {refused, 0, 1, false, counts{refused: 1, ran: 1, refusedRan: 1}},
		"uncertain":         {uncertain, 0, 0, false, counts{uncertain: 1}},
		"uncertain and run": {uncertain, 0, 1, false, counts{uncertain: 1, ran: 1}},
	} {
		var l ledger
		l.offer(1, func(job int) answer {
			for range tt.before { // a worker can be quicker than the producer's reply
				l.noteRun(job)
			}
			return tt.answer
		})
		l.noteRoom()
		for range tt.after {
			l.noteRun(0)
		}
		kit.Equal(t, name, l.count(map[int]bool{0: tt.failed}), tt.want)
	}
}
