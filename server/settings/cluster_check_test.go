package settings

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
)

// clusterOf loads settings of a node without certificates, changed by pairs.
func clusterOf(pairs ...Pair) (*Settings, []string, error) {
	return Load("", nil, append([]Pair{{"cluster-enabled", "yes"}, {"cluster-insecure-peers", "yes"}, {"bind", "*"}}, pairs...))
}

func TestClusterSettingsThatDoNotGoTogether(t *testing.T) {
	secure := []Pair{{"cluster-insecure-peers", "no"}, {"cluster-tls-cert-file", "a.crt"}, {"cluster-tls-key-file", "a.key"}, {"cluster-tls-ca-file", "ca.crt"}}
	for name, tt := range map[string]struct {
		pairs []Pair
		want  string // "" goes together
	}{
		"no certificates":      {nil, ""},
		"certificates":         {secure, ""},
		"neither":              {[]Pair{{"cluster-insecure-peers", "no"}}, "or set cluster-insecure-peers yes"},
		"both":                 {append(slices.Clone(secure), Pair{"cluster-insecure-peers", "yes"}), "cluster-insecure-peers does without certificates: it contradicts cluster-tls-cert-file"},
		"no key":               {append(slices.Clone(secure), Pair{"cluster-tls-key-file", ""}), "cluster-tls-cert-file and cluster-tls-ca-file without cluster-tls-key-file"},
		"only a key":           {[]Pair{{"cluster-insecure-peers", "no"}, {"cluster-tls-key-file", "a.key"}}, "cluster-tls-key-file without cluster-tls-cert-file and cluster-tls-ca-file"},
		"compat":               {[]Pair{{"cluster-compat", "yes"}}, "it contradicts cluster-enabled"},
		"bootstrap":            {[]Pair{{"cluster-bootstrap", "yes"}}, ""},
		"bootstrap and join":   {[]Pair{{"cluster-bootstrap", "yes"}, {"cluster-join", "h:1"}}, "cluster-bootstrap and cluster-join are different ways to begin"},
		"join and peers":       {[]Pair{{"cluster-join", "h:1"}, {"cluster-peers", "a=h:1"}}, "cluster-join and cluster-peers are different ways to begin"},
		"join without cluster": {[]Pair{{"cluster-enabled", "no"}, {"cluster-join", "h:1"}}, "cluster-join is for nodes of a cluster: set cluster-enabled yes as well"},
		"files without":        {append(slices.Clone(secure), Pair{"cluster-enabled", "no"}), "cluster-tls-cert-file is for nodes of a cluster: set cluster-enabled yes as well"},
		"name without":         {[]Pair{{"cluster-enabled", "no"}, {"cluster-name", "a"}, {"cluster-insecure-peers", "no"}}, "cluster-name is for nodes of a cluster"},
		"Redis's own without":  {[]Pair{{"cluster-enabled", "no"}, {"cluster-port", "7"}, {"cluster-announce-ip", "h"}, {"cluster-insecure-peers", "no"}}, ""},
		"no port":              {[]Pair{{"port", "0"}}, "set port, or cluster-announce-port"},
		"announced port":       {[]Pair{{"port", "0"}, {"cluster-announce-port", "7001"}}, ""},
		"high port":            {[]Pair{{"port", "60000"}}, "would be 70000, 10000 more than port: set cluster-port"},
		"one port":             {[]Pair{{"cluster-port", "6379"}}, "cluster-port and port are the same"},
		"another set":          {[]Pair{{"cluster-name", "x-3"}, {"cluster-peers", "y-0=h:1,y-1=h:2"}}, "cluster-name x-3 is none of cluster-peers, which are y-0, y-1"},
		"a strange name":       {[]Pair{{"cluster-name", "x"}, {"cluster-peers", "b=h:1,a=h:2"}}, "cluster-name x is none of cluster-peers, which are a, b"},
		"replicas":             {[]Pair{{"cluster-replicas", "16"}}, "between 1 and 15"},
		"zone":                 {[]Pair{{"cluster-zone", "eu/1"}}, "zones may only contain"},
		"timing":               {[]Pair{{"cluster-timing", "slowest"}}, "one of the following: default, fast, slow"},
	} {
		_, warnings, err := clusterOf(tt.pairs...)
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", name, err, tt.want)
		}
		if len(warnings) > 0 {
			t.Errorf("%s: warnings %q", name, warnings)
		}
	}
}

func TestClusterWarnings(t *testing.T) {
	_, warnings, err := clusterOf(Pair{"appendonly", "no"}, Pair{"appendfsync", "no"})
	want := []string{
		"appendonly no has no effect: a node of a cluster always logs",
		"appendfsync no has no effect: a cluster syncs every write before it answers",
	}
	if err != nil || !slices.Equal(warnings, want) {
		t.Errorf("got %q, %v", warnings, err)
	}
	if _, warnings, _ = clusterOf(Pair{"appendfsync", "always"}); len(warnings) > 0 {
		t.Errorf("got %q", warnings)
	}
	_, warnings, err = Load("", nil, []Pair{{"cluster-enabled", "yes"}, {"cluster-insecure-peers", "yes"}})
	if want := "other machines cannot reach this node, because bind is 127.0.0.1: set bind, or cluster-bind"; err != nil || !slices.Equal(warnings, []string{want}) {
		t.Errorf("got %q, %v", warnings, err)
	}
}

func TestAddressesOfNodes(t *testing.T) {
	for _, tt := range []struct{ name, value, want, err string }{
		{"cluster-join", "10.0.0.1:17001, b.example:17002\t[::1]:17003", "10.0.0.1:17001 b.example:17002 [::1]:17003", ""},
		{"cluster-join", "", "", ""},
		{"cluster-join", "10.0.0.1", "", `"10.0.0.1" is not an address: give HOST:PORT`},
		{"cluster-join", ":17001", "", `":17001" is not an address`},
		{"cluster-join", "a@b:17001", "", `"a@b:17001" is not an address`},
		{"cluster-join", "h:x", "", `"h:x" has no port between 1 and 65535`},
		{"cluster-join", "h:65536", "", `"h:65536" has no port`},
		{"cluster-join", strings.Repeat("h:1 ", 257), "", "257 addresses, 256 are possible"},
		{"cluster-peers", "a=h:1,b=h:2", "a=h:1 b=h:2", ""},
		{"cluster-peers", "a=h:1,b", "", `"b" has no name: give NAME=HOST:PORT`},
		{"cluster-peers", "=h:1", "", "names may only contain letters, digits, - and _, at most 64 of them"},
		{"cluster-peers", "a b=h:1", "", `"a" has no name`},
		{"cluster-peers", "a=h", "", `"h" is not an address`},
		{"cluster-peers", "a=h:1 a=h:2", "", `"a" is given twice`},
		{"cluster-peers", "a=h:1 b=h:1", "", `"a" and "b" have the same address`},
		{"cluster-peers", strings.Repeat("a=h:1 ", 257), "", "257 nodes, 256 are possible"},
		{"cluster-name", "node-1_B", "node-1_B", ""},
		{"cluster-name", "node.1", "", "names may only contain"},
		{"cluster-name", strings.Repeat("a", 65), "", "names may only contain"},
	} {
		s := New()
		err := s.give(tt.name, tt.value)
		if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%s %q: got %v, want %q", tt.name, tt.value, err, tt.err)
		}
		if err == nil && get(t, s, tt.name) != tt.want {
			t.Errorf("%s %q: got %q, want %q", tt.name, tt.value, get(t, s, tt.name), tt.want)
		}
	}
	s := New()
	if s.ClusterPeers() != nil || len(s.ClusterJoin()) > 0 || s.ClusterBind() != "127.0.0.1" || s.ClusterReplicas() != 3 || s.ClusterFast() || s.ClusterBootstrap() {
		t.Error("wrong defaults")
	}
	l := newLoader()
	l.text("f", []byte("cluster-peers a=h:1 b=[::1]:2\ncluster-join h:1, h:2\ncluster-bind ::1\ncluster-timing FAST\n"))
	if s = l.s; l.err() != nil {
		t.Fatal(l.err())
	}
	if !maps.Equal(s.ClusterPeers(), map[string]string{"a": "h:1", "b": "[::1]:2"}) || !slices.Equal(s.ClusterJoin(), []string{"h:1", "h:2"}) || s.ClusterBind() != "::1" || !s.ClusterFast() {
		t.Errorf("peers %v, join %v, bind %s, fast %t", s.ClusterPeers(), s.ClusterJoin(), s.ClusterBind(), s.ClusterFast())
	}
}

// Where all nodes are started with the same words, a node finds itself among the peers by what its machine is called.
func TestNameAmongPeers(t *testing.T) {
	_, _, err := clusterOf(Pair{"cluster-insecure-peers", "no"}, Pair{"cluster-tls-cert-file", "a.crt"}, Pair{"cluster-tls-key-file", "a.key"},
		Pair{"cluster-tls-ca-file", "ca.crt"}, Pair{"cluster-peers", "a=h:1,b=h:2"})
	if err != nil {
		t.Errorf("the name is in the certificate, but %v", err)
	}
	for _, tt := range []struct{ name, machine, want, err string }{
		{"b", "a", "b", ""},
		{"", "a", "a", ""},
		{"", "a.streamd.svc", "a", ""},
		{"", "x", "", `which of cluster-peers, a, b, this node is must be said with cluster-name: this machine is called "x"`},
		{"", "", "", "the name of this machine is not known: no name"},
	} {
		s := New()
		for _, p := range []Pair{{"cluster-enabled", "yes"}, {"cluster-insecure-peers", "yes"}, {"cluster-peers", "a=h:1,b=h:2"}, {"cluster-name", tt.name}} {
			if err := s.give(p.Name, p.Value); err != nil {
				t.Fatal(err)
			}
		}
		_, err := s.checkCluster(func() (string, error) {
			if tt.machine == "" {
				return "", errors.New("no name")
			}
			return tt.machine, nil
		})
		if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("name %q on %q: got %v, want %q", tt.name, tt.machine, err, tt.err)
		}
		if err == nil && s.ClusterName() != tt.want {
			t.Errorf("name %q on %q: got %s", tt.name, tt.machine, s.ClusterName())
		}
	}
}
