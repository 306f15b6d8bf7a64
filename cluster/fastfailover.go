package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/peer"
)

// A leader whose process has died is replaced without waiting for an election timeout. A node that sees the process gone (Net.PeerDown) tells the other
// voters and hears what they see. Once a majority of all voters says that the leader of this term is gone from them, no quorum follows it any more, and
// the one of them with the newest log stands for election. What one node alone sees, or a minority, changes nothing. A leader that is silent, or cut off
// without a word, is replaced by Raft, whose timeouts go on as ever.
//
// Nothing that nodes say here is trusted for more than the time of an election: Raft compares terms, votes and logs as in any other election.

const (
	// settleAgain is the pause before another look at a group that is busy with what its last leader sent.
	settleAgain = 5 * time.Millisecond
	// lookAgainShare and waitShare are parts of the election timeout: after the first, voters are asked again; the second is how
	// long a majority waits for what the others see, so that not two of them stand.
	lookAgainShare, waitShare = 4, 20
)

// absence is what a voter says of the leader of a group: question and answer of callAbsence.
type absence struct {
	Group     uint16 `json:"group"`
	Leader    string `json:"leader"`
	Term      uint64 `json:"term"`
	Gone      bool   `json:"gone"`                // from who says it, who has looked at all that the leader sent
	LastTerm  uint64 `json:"lastTerm"`            // of its log
	LastIndex uint64 `json:"lastIndex"`           // likewise
	Ready     bool   `json:"ready"`               // it is eligible, and would not yield the leadership
	Preferred bool   `json:"preferred,omitempty"` // it is ready, and in the zone for leaders
	eligible  bool   // it is in that term; who has just started may be in an earlier one, and would not be voted for
	at        time.Time
}

// newer tells whether a candidate with the log of a gets the vote of one with the log of b, and not the other way round.
func (a *absence) newer(b *absence) bool {
	return a.LastTerm > b.LastTerm || a.LastTerm == b.LastTerm && a.LastIndex > b.LastIndex
}

// before tells whether who says a shall stand rather than who says b, both of whose logs are as new.
func (a *absence) before(b *absence, id, other string) bool {
	return cmp.Or(a.standing().compare(b.standing()), cmp.Compare(id, other)) < 0
}

// standing has only what the voter has said, because all voters must come to the same result.
func (a *absence) standing() standing { return standing{probation: !a.Ready, preferred: a.Preferred} }

// successor returns which of the voters stands for election, by what they have said. Of those from whom the leader is gone it is the one with the newest
// log; of equal ones, one that is ready, then a preferred one, and then the first by id. ok is
// false unless the leader is gone from a majority of all voters.
func successor(voters []string, leader string, said map[string]absence) (best string, ok bool) {
	gone := 0
	for _, v := range voters {
		a, heard := said[v]
		if !heard || !a.Gone || v == leader {
			continue
		}
		gone++
		b := said[best]
		if best == "" || a.newer(&b) || !b.newer(&a) && a.before(&b, v, best) {
			best = v
		}
	}
	return best, gone > len(voters)/2
}

// fastFailover is what this node knows of leaders whose process has died.
type fastFailover struct {
	kick chan struct{}

	mu sync.Mutex // guards what follows: calls are answered beside watchLeaders
	of map[uint16]*deadLeader
}

// deadLeader is what voters have said about one leader in one term.
type deadLeader struct {
	leader string
	term   uint64
	said   map[string]absence // by voters, this node included
	asked  time.Time          // when the others were asked last
	since  time.Time          // a majority says that the leader is gone; zero: it never did
	stood  bool               // this node
}

func (s *fastFailover) init() { s.kick, s.of = make(chan struct{}, 1), map[uint16]*deadLeader{} }

// record returns what is known of a's leader and term, and forgets other leaders of the group. Called with mu held.
func (s *fastFailover) record(a *absence) *deadLeader {
	v := s.of[a.Group]
	if v == nil || v.leader != a.Leader || v.term != a.Term {
		v = &deadLeader{leader: a.Leader, term: a.Term, said: map[string]absence{}}
		s.of[a.Group] = v
	}
	return v
}

// told returns what leader this node was told about last, or saw itself, nil if none.
func (s *fastFailover) told(group uint16) *absence {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.of[group]
	if v == nil {
		return nil
	}
	return &absence{Group: group, Leader: v.leader, Term: v.term}
}

// leaderIsDown tells whether a majority has said that the leader of a term is gone.
func (s *fastFailover) leaderIsDown(group uint16, leader string, term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.of[group]
	return v != nil && v.leader == leader && v.term == term && !v.since.IsZero()
}

// hear notes what a voter says, if it is about mine's leader and term and nothing is known of a later one: mine may be a while old.
func (s *fastFailover) hear(from string, theirs, mine *absence) {
	if theirs.Group != mine.Group || theirs.Leader != mine.Leader || theirs.Term != mine.Term {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.of[mine.Group]; v != nil && v.term > mine.Term {
		return
	}
	said := s.record(mine).said
	if !theirs.Gone && !said[from].at.Before(mine.at) {
		return // what the voter has said since the question may have overtaken this answer
	}
	theirs.at = time.Now()
	said[from] = *theirs
	kick(s.kick)
}

// watchLeaders is the goroutine that replaces leaders whose process has died.
func (n *Node) watchLeaders() {
	again := time.NewTimer(time.Hour)
	again.Stop()
	defer again.Stop()
	for {
		select {
		case <-n.failover.kick:
		case <-again.C:
		case <-n.ctx.Done():
			return
		}
		var soonest time.Duration
		for id := range n.ids() {
			if wait := n.replaceLeader(uint16(id)); wait > 0 && (soonest == 0 || wait < soonest) {
				soonest = wait
			}
		}
		if soonest > 0 {
			again.Reset(soonest)
		}
	}
}

// absence is what this node says of the leader of a group. It has a say only if it votes, and follows one. If it follows none in a later
// term it says what it sees of the one that another told it about: perhaps it has just started.
func (n *Node) absence(id uint16, told *absence) (a absence, voters []string, say bool) {
	g, t := n.group(id), n.net.Transport(id)
	if g == nil || t == nil {
		return a, nil, false
	}
	term := g.Raft().CurrentTerm()
	_, leader := g.Raft().LeaderWithID()
	a = absence{Group: id, Leader: string(leader), Term: term}
	if leader == "" && told != nil && told.Term >= term {
		a.Leader, a.Term = told.Leader, told.Term
	}
	f := g.Raft().GetConfiguration()
	if f.Error() != nil {
		return a, nil, false
	}
	for _, s := range f.Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, string(s.ID))
		}
	}
	if a.Leader == "" || a.Leader == n.identity.NodeID || !slices.Contains(voters, n.identity.NodeID) {
		return a, voters, false
	}
	if n.net.PeerDown(a.Leader) && t.Idle() {
		a.LastTerm, a.LastIndex = peer.LastEntry(g.Raft())
		a.Gone, a.eligible = true, a.Term == term && g.Lack() == nil // whether it stands already or not, so that no other does beside it
		a.Ready = a.eligible && n.View().yields(id, n.identity.NodeID) == nil && !n.monitor.vitals().Probation
		a.Preferred = a.Ready && n.View().preferred(n.identity.NodeID)
	}
	a.at = time.Now()
	return a, voters, g.Follows(leader, term)
}

// replaceLeader looks at one group. If its leader is gone, it asks the other voters, and has this node stand for election if it is the successor. It
// returns after what time to look again, 0 if not before something happens.
func (n *Node) replaceLeader(id uint16) (again time.Duration) {
	s := &n.failover
	mine, voters, say := n.absence(id, s.told(id))
	switch {
	case !say || !n.net.PeerDown(mine.Leader):
		return 0
	case !mine.Gone:
		return settleAgain
	}
	election, now, self := n.options.Timing.Election, time.Now(), n.identity.NodeID
	s.mu.Lock()
	v := s.record(&mine)
	v.said[self] = mine
	for from, a := range v.said {
		if now.Sub(a.at) > election/2 {
			delete(v.said, from) // the leader may have come back to it
		}
	}
	ask := now.Sub(v.asked) >= election/lookAgainShare
	if ask {
		v.asked = now
	}
	next, vacant := successor(voters, mine.Leader, v.said)
	news := vacant && v.since.IsZero()
	if news {
		v.since = now
	}
	wait, stood := v.since.Add(election/waitShare).Sub(now), v.stood
	open := slices.ContainsFunc(voters, func(id string) bool { return id != mine.Leader && !v.said[id].Gone })
	s.mu.Unlock()
	if ask {
		n.askAbsence(&mine, voters)
	}
	if news {
		n.learned()
	}
	switch {
	case !vacant || next != self || stood || !mine.eligible:
		return election / lookAgainShare
	case open && wait > 0:
		return wait
	case !n.standFor(&mine):
		return settleAgain
	}
	s.mu.Lock()
	v.stood = true
	s.mu.Unlock()
	n.logger.Debug("the leader is gone, as a majority sees it: standing for election", "group", id, "leader", mine.Leader, "term", mine.Term)
	return election / lookAgainShare
}

// standFor makes this node stand for election in the place of a leader that is gone, if nothing has changed.
func (n *Node) standFor(a *absence) bool {
	g, t := n.group(a.Group), n.net.Transport(a.Group)
	return t != nil && n.refuse(a.Group, n.identity.NodeID, peer.RPCTimeoutNow) == nil && t.StandForElection(func() bool {
		_, now := g.Raft().LeaderWithID()
		return (now == "" || string(now) == a.Leader) && g.Follows(now, a.Term) && g.Raft().State() == raft.Follower && n.net.PeerDown(a.Leader)
	})
}

// askAbsence tells the other voters what this node sees, and hears what they see.
func (n *Node) askAbsence(mine *absence, voters []string) {
	for _, id := range voters {
		if id == mine.Leader || id == n.identity.NodeID {
			continue
		}
		n.running.Go(func() {
			ctx, cancel := context.WithTimeout(n.ctx, n.options.Timing.Election/2)
			defer cancel()
			if theirs, err := ask[absence](ctx, n, id, callAbsence, mine); err == nil {
				n.failover.hear(id, &theirs, mine)
			}
		})
	}
}

// takeAbsence answers callAbsence. Who has not noticed anything yet looks now.
func (n *Node) takeAbsence(_ context.Context, from string, payload []byte) ([]byte, error) {
	var theirs absence
	if err := json.Unmarshal(payload, &theirs); err != nil {
		return nil, err
	}
	mine, voters, say := n.absence(theirs.Group, &theirs)
	if !slices.Contains(voters, from) {
		return nil, errors.New("a node that votes in the group tells who is gone")
	}
	if mine.Gone = mine.Gone && say; say {
		n.failover.hear(from, &theirs, &mine)
		if theirs.Gone && theirs.Leader == mine.Leader && !mine.Gone {
			n.net.DialAgain(mine.Leader)
		}
	}
	return json.Marshal(mine)
}
