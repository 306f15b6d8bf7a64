package queue

import (
	"errors"
	"sync"
	"time"
)

// readyFor is how long an answer of the server keeps a worker ready.
const readyFor = 5 * time.Second

// Probe tells the health of a worker. Its zero value is ready for [Report]. Many goroutines may use
// it at once.
type Probe struct {
	mu      sync.Mutex // guards the fields below
	claimed bool       // a call of Work has the probe
	worker  *worker    // nil before it runs, and after its end
	end     string     // the reason after the end of the worker
}

// Health is the condition of a worker.
type Health struct {
	// Alive is false once Work has returned.
	Alive bool `json:"alive"`
	// Ready is true if the worker has joined its group and does not stop, no outage is under way, and
	// the server has answered a heartbeat within the last 5 seconds.
	Ready bool `json:"ready"`
	// Reason is "" for a ready worker. Else it is "starting", "waiting for the server", "stopping",
	// "stopped", or the error of Work.
	Reason string `json:"reason"`
	// Running counts the handlers that run, without the stuck ones.
	Running int `json:"running"`
	// Stuck counts the handlers that ignore their [Timeout]; see [MaxStuck].
	Stuck int `json:"stuck"`
}

// Report lets p tell the health of the worker. A probe serves one worker at a time.
func Report(p *Probe) WorkOption { return func(o *workOptions) { o.probe = p } }

// Health sends no request, so it answers at once.
func (p *Probe) Health() Health {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.worker != nil:
		return p.worker.health()
	case p.end != "":
		return Health{Reason: p.end}
	}
	return Health{Alive: true, Reason: "starting"}
}

func (p *Probe) claim() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.claimed {
		return errors.New("the probe belongs to another worker: give each worker its own")
	}
	p.claimed = true
	p.end = ""
	return nil
}

func (p *Probe) watch(w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.worker = w
}

func (p *Probe) release(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.claimed = false
	p.worker = nil
	p.end = "stopped"
	if err != nil {
		p.end = err.Error()
	}
}

func (w *worker) health() Health {
	h := Health{Alive: true, Stuck: int(w.stuck.Load())}
	for _, d := range w.slots.running() {
		if d.stuckFor() <= 0 {
			h.Running++
		}
	}
	switch answeredAt := time.Duration(w.answeredAt.Load()); {
	case w.reading.Err() != nil:
		h.Reason = "stopping"
	case answeredAt == 0 && !w.offline.Load():
		h.Reason = "starting"
	case w.offline.Load() || w.uptime()-answeredAt > readyFor:
		h.Reason = "waiting for the server"
	default:
		h.Ready = true
	}
	return h
}
