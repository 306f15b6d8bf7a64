package settings

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

const (
	// maxLabel is the longest name of a node, maxPeers the most nodes that a setting lists.
	maxLabel = 64
	maxPeers = 256
)

var errLabel = fmt.Errorf("names may only contain letters, digits, - and _, at most %d of them", maxLabel)

var errZone = fmt.Errorf("zones may only contain letters, digits, dots, - and _, at most %d of them", maxLabel)

// validLabel tells whether a name fits into a certificate, see cluster.Authority.
func validLabel(name string) bool {
	return name != "" && len(name) <= maxLabel && !strings.ContainsFunc(name, func(c rune) bool {
		return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '_')
	})
}

func commasOrBlanks(c rune) bool { return c == ',' || c == ' ' || c == '\t' }

// checkAddress tells what is wrong with HOST:PORT.
func checkAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || len(host) > maxHost || strings.IndexFunc(host, notInHost) >= 0 {
		return fmt.Errorf("%q is not an address: give HOST:PORT", address)
	}
	if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
		return fmt.Errorf("%q has no port between 1 and 65535", address)
	}
	return nil
}

func parseHosts(value string) (string, error) {
	words := strings.FieldsFunc(value, commasOrBlanks)
	if len(words) > maxPeers {
		return "", fmt.Errorf("%d addresses, %d are possible", len(words), maxPeers)
	}
	for _, address := range words {
		if err := checkAddress(address); err != nil {
			return "", err
		}
	}
	return strings.Join(words, " "), nil
}

func parsePeers(value string) (string, error) {
	words := strings.FieldsFunc(value, commasOrBlanks)
	if len(words) > maxPeers {
		return "", fmt.Errorf("%d nodes, %d are possible", len(words), maxPeers)
	}
	nameOf := make(map[string]string) // by address
	seen := make(map[string]bool)
	for _, word := range words {
		name, address, given := strings.Cut(word, "=")
		if !given {
			return "", fmt.Errorf("%q has no name: give NAME=HOST:PORT", word)
		}
		if !validLabel(name) {
			return "", errLabel
		}
		if err := checkAddress(address); err != nil {
			return "", err
		}
		if seen[name] {
			return "", fmt.Errorf("%q is given twice", name)
		}
		if other := nameOf[address]; other != "" {
			return "", fmt.Errorf("%q and %q have the same address", other, name)
		}
		seen[name], nameOf[address] = true, name
	}
	return strings.Join(words, " "), nil
}

// checkCluster tells whether the settings about clusters go together, and finds out which of the peers this node is. What is asked for
// and cannot be is an error; what is asked for and is surpassed, a warning.
func (s *Settings) checkCluster(hostname func() (string, error)) (warnings []string, err error) {
	if !s.ClusterEnabled() {
		return nil, s.checkAlone()
	}
	if err := s.checkBeginning(); err != nil {
		return nil, err
	}
	if s.ClusterCompat() {
		return nil, errors.New("cluster-compat makes one server look like a cluster: it contradicts cluster-enabled")
	}
	if err := s.checkPeerTLS(); err != nil {
		return nil, err
	}
	if err := s.checkPorts(); err != nil {
		return nil, err
	}
	if err := s.findName(hostname); err != nil {
		return nil, err
	}
	if !s.AppendOnly() {
		warnings = append(warnings, "appendonly no has no effect: a node of a cluster always logs")
	}
	if s.given("appendfsync") && s.AppendFsync() != FsyncAlways {
		warnings = append(warnings, "appendfsync "+s.text("appendfsync")+" has no effect: a cluster syncs every write before it answers")
	}
	if s.onlyHere() {
		warnings = append(warnings, "other machines cannot reach this node, because bind is "+s.text("bind")+": set bind, or cluster-bind")
	}
	return warnings, nil
}

// given tells whether a setting was set, be it to its default.
func (s *Settings) given(name string) bool { return s.set[s.index[name]] }

// checkAlone refuses what only a node of a cluster has. Who gives that means a node, and one that starts as a single server would answer
// OK to writes that its cluster never sees. What Redis has too is not in the way, since files for Redis may have it without a cluster.
func (s *Settings) checkAlone() error {
	for _, name := range []string{
		"cluster-bootstrap", "cluster-join", "cluster-peers", "cluster-bind", "cluster-name", "cluster-replicas", "cluster-shards", "cluster-timing",
		"cluster-tls-cert-file", "cluster-tls-key-file", "cluster-tls-ca-file", "cluster-insecure-peers", "cluster-adopt", "cluster-zone",
		"cluster-machine",
	} {
		if i := s.index[name]; s.values[i] != s.rows[i].Default {
			return fmt.Errorf("%s is for nodes of a cluster: set cluster-enabled yes as well (--cluster)", name)
		}
	}
	return nil
}

// checkBeginning is about how a node comes to its cluster.
func (s *Settings) checkBeginning() error {
	var ways []string
	for _, w := range []struct {
		name  string
		given bool
	}{{"cluster-bootstrap", s.ClusterBootstrap()}, {"cluster-join", len(s.ClusterJoin()) > 0}, {"cluster-peers", len(s.ClusterPeers()) > 0}} {
		if w.given {
			ways = append(ways, w.name)
		}
	}
	if len(ways) > 1 {
		return fmt.Errorf("%s and %s are different ways to begin: give one of them", ways[0], ways[1])
	}
	return nil
}

func (s *Settings) checkPeerTLS() error {
	if name := "tls-cluster"; s.ClusterInsecurePeers() && (s.TLSCluster() || s.text("tls-replication") == "yes") {
		if !s.TLSCluster() {
			name = "tls-replication"
		}
		return fmt.Errorf("%s yes wants nodes to encrypt what they say to each other: set cluster-tls-cert-file, cluster-tls-key-file and "+
			"cluster-tls-ca-file (`streamd cluster certs` makes these files), not cluster-insecure-peers", name)
	}
	var there, missing []string
	for _, name := range []string{"cluster-tls-cert-file", "cluster-tls-key-file", "cluster-tls-ca-file"} {
		if s.text(name) == "" {
			missing = append(missing, name)
		} else {
			there = append(there, name)
		}
	}
	switch {
	case len(there) == 0 && !s.ClusterInsecurePeers():
		return errors.New("nodes of a cluster know each other by certificates: set cluster-tls-cert-file, cluster-tls-key-file and " +
			"cluster-tls-ca-file (`streamd cluster certs` makes these files), or set cluster-insecure-peers yes (--insecure-peers) to do " +
			"without, where only nodes reach the port for other nodes")
	case len(there) > 0 && s.ClusterInsecurePeers():
		return fmt.Errorf("cluster-insecure-peers does without certificates: it contradicts %s", there[0])
	case len(there) > 0 && len(missing) > 0:
		return fmt.Errorf("%s without %s: the three files are of use together only", strings.Join(there, " and "), strings.Join(missing, " and "))
	}
	return nil
}

func (s *Settings) checkPorts() error {
	switch {
	case s.AnnouncePort() == 0 && s.AnnounceTLSPort() == 0:
		return errors.New("port 0 leaves nothing to tell clients of a cluster: set port, or cluster-announce-port")
	case s.ClusterPort() > 65535:
		return fmt.Errorf("the port for other nodes would be %d, 10000 more than port: set cluster-port", s.ClusterPort())
	case s.ClusterPort() == s.Port():
		return errors.New("cluster-port and port are the same")
	case s.ClusterPort() == s.TLSPort():
		return errors.New("cluster-port and tls-port are the same")
	}
	return nil
}

// JoinsPeers reports whether this node is a further pod of the StatefulSet in cluster-peers, such
// as streamd-3 beside streamd-0. It joins the peers, and never begins a cluster.
func (s *Settings) JoinsPeers() bool {
	name, peers := s.ClusterName(), s.ClusterPeers()
	set := strings.TrimRight(name, "0123456789")
	return peers[name] == "" && set != name && strings.HasSuffix(set, "-") && peers[set+"0"] != ""
}

// findName makes cluster-name one of the peers. Where all nodes are started alike, it is what the certificate says, or without
// certificates what the machine is called.
func (s *Settings) findName(hostname func() (string, error)) error {
	peers := s.ClusterPeers()
	if peers == nil {
		return nil
	}
	names := strings.Join(slices.Sorted(maps.Keys(peers)), ", ")
	if name := s.ClusterName(); name != "" {
		if peers[name] == "" && !s.JoinsPeers() {
			return fmt.Errorf("cluster-name %s is none of cluster-peers, which are %s", name, names)
		}
		return nil
	}
	if !s.ClusterInsecurePeers() {
		return nil
	}
	machine, err := hostname()
	if err != nil {
		return fmt.Errorf("cluster-name is not given, and the name of this machine is not known: %w", err)
	}
	short, _, _ := strings.Cut(machine, ".")
	for _, name := range []string{machine, short} {
		if peers[name] != "" {
			return s.give("cluster-name", name)
		}
	}
	return fmt.Errorf("which of cluster-peers, %s, this node is must be said with cluster-name: this machine is called %q", names, machine)
}

// onlyHere tells that nobody chose where to listen, which is on this machine then.
func (s *Settings) onlyHere() bool {
	return !s.given("bind") && s.text("cluster-bind") == ""
}
