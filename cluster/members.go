package cluster

import (
	"slices"

	"github.com/streamd/streamd/cluster/facts"
)

// server is a replica as Raft's configuration of a group has it.
type server struct {
	ID    string `json:"id"`
	Votes bool   `json:"votes"`
}

// want is who should have a replica of a group, and which of them should vote.
type want struct {
	replicas []string
	voters   []string // some of the replicas
}

// stepKind is a change of a group's members.
type stepKind uint8

const (
	stepNone    stepKind = iota
	stepAdd              // as a learner
	stepPromote          // it votes from now on
	stepDemote           // it does not any more
	stepRemove
	stepTransfer // the leadership: this node is to be demoted or removed
)

func (k stepKind) String() string {
	return [...]string{"none", "add as learner", "make a voter", "make a learner", "remove", "hand the leadership to"}[k]
}

// step is the next change; every change is decided on what the one before it has led to.
type step struct {
	kind stepKind
	node string
}

// situation is what the next change of a group is decided on.
type situation struct {
	self     string // it leads
	servers  []server
	want     want
	yield    bool                 // this node should lead nothing
	hanging  bool                 // this node is waiting for its disk
	alive    func(id string) bool // it was heard lately
	fitness  func(id string) facts.Fitness
	leader   func(id string) bool     // it may lead: it is alive and should not yield itself
	leads    func(id string) int      // how many groups it leads, nil: one is as good as another
	standing func(id string) standing // see View.standing; may be nil
	turn     int                      // among nodes that lead as many as each other, it is this one's
	leaves   func(id string) bool     // it is being removed from the cluster
	zones    zones
}

// next returns the change that brings a group nearer to what it should be. One that would leave fewer live voters than a majority is
// never made; no live voter goes before its successor votes.
func (s *situation) next() step {
	if st := s.bury(); st.kind != stepNone {
		return st
	}
	for _, id := range s.want.replicas {
		if !s.has(id) {
			return step{stepAdd, id}
		}
	}
	for _, id := range s.want.voters {
		if !s.votes(id) && s.mayVote(id) {
			return step{stepPromote, id}
		}
	}
	for _, sv := range s.servers {
		if !sv.Votes && !slices.Contains(s.want.replicas, sv.ID) {
			return step{stepRemove, sv.ID}
		}
	}
	for _, id := range s.replaced(s.votersNow()) {
		if id != s.self && s.dispensable(id) {
			return s.dismiss(id)
		}
	}
	switch own := s.fitness(s.self).Grade; {
	case s.yield || !slices.Contains(s.want.voters, s.self):
		return s.handOver(facts.Blocked) // a slow leader is better than one that cannot stay
	case s.hanging && s.fitness(s.self).Hangs: // a handover needs the disk, so it waits
	case own == facts.Distant || own == facts.SlowDisk: // the watchdog handles worse grades
		return s.handOver(facts.Behind)
	}
	return step{}
}

// replaced returns those of the voters that may go next: their successors are among the voters.
// While several replicas move, only the fullest zones give one up, so that none gets a majority.
func (s *situation) replaced(voters []string) []string {
	if len(voters) <= len(s.want.voters) {
		return nil
	}
	old := slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return slices.Contains(s.want.voters, id) })
	fullest := 0
	for _, id := range old {
		fullest = max(fullest, s.zones.count(voters, id))
	}
	return slices.DeleteFunc(old, func(id string) bool { return s.zones.count(voters, id) < fullest })
}

// bury removes a dead voter that should not vote, before its successor makes the majority larger.
// Unless the voter leaves the cluster, it may come back, so it stays until the successor is filled.
func (s *situation) bury() step {
	filled := s.votersNow()
	for _, id := range s.want.voters {
		if !s.votes(id) && s.filled(id) {
			filled = append(filled, id)
		}
	}
	for _, id := range s.votersNow() {
		if id != s.self && !s.alive(id) && !slices.Contains(s.want.voters, id) && s.can(id) &&
			(s.leaves(id) || slices.Contains(s.replaced(filled), id)) {
			return s.dismiss(id)
		}
	}
	return step{}
}

func (s *situation) dismiss(id string) step {
	if slices.Contains(s.want.replicas, id) {
		return step{stepDemote, id}
	}
	return step{stepRemove, id}
}

// filled reports whether a replica has a state and keeps up, even if slowly.
func (s *situation) filled(id string) bool { return s.has(id) && s.fitness(id).Grade < facts.Empty }

// commits reports whether a majority of the given voters has caught up.
func (s *situation) commits(voters []string) bool {
	return enoughWithout(voters, "", func(id string) bool { return id == s.self || s.fitness(id).CaughtUp })
}

// mayVote reports whether a learner can become a voter without a pause of the group.
func (s *situation) mayVote(id string) bool {
	return s.filled(id) && (s.fitness(id).CaughtUp || s.commits(append(s.votersNow(), id)))
}

// dispensable reports whether a voter can go without a pause of the group.
func (s *situation) dispensable(id string) bool {
	return s.can(id) && (!s.fitness(id).CaughtUp || s.commits(without(s.votersNow(), id)))
}

// handOver picks the voter that should lead instead of this node, unless its grade is above worst.
func (s *situation) handOver(worst facts.Grade) step {
	if ids := s.heirs(); len(ids) > 0 && s.fitness(ids[0]).Grade <= worst {
		return step{stepTransfer, ids[0]}
	}
	return step{}
}

// heirs are the voters that could lead instead of this node, the fittest one first.
func (s *situation) heirs() (ids []string) {
	for _, id := range s.want.voters {
		if id != s.self && s.votes(id) && s.leader(id) && s.filled(id) {
			ids = append(ids, id)
		}
	}
	if s.leads != nil && len(ids) > 0 {
		ids = rotated(ids, s.turn)
	}
	slices.SortStableFunc(ids, func(a, b string) int { return s.standingOf(a).compare(s.standingOf(b)) })
	return ids
}

func (s *situation) standingOf(id string) (of standing) {
	if s.standing != nil {
		of = s.standing(id)
	}
	if s.leads != nil {
		of.leads = s.leads(id)
	}
	of.grade = s.fitness(id).Grade
	return of
}

// rotated returns a list that begins with another element for each turn. ids must not be empty.
func rotated(ids []string, turn int) []string {
	turn %= len(ids)
	return slices.Concat(ids[turn:], ids[:turn])
}

func (s *situation) has(id string) bool {
	return slices.ContainsFunc(s.servers, func(sv server) bool { return sv.ID == id })
}

func (s *situation) votes(id string) bool { return slices.Contains(s.votersNow(), id) }

func (s *situation) votersNow() []string { return votersOf(s.servers) }

func votersOf(servers []server) []string {
	var ids []string
	for _, sv := range servers {
		if sv.Votes {
			ids = append(ids, sv.ID)
		}
	}
	return ids
}

// can tells whether enough live voters are left without one.
func (s *situation) can(without string) bool {
	return enoughWithout(s.votersNow(), without, func(id string) bool { return id == s.self || s.alive(id) })
}

// enoughWithout tells whether a majority of the voters that are left without one is alive.
func enoughWithout(voters []string, without string, alive func(id string) bool) bool {
	left, live := 0, 0
	for _, id := range voters {
		if id == without {
			continue
		}
		left++
		if alive(id) {
			live++
		}
	}
	return live > left/2
}
