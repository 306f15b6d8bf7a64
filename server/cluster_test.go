package server

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server/settings"
)

// TestClusterNeedsCertificates: a node without certificates starts only when it is told to do without.
func TestClusterNeedsCertificates(t *testing.T) {
	st, _, err := settings.Load("", nil, []settings.Pair{{Name: "cluster-enabled", Value: "yes"}, {Name: "cluster-bootstrap", Value: "yes"}, {Name: "dir", Value: t.TempDir()}})
	if err == nil {
		var s *Server
		if s, err = Open(st, slog.New(slog.DiscardHandler)); err == nil {
			err = s.Serve()
		}
	}
	if err == nil || !strings.Contains(err.Error(), "insecure-peers") {
		t.Errorf("started with %v", err)
	}
}

// TestAddressForPeers: other nodes are told where this one listens for them, which need not be where clients are served.
func TestAddressForPeers(t *testing.T) {
	for _, tt := range []struct {
		bind, clusterBind, announced, want string
	}{
		{"127.0.0.1", "10.0.0.1", "", "10.0.0.1:16379"},
		{"10.0.0.2", "", "", "10.0.0.2:16379"},
		{"10.0.0.2", "0.0.0.0", "", "10.0.0.2:16379"},
		{"10.0.0.2", "10.0.0.1", "192.0.2.7", "192.0.2.7:16379"},
	} {
		st, _, err := settings.Load("", nil, []settings.Pair{
			{Name: "cluster-enabled", Value: "yes"}, {Name: "cluster-insecure-peers", Value: "yes"}, {Name: "bind", Value: tt.bind},
			{Name: "cluster-bind", Value: tt.clusterBind}, {Name: "cluster-announce-ip", Value: tt.announced},
		})
		if err != nil {
			t.Fatal(err)
		}
		if o, err := nodeOptions(st, slog.New(slog.DiscardHandler)); err != nil || o.Advertise != tt.want {
			t.Errorf("%+v: %s, %v", tt, o.Advertise, err)
		}
	}
}

func TestNetworkForPeers(t *testing.T) {
	const (
		insecure = "cluster-insecure-peers yes\n"
		secure   = "cluster-tls-cert-file a\ncluster-tls-key-file b\ncluster-tls-ca-file c\n"
	)
	for text, want := range map[string]string{
		insecure + "bind * -::*\ncluster-announce-ip fd00::1": "tcp",
		insecure + "bind * -::*":                              "tcp4",
		secure + "bind * -::*":                                "tcp",
		secure + "bind :: 0.0.0.0":                            "tcp",
		secure + "bind * -::*\ncluster-bind 0.0.0.0":          "tcp4",
		secure + "bind * -::1":                                "tcp4",
		secure + "bind ::":                                    "tcp6",
	} {
		file := strings.NewReader("cluster-enabled yes\ncluster-announce-ip 10.0.0.1\n" + text)
		st, _, err := settings.Read(settings.Sources{Stdin: file})
		if err != nil {
			t.Fatal(err)
		}
		if got := peerNetwork(st); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

// TestNodeIsNoSingleServer: a node that is started without --cluster says what is missing, and takes nothing for foreign.
func TestNodeIsNoSingleServer(t *testing.T) {
	dir := t.TempDir()
	if _, err := store.CreateIdentity(aof.OS(), dir, ""); err != nil {
		t.Fatal(err)
	}
	st, _, err := settings.Load("", nil, []settings.Pair{{Name: "port", Value: "0"}, {Name: "dir", Value: dir}})
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(st, slog.New(slog.DiscardHandler))
	if err == nil {
		_ = s.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "a cluster node: start it with --cluster") {
		t.Errorf("started with %v", err)
	}
}
