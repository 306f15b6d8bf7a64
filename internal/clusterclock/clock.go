// Package clusterclock gives a node the time to work with: its own wall clock, unless a majority
// of the cluster contradicts it.
//
// Each wall clock is described by its origin: the Unix milliseconds that it would have shown when
// the Clock was made, counted back on this node's monotonic clock. An origin stays the same until
// somebody sets that wall clock. So readings of different ages can be compared, and the last
// reading of a dead node still counts.
package clusterclock

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// ToleranceMS is how far clocks may be apart and still agree.
	ToleranceMS = 60_000
	// jitterMS is how far the majority's time must move before an outvoted node follows it.
	// Readings vary with the delay of the network.
	jitterMS = 1000
)

// Clock is the time of one node. Its methods are safe from any goroutine.
type Clock struct {
	wall    func() time.Time // nil: time.Now
	made    time.Time
	verdict atomic.Pointer[verdict]

	mu    sync.Mutex // guards peers, and keeps verdicts in order
	peers map[string]sample
}

// Reading is the time that a node reports to the others. Release 0.4.0 reports none.
type Reading struct {
	WallMS int64 `json:"wallMS"`
	// MajorityMS is the time of a majority that the node has queried itself; 0: it knows of none.
	MajorityMS int64 `json:"majorityMS,omitempty"`
	Outvoted   bool  `json:"outvoted,omitempty"`
}

// sample is a Reading with the time of its arrival.
type sample struct {
	Reading
	elapsedMS int64
}

// verdict is the result of a comparison. It never changes.
type verdict struct {
	origin   int64 // origin of the time in use
	outvoted bool  // origin is the majority's, not this node's
	majority bool  // the readings that this node has collected contain a majority
	checked  bool  // see Clock.Checked
}

// New returns a Clock that has not been compared yet. wall may be nil for time.Now.
func New(wall func() time.Time) *Clock {
	c := &Clock{wall: wall, made: time.Now(), peers: map[string]sample{}}
	_, origin := c.own(c.made)
	c.verdict.Store(&verdict{origin: origin})
	return c
}

func (c *Clock) elapsedMS(now time.Time) int64 { return now.Sub(c.made).Milliseconds() }

// own returns this node's wall clock and its origin.
func (c *Clock) own(now time.Time) (wall time.Time, origin int64) {
	wall = now
	if c.wall != nil {
		wall = c.wall()
	}
	return wall, wall.UnixMilli() - c.elapsedMS(now)
}

// Now returns the time to work with.
func (c *Clock) Now() time.Time { return c.Correct(time.Now()) }

// Correct is Now for a caller that has just called time.Now. It ignores a large jump of the wall
// clock until Compare has accepted it, so not even the first command after the jump sees it.
func (c *Clock) Correct(now time.Time) time.Time {
	wall, origin := c.own(now)
	v := c.verdict.Load()
	if !v.outvoted && within(origin, v.origin, ToleranceMS) {
		return wall
	}
	return time.UnixMilli(v.origin).Add(now.Sub(c.made))
}

// At converts an earlier result of time.Now to the time to work with. The zero time stays zero.
func (c *Clock) At(past time.Time) time.Time {
	if past.IsZero() {
		return past
	}
	now := time.Now()
	return c.Correct(now).Add(past.Sub(now))
}

// Outvoted reports whether this node uses the majority's time, because its own clock differs.
func (c *Clock) Outvoted() bool { return c.verdict.Load().outvoted }

// Checked reports whether enough nodes have answered to rely on Now.
func (c *Clock) Checked() bool { return c.verdict.Load().checked }

// Reading returns the time that this node reports to the others.
func (c *Clock) Reading() Reading {
	now, v := time.Now(), c.verdict.Load()
	wall, _ := c.own(now)
	r := Reading{WallMS: wall.UnixMilli(), Outvoted: v.outvoted}
	if v.majority {
		r.MajorityMS = v.origin + c.elapsedMS(now)
	}
	return r
}

// Hear records a reading that a node has just made.
func (c *Clock) Hear(node string, r Reading) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peers[node] = sample{r, c.elapsedMS(time.Now())}
}

// OwnOffsetMS returns how far this node's wall clock is ahead of the time in use.
func (c *Clock) OwnOffsetMS() int64 {
	_, origin := c.own(time.Now())
	return origin - c.verdict.Load().origin
}

// Peer is OwnOffsetMS and Outvoted for another node, as of its last reading.
func (c *Clock) Peer(node string) (offsetMS int64, outvoted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.peers[node]
	if s.WallMS == 0 {
		return 0, false
	}
	return s.WallMS - s.elapsedMS - c.verdict.Load().origin, s.Outvoted
}

// Compare decides which time to use. others are all other members, dead or alive. Compare reports
// whether Outvoted has changed.
func (c *Clock) Compare(others []string) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.peers, func(id string, _ sample) bool { return !slices.Contains(others, id) })
	_, own := c.own(time.Now())
	origins := []int64{own}
	var witness sample // the newest reading from a node that knows a majority
	for _, s := range c.peers {
		if s.WallMS != 0 {
			origins = append(origins, s.WallMS-s.elapsedMS)
		}
		if s.MajorityMS != 0 && s.elapsedMS >= witness.elapsedMS {
			witness = s
		}
	}
	slices.Sort(origins)
	old, quorum := c.verdict.Load(), (len(others)+1)/2+1
	next := &verdict{checked: true}
	next.origin, next.majority = majority(origins, quorum, own)
	switch {
	case next.majority:
	case witness.MajorityMS != 0:
		next.origin = witness.MajorityMS - witness.elapsedMS
	case old.outvoted:
		next.origin = old.origin
	default:
		unanimous := within(origins[0], origins[len(origins)-1], ToleranceMS)
		next.checked = len(c.peers) == len(others) || unanimous && len(c.peers)+1 >= quorum
	}
	next.outvoted = !within(own, next.origin, ToleranceMS)
	if !next.outvoted {
		next.origin = own
	} else if within(old.origin, next.origin, jitterMS) {
		next.origin = old.origin
	}
	c.verdict.Store(next)
	return next.outvoted != old.outvoted
}

// majority looks for `quorum` clocks that agree, and returns their median. It returns own if own is
// among them, or if there are not enough.
func majority(sorted []int64, quorum int, own int64) (origin int64, found bool) {
	origin = own
	for ; len(sorted) >= quorum; sorted = sorted[1:] {
		if !within(sorted[0], sorted[quorum-1], ToleranceMS) {
			continue
		}
		if slices.Contains(sorted[:quorum], own) {
			return own, true
		}
		origin, found = sorted[quorum/2], true
	}
	return origin, found
}

func within(a, b, distance int64) bool { return max(a-b, b-a) <= distance }
