package cluster

import "time"

const (
	// A probation begins with minProbation, and grows by probationFactor up to maxProbation.
	minProbation    = 30 * time.Second
	maxProbation    = 32 * time.Minute
	probationFactor = 4
	// forgiveAfter is the time without a fault after which earlier faults no longer count.
	forgiveAfter = time.Hour
)

// probation is the time after a fault in which balancing gives a node no leadership.
type probation struct {
	faultAt time.Time // of the last fault
	length  time.Duration
}

func (p *probation) lasts(now time.Time) bool { return now.Sub(p.faultAt) < p.length }

// fault starts the probation again, and reports whether the last one had ended. Only then has it
// proved too short, and grows.
func (p *probation) fault(now time.Time) (ended bool) {
	ended = !p.lasts(now)
	switch {
	case now.Sub(p.faultAt) >= forgiveAfter:
		p.length = minProbation
	case ended:
		p.length = min(probationFactor*p.length, maxProbation)
	}
	p.faultAt = now
	return ended
}

// noteFaults puts the peers on probation that are silent or impaired, and returns the lengths of
// the probations that begin. It blames nobody unless a majority was heard just now, because this
// node may be the one that is cut off.
func (w *watch) noteFaults(v *View) map[string]time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	var faulty []string
	heard := 1
	for id, p := range w.peers {
		silence := w.silence(id)
		if silence < w.quorumTimeout/2 {
			heard++
		}
		if p.life != 0 && (silence >= w.quorumTimeout || v.worst(id).Grade.Impaired()) {
			faulty = append(faulty, id)
		}
	}
	if heard <= len(v.Nodes)/2 {
		return nil
	}
	begun := map[string]time.Duration{}
	for _, id := range faulty {
		if p := &w.peers[id].probation; p.fault(time.Now()) {
			begun[id] = p.length
		}
	}
	return begun
}
