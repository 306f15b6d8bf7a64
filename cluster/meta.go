package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/internal/library"
)

// The meta group replicates who is in the cluster and who has which shard, the policies (metapolicies.go) and the users (metausers.go). Its state is small and never changed: each operation makes
// another one, as a function of the former and of nothing else.

// MemberState is how far a node belongs to the cluster.
type MemberState string

// A node joins as a member. One that is removed first moves away what it has; its id is never used again.
const (
	StateMember   MemberState = "member"
	StateDraining MemberState = "draining" // it should lead nothing, and have nothing that another node can have
	StateLeaving  MemberState = "leaving"  // the same, and then it is removed
	StateRemoved  MemberState = "removed"
)

// ClientAddress is where clients find a node.
type ClientAddress struct {
	IP       string `json:"ip,omitempty"`
	Hostname string `json:"hostname,omitempty"`
	Port     int    `json:"port,omitempty"`
	TLSPort  int    `json:"tlsPort,omitempty"` // with TLS; only from UsersLevel on
}

// Member is a node of the cluster. Of one that was removed only id and state are kept.
type Member struct {
	ID     string        `json:"id"`
	Name   string        `json:"name,omitempty"`
	Peer   string        `json:"peer,omitempty"` // where other nodes find it
	Client ClientAddress `json:"client,omitzero"`
	State  MemberState   `json:"state"`
	Zone   string        `json:"zone,omitempty"` // its failure domain; only from feature level 5 on
}

// Placement says who should have a shard. Who has it is up to its Raft group.
type Placement struct {
	Group    uint16            `json:"group"`
	Slots    []facts.SlotRange `json:"slots"`
	Replicas []string          `json:"replicas"`
}

// metaState is what the meta group replicates.
type metaState struct {
	Level    int         `json:"version"` // the cluster's feature level (level.go)
	Cluster  string      `json:"cluster"`
	Replicas int         `json:"replicas"` // of each shard
	Revision uint64      `json:"revision"` // number of operations; 0: the cluster has not begun
	Nodes    []Member    `json:"nodes"`    // in the order in which they joined
	Shards   []Placement `json:"shards"`
	// Policies are those of all shards, where there are several. One shard alone has its own.
	Policies metaPolicies `json:"policies,omitzero"`
	Users    metaUsers    `json:"users,omitzero"`
	Secret   secret       `json:"secret,omitempty"`
	// Libraries are the libraries of functions, where there are several shards.
	Libraries library.Set `json:"libraries,omitzero"`
	// Splits are all that have begun, in order. Only the last one may be under way.
	Splits []metaSplit `json:"splits,omitempty"`
}

const (
	maxMembers   = 256      // at a time
	maxMetaNodes = 16 << 10 // with those that were removed
	maxReplicas  = 15
	maxMetaOp    = 8 << 20 // init may bring all policies and libraries
	maxMetaState = 16 << 20
	maxHostBytes = 256
)

type metaKind string

const (
	metaInit   metaKind = "init"
	metaJoin   metaKind = "join"   // Node
	metaUpdate metaKind = "update" // Node: its name, addresses and zone
	metaMark   metaKind = "state"  // Node: its state
	metaPlace  metaKind = "place"  // Shards: the replicas of one or more

	metaSetPolicy    metaKind = "setpolicy"    // Policy
	metaDeletePolicy metaKind = "deletepolicy" // Policy: its name

	metaSetUsers  metaKind = "setusers"  // Users, with the revision that they were made from
	metaSetSecret metaKind = "setsecret" // Secret

	metaLibraries metaKind = "libraries" // Change

	metaBeginSplit metaKind = "split"    // Slots
	metaDivide     metaKind = "divide"   // Child; Policies and Libraries of the only shard
	metaEndSplit   metaKind = "endsplit" // Child

	// metaRaise raises the feature level by one. It has no fields, so that programs which do not know it name it when they refuse it.
	metaRaise metaKind = "raise"
)

// metaOp is one operation.
type metaOp struct {
	Kind     metaKind    `json:"op"`
	Cluster  string      `json:"cluster,omitempty"`
	Replicas int         `json:"replicas,omitempty"`
	Node     Member      `json:"node,omitzero"`
	Shards   []Placement `json:"shards,omitempty"`
	Policy   metaPolicy  `json:"policy,omitzero"`
	// Policies are what a cluster begins with that is made of a backup.
	Policies metaPolicies `json:"policies,omitzero"`
	Users    metaUsers    `json:"users,omitzero"`
	Secret   secret       `json:"-"` // in the place of Cluster, see hideSecret
	// Libraries are for metaInit, like Policies.
	Libraries library.Set     `json:"libraries,omitzero"`
	Change    *library.Change `json:"change,omitempty"`
	Slots     facts.SlotRange `json:"slots,omitzero"`
	Child     uint16          `json:"child,omitempty"`
}

// encode makes a line: several operations may be in one log entry.
func (o *metaOp) encode() ([]byte, error) {
	b, err := json.Marshal(o.hideSecret())
	if err == nil && len(b) > maxMetaOp {
		err = fmt.Errorf("operation of %d bytes, %d allowed", len(b), maxMetaOp)
	}
	return append(b, '\n'), err
}

// eachMetaOp calls fn for each operation in the data of a log entry.
func eachMetaOp(b []byte, fn func(*metaOp) error) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	for {
		var o metaOp
		if err := d.Decode(&o); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("operation of the meta group: %w", err)
		}
		if err := o.findSecret(); err != nil {
			return err
		}
		if err := fn(&o); err != nil {
			return err
		}
	}
}

// decodeKnown reads one value of JSON. What a newer program has added must not be lost: it is refused.
func decodeKnown(b []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

func (s *metaState) encode(w io.Writer) error { return json.NewEncoder(w).Encode(s) }

// readMetaState reads what encode wrote, to the end, for a program that knows a feature level.
func readMetaState(r io.Reader, level int) (*metaState, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxMetaState+1))
	if err != nil {
		return nil, err
	}
	if len(b) > maxMetaState {
		return nil, fmt.Errorf("state of the meta group of more than %d bytes", maxMetaState)
	}
	var s *metaState
	if json.Unmarshal(b, &s) == nil && s != nil { // whatever fields a newer program has added
		if err := s.understood("", level); err != nil {
			return nil, err
		}
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	s = &metaState{}
	if err := d.Decode(s); err != nil {
		return nil, fmt.Errorf("state of the meta group: %w", err)
	}
	if d.More() || s.Level < firstLevel {
		return nil, fmt.Errorf("state of the meta group of version %d, or with something behind it", s.Level)
	}
	return s, nil
}

// find returns a node, nil if there never was one of that id.
func (s *metaState) find(id string) *Member {
	for i := range s.Nodes {
		if s.Nodes[i].ID == id {
			return &s.Nodes[i]
		}
	}
	return nil
}

// removed tells whether a node was a member once and is not any more.
func (s *metaState) removed(id string) bool {
	m := s.find(id)
	return m != nil && m.State == StateRemoved
}

// members returns the nodes that are not removed.
func (s *metaState) members() []Member {
	return slices.DeleteFunc(slices.Clone(s.Nodes), func(m Member) bool { return m.State == StateRemoved })
}

// shard returns the placement of a group, nil if there is none.
func (s *metaState) shard(group uint16) *Placement {
	for i := range s.Shards {
		if s.Shards[i].Group == group {
			return &s.Shards[i]
		}
	}
	return nil
}

// clone copies what apply changes.
func (s *metaState) clone() *metaState {
	c := *s
	c.Nodes, c.Shards, c.Splits = slices.Clone(s.Nodes), slices.Clone(s.Shards), slices.Clone(s.Splits)
	return &c
}

// apply carries an operation out. It returns s itself if that changes nothing, and an error if the operation does not fit: then every
// replica finds that it does not, and nothing changes.
func (s *metaState) apply(o *metaOp) (*metaState, error) {
	if s.Revision == 0 != (o.Kind == metaInit) {
		return s, fmt.Errorf("operation %q of the meta group at revision %d", o.Kind, s.Revision)
	}
	next := s.clone()
	var changed bool
	var err error
	switch o.Kind {
	case metaInit:
		changed, err = true, next.init(o)
	case metaJoin:
		changed, err = next.join(o.Node)
	case metaUpdate:
		changed, err = next.update(o.Node)
	case metaMark:
		changed, err = next.mark(o.Node.ID, o.Node.State)
	case metaPlace:
		changed, err = next.place(o.Shards)
	case metaSetPolicy:
		changed, err = next.setPolicy(&o.Policy)
	case metaDeletePolicy:
		changed, err = next.deletePolicy(string(o.Policy.Name))
	case metaSetUsers:
		changed, err = next.setUsers(o.Users.Users)
	case metaSetSecret:
		changed, err = next.setSecret(o.Secret)
	case metaLibraries:
		changed, err = next.changeLibraries(o.Change)
	case metaBeginSplit:
		changed, err = next.beginSplit(o.Slots)
	case metaDivide:
		changed = next.divide(o)
	case metaEndSplit:
		changed = next.endSplit(o.Child)
	case metaRaise:
		next.Level++
		changed = true
	default:
		return s, fmt.Errorf("%w: %q", errMetaKind, o.Kind)
	}
	if err != nil || !changed {
		return s, err
	}
	next.Revision++
	return next, nil
}

// errMetaKind is final: what this node does not understand it must not skip.
var errMetaKind = errors.New("operation of the meta group that this node does not know: it must be upgraded before it can go on")

func (s *metaState) init(o *metaOp) error {
	switch {
	case !peer.ValidName(o.Cluster):
		return fmt.Errorf("cluster id %q", o.Cluster)
	case o.Replicas < 1 || o.Replicas > maxReplicas:
		return fmt.Errorf("%d replicas, 1 to %d are possible", o.Replicas, maxReplicas)
	case len(o.Shards) == 0:
		return errors.New("a cluster without shards")
	}
	s.Level, s.Cluster, s.Replicas, s.Shards, s.Policies = firstLevel, o.Cluster, o.Replicas, o.Shards, o.Policies
	if !s.Policies.IsZero() {
		s.Level = policiesLevel
	}
	if s.Libraries = o.Libraries; !s.Libraries.IsZero() {
		s.Level = library.Level
	}
	_, err := s.join(o.Node)
	return err
}

// RemovedError is the end of a node that is not of the cluster any more.
type RemovedError struct{ Node string }

func (e *RemovedError) Error() string {
	return fmt.Sprintf("node %s was removed from the cluster, for ever: to use this machine again give it an empty data directory and have it join",
		e.Node)
}

func (s *metaState) join(m Member) (changed bool, err error) {
	m.State = StateMember
	if err := m.check(); err != nil {
		return false, err
	}
	if old := s.find(m.ID); old != nil {
		if old.State == StateRemoved {
			return false, &RemovedError{m.ID}
		}
		return s.update(m)
	}
	if len(s.members()) >= maxMembers || len(s.Nodes) >= maxMetaNodes {
		return false, fmt.Errorf("the cluster has %d nodes already, and had %d in all", len(s.members()), len(s.Nodes))
	}
	s.Nodes = append(s.Nodes, m)
	return true, nil
}

func (s *metaState) update(m Member) (changed bool, err error) {
	old := s.find(m.ID)
	if old == nil || old.State == StateRemoved {
		return false, &UnknownNodeError{m.ID}
	}
	m.State = old.State
	if err := m.check(); err != nil {
		return false, err
	}
	changed, *old = *old != m, m
	return changed, nil
}

// UnknownNodeError means that no member of the cluster has an id.
type UnknownNodeError struct{ Node string }

func (e *UnknownNodeError) Error() string {
	return fmt.Sprintf("node %.64q is not a member of the cluster", e.Node)
}

func (s *metaState) mark(id string, state MemberState) (changed bool, err error) {
	m := s.find(id)
	if m == nil {
		return false, &UnknownNodeError{id}
	}
	if m.State == state {
		return false, nil
	}
	allowed := false
	switch state {
	case StateMember:
		allowed = m.State == StateDraining
	case StateDraining:
		allowed = m.State == StateMember
	case StateLeaving:
		allowed = m.State != StateRemoved
	case StateRemoved:
		allowed = m.State == StateLeaving
	}
	if !allowed {
		return false, fmt.Errorf("node %s is %s and cannot become %.16q", id, m.State, state)
	}
	if m.State = state; state == StateRemoved {
		*m = Member{ID: id, State: state}
	}
	return true, nil
}

func (s *metaState) place(shards []Placement) (changed bool, err error) {
	for _, p := range shards {
		at := s.shard(p.Group)
		if at == nil {
			return false, fmt.Errorf("there is no shard of group %d", p.Group)
		}
		if s.pinned(p.Group) {
			return false, errSplitting
		}
		if len(p.Replicas) == 0 || len(p.Replicas) > maxReplicas {
			return false, fmt.Errorf("shard of group %d on %d nodes", p.Group, len(p.Replicas))
		}
		for i, id := range p.Replicas {
			if m := s.find(id); m == nil || m.State == StateRemoved || slices.Contains(p.Replicas[:i], id) {
				return false, fmt.Errorf("shard of group %d on node %.64q, which is no member or named twice", p.Group, id)
			}
		}
		changed = changed || !slices.Equal(at.Replicas, p.Replicas)
		at.Replicas = slices.Clone(p.Replicas)
	}
	return changed, nil
}

// check refuses what could not be shown or connected to.
func (m *Member) check() error {
	if !peer.ValidName(m.ID) {
		return fmt.Errorf("node id %.64q", m.ID)
	}
	if m.Name != "" && !peer.ValidName(m.Name) {
		return fmt.Errorf("node name %.64q: letters, digits, - and _ only, at most %d", m.Name, peer.MaxNameBytes)
	}
	if m.Zone != "" && !peer.ValidName(strings.ReplaceAll(m.Zone, ".", "-")) {
		return fmt.Errorf("zone %.64q: letters, digits, dots, - and _ only, at most %d", m.Zone, peer.MaxNameBytes)
	}
	host, port, err := net.SplitHostPort(m.Peer)
	if err != nil || !validHost(host) {
		return fmt.Errorf("address %.64q of node %s is not host:port", m.Peer, m.ID)
	}
	if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
		return fmt.Errorf("address %.64q of node %s has no valid port", m.Peer, m.ID)
	}
	c := m.Client
	if c.IP != "" && !validHost(c.IP) || c.Hostname != "" && !validHost(c.Hostname) || c.Port < 0 || c.Port > 65535 ||
		c.TLSPort < 0 || c.TLSPort > 65535 {
		return fmt.Errorf("client address %.64q, %.64q, %d, with TLS %d, of node %s", c.IP, c.Hostname, c.Port, c.TLSPort, m.ID)
	}
	return nil
}

// validHost accepts names and addresses, with the zone of one.
func validHost(s string) bool {
	if s == "" || len(s) > maxHostBytes {
		return false
	}
	for _, c := range []byte(s) {
		if c <= ' ' || c >= 0x7f || bytes.IndexByte([]byte(`"'\,;@[]/`), c) >= 0 {
			return false
		}
	}
	return true
}
