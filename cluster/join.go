package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
)

// The calls between nodes; what they carry is JSON.
const (
	callHello    = peer.FirstCall + iota // who is there, of which cluster? For anybody
	callJoin                             // take me, for anybody
	callInvite                           // join my cluster, for who has none
	callStatus                           // mine is this, what is yours?
	callFresh                            // what is committed, of these groups?
	callMeta                             // a request to the leader of the meta group
	callTransfer                         // hand a leadership over
	callMembers                          // who is in the cluster? Only with TLS
	callAbsence                          // your leader is gone from me; from you as well?
	callNotes                            // hear this; not JSON: u64 life of the process, u64 number of the batch, bytes of whoever uses nodes
	callGather                           // fetch the bundles of my snapshot; how far are you?
	callSplit                            // may your replica be split?
	callPurge                            // run this phase of a purge; is it done?
	callCommit                           // tell me at once when this entry is committed
)

const (
	// askEvery is the pause between two rounds of questions at the beginning of a node.
	askEvery = 500 * time.Millisecond
	// answerWithin bounds one of these questions.
	answerWithin = 2 * time.Second
	// sayAgain is how often a node that waits says what for.
	sayAgain = 10 * time.Second
)

// greeting is the answer to callHello.
type greeting struct {
	Node    string `json:"node"`
	Name    string `json:"name,omitempty"`
	Cluster string `json:"cluster,omitempty"` // none yet
	Shards  int    `json:"shards,omitempty"`  // of that cluster

	Pending   bool `json:"pending,omitempty"`   // that cluster was restored, and may never start
	Protected bool `json:"protected,omitempty"` // the node's configuration demands a login
}

func (n *Node) hello(context.Context, string, []byte) ([]byte, error) {
	answer := greeting{Node: n.identity.NodeID, Name: n.options.Name, Cluster: n.net.ClusterID()}
	answer.Pending, answer.Protected = n.pending.Load(), n.ownUsers().Protected()
	if answer.Cluster != "" {
		answer.Shards = n.identity.Shards // written before the net knew of the cluster
	}
	return json.Marshal(answer)
}

// ask makes a call with JSON both ways, to a node or to whoever is at an address.
func ask[A any](ctx context.Context, n *Node, to string, kind peer.RPCKind, question any) (answer A, err error) {
	b, err := json.Marshal(question)
	if err != nil {
		return answer, err
	}
	call := n.net.Call
	if strings.Contains(to, ":") { // ids have none
		call = n.net.CallOpen
	}
	if b, err = call(ctx, to, kind, b); err != nil {
		return answer, err
	}
	if err = json.Unmarshal(b, &answer); err != nil {
		err = fmt.Errorf("answer of %s to %s: %w", to, kind, err)
	}
	return answer, err
}

// herald says what a node waits for: when that changes, and now and then.
type herald struct {
	node *Node
	last string
	at   time.Time
}

// say takes a text that completes "the node waits for". A reason may follow after a colon.
func (h *herald) say(text string) {
	if text != h.last {
		h.node.options.Waiting(h.node.identity.NodeID, text)
	}
	if text == h.last && time.Since(h.at) < sayAgain {
		return
	}
	h.last, h.at = text, time.Now()
	h.node.logger.Warn("not in a cluster yet", "waiting", text)
}

// seeds are the addresses where there may be nodes of the cluster.
func (n *Node) seeds() []string {
	seeds := slices.Clone(n.options.Join)
	for name, address := range n.options.Peers {
		if name != n.options.Name {
			seeds = append(seeds, address)
		}
	}
	slices.Sort(seeds[len(n.options.Join):])
	return seeds
}

// discover finds the cluster that this node shall belong to, or begins it, and writes the identity. Only then the node asks to be
// admitted: so it is never admitted by an id that it does not remember.
func (n *Node) discover() error {
	h := herald{node: n}
	for {
		seeds := n.seeds()
		cluster, shards, missing, err := n.survey(seeds)
		switch {
		case err != nil:
			return err
		case cluster != "":
			if err := n.belong(store.Identity{NodeID: n.identity.NodeID, ClusterID: cluster, Shards: shards}); err != nil {
				return err
			}
			return nil
		case len(missing) == 0 && n.first():
			identity, err := n.found(n.identity.NodeID)
			if err != nil {
				return err
			}
			n.identity.ClusterID, n.identity.Shards = identity.ClusterID, identity.Shards // the id is being read
			return n.net.SetCluster(identity.ClusterID)
		case len(missing) > 0:
			h.say("the other nodes: " + strings.Join(missing, "; "))
		case len(seeds) > 0:
			h.say("the other nodes: none of " + strings.Join(seeds, ", ") + " belongs to a cluster yet")
		default:
			h.say("an invitation: the data directory is empty. If the cluster exists, mount this node's disk, " +
				"or start it with --join and another node's cluster-port. --bootstrap would begin a new, empty cluster")
		}
		select {
		case at := <-n.invited:
			n.options.Join = append(n.options.Join, at)
		case <-time.After(askEvery):
		case <-n.ctx.Done():
			return context.Cause(n.ctx)
		}
	}
}

// first tells whether this node is the one of the peers that begins the cluster.
func (n *Node) first() bool {
	for name := range n.options.Peers {
		if name < n.options.Name {
			return false
		}
	}
	return len(n.options.Peers) > 0
}

// seedAnswer is the greeting of the node at an address, or the reason why there is none.
type seedAnswer struct {
	greeting
	at  string
	err error
}

// greet asks at all addresses at once.
func (n *Node) greet(seeds []string) []seedAnswer {
	ctx, cancel := context.WithTimeout(n.ctx, answerWithin)
	defer cancel()
	answers := make([]seedAnswer, len(seeds))
	var all sync.WaitGroup
	for i, at := range seeds {
		all.Go(func() {
			answer, err := ask[greeting](ctx, n, at, callHello, struct{}{})
			answers[i] = seedAnswer{answer, at, err}
		})
	}
	all.Wait()
	return answers
}

// survey looks for a cluster at the seeds. missing has the reasons not to begin a new one.
func (n *Node) survey(seeds []string) (cluster string, shards int, missing []string, err error) {
	for _, f := range n.greet(seeds) {
		switch c := f.Cluster; {
		case f.err != nil:
			missing = append(missing, f.err.Error())
		case f.Pending:
			missing = append(missing, "the restored node at "+f.at+" has not begun its cluster yet")
		case c != "" && cluster != "" && c != cluster:
			return "", 0, nil, fmt.Errorf("there are nodes of two clusters, %s and %s (at %s): remove the addresses of one", cluster, c, f.at)
		case c != "":
			cluster, shards = c, max(f.Shards, 1) // older nodes know of one only
		case len(n.options.Peers) > 0 && n.options.Peers[f.Name] != f.at:
			missing = append(missing, fmt.Sprintf("the node at %s is called %q, which the peers of this node have elsewhere or not at all",
				f.at, f.Name))
		case f.Protected && n.ownUsers().Open:
			missing = append(missing, needsPassword(f.at))
		}
	}
	slices.Sort(missing)
	return cluster, shards, missing, nil
}

// belong writes down which cluster this node is of.
func (n *Node) belong(identity store.Identity) error {
	if err := store.WriteIdentity(n.options.FS, n.options.Dir, identity); err != nil {
		return err
	}
	n.identity.ClusterID, n.identity.Shards = identity.ClusterID, identity.Shards // the id is being read
	return n.net.SetCluster(identity.ClusterID)
}

// record is this node as a member.
func (n *Node) record() Member {
	o := &n.options
	m := Member{ID: n.identity.NodeID, Name: o.Name, Peer: o.Advertise, Client: o.Client, State: StateMember, Zone: o.Zone}
	m.Client.TLSPort = int(n.tlsPort.Load())
	return m
}

// applicant is a node that asks to be a member.
type applicant struct {
	Member
	Level int             `json:"level,omitempty"`
	Users facts.NodeUsers `json:"users,omitzero"`
}

// admission is the answer to callJoin.
type admission struct {
	Cluster string   `json:"cluster"`
	Nodes   []Member `json:"nodes"`
	Removed bool     `json:"removed,omitempty"`
	// Users protect the new member until it has read the log of the meta group.
	Users metaUsers `json:"users,omitzero"`
	// Origin relates the backups of the new member to those that the cluster was restored from.
	Origin json.RawMessage `json:"origin,omitempty"`
}

// beAdmitted asks until the cluster has taken this node as a member.
func (n *Node) beAdmitted() error {
	h := herald{node: n}
	for {
		seeds := n.seeds()
		if len(seeds) == 0 {
			h.say("an invitation: the cluster has not taken this node yet; start it with join or peers")
		}
		for _, at := range seeds {
			ctx, cancel := context.WithTimeout(n.ctx, 2*answerWithin)
			answer, err := ask[admission](ctx, n, at, callJoin, applicant{n.record(), n.options.Level, n.ownUsers()})
			cancel()
			switch {
			case err != nil:
				h.say("the cluster to admit it: " + err.Error())
				continue
			case answer.Removed:
				return &RemovedError{n.identity.NodeID}
			case answer.Cluster != n.identity.ClusterID:
				return fmt.Errorf("the node at %s is of cluster %s, this node of %s: its data directory is another cluster's",
					at, answer.Cluster, n.identity.ClusterID)
			}
			for _, m := range answer.Nodes {
				n.book.hear(m.ID, m.Peer)
			}
			n.book.meet(answer.Nodes)
			n.former = answer.Users.Users
			n.logger.Info("the cluster has taken this node", "cluster", answer.Cluster, "node", n.identity.NodeID)
			if answer.Origin == nil {
				return nil
			}
			return store.SaveOrigin(n.options.FS, n.options.Dir, answer.Origin)
		}
		select {
		case at := <-n.invited:
			n.options.Join = append(n.options.Join, at)
		case <-time.After(askEvery):
		case <-n.ctx.Done():
			return context.Cause(n.ctx)
		}
	}
}

// takeJoin answers callJoin, on any member.
func (n *Node) takeJoin(ctx context.Context, from string, payload []byte) ([]byte, error) {
	var m applicant
	if err := json.Unmarshal(payload, &m); err != nil {
		return nil, err
	}
	if m.ID != from {
		return nil, fmt.Errorf("node %s asks for another, %.64q", from, m.ID)
	}
	if name := peer.CallerName(ctx); name != "" && name != m.Name {
		return nil, fmt.Errorf("a node with the certificate of %q calls itself %.64q", name, m.Name)
	}
	answer := admission{Cluster: n.identity.ClusterID}
	if n.host.committed.Load().removed(from) {
		answer.Removed = true
		return json.Marshal(answer)
	}
	if err := n.admitUsers(ctx, m.Users); err != nil {
		return nil, err
	}
	if _, err := n.request(ctx, petition{Do: doJoin, Node: m.Member, Level: m.Level}); err != nil {
		return nil, err
	}
	state := n.host.committed.Load()
	answer.Nodes, answer.Users = state.members(), state.Users
	answer.Origin, _ = store.LoadOrigin(n.options.FS, n.options.Dir) // without it, a restore asks more
	return json.Marshal(answer)
}

// takeInvitation answers callInvite: this node asks there whether it may join.
func (n *Node) takeInvitation(_ context.Context, _ string, payload []byte) ([]byte, error) {
	var at string
	if err := json.Unmarshal(payload, &at); err != nil {
		return nil, err
	}
	if m := (Member{ID: "x", Peer: at}); m.check() != nil {
		return nil, fmt.Errorf("%.64q is no address", at)
	}
	if n.groups[metaGroup].Load() != nil {
		return nil, fmt.Errorf("node %s belongs to cluster %s already", n.identity.NodeID, n.identity.ClusterID)
	}
	select {
	case n.invited <- at:
	default: // it has enough
	}
	return []byte("{}"), nil
}
