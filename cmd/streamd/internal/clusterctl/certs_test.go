package clusterctl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
)

func TestRenew(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	in := func(file string) string { return filepath.Join(dir, file) }
	read := func(file string) string {
		b, _ := os.ReadFile(in(file))
		return string(b)
	}
	renewal := Certs{Nodes: []string{"a"}, Hosts: []string{"localhost"}, Renew: true}
	if err := renewal.Make(dir, "", now); err == nil || read(AuthorityKey) != "" {
		t.Fatalf("without an authority: %v", err)
	}
	first := Certs{Nodes: []string{"a", "b"}, Hosts: renewal.Hosts}
	if err := first.Make(dir, "orders", now); err != nil {
		t.Fatal(err)
	}
	for file, changes := range map[string]bool{"a.crt": true, "server.key": true, "b.crt": false, "ca.crt": false} {
		before := read(file)
		if err := renewal.Make(dir, "", now); err != nil || (read(file) != before) != changes {
			t.Errorf("%s should change: %v; %v", file, changes, err)
		}
	}
	keys := read("a.key") + read("server.key")
	for _, slip := range []Certs{
		{Nodes: []string{"aa"}}, {Nodes: []string{"server"}}, {Hosts: []string{"127.0.0.1"}}, {Clients: []string{"a"}},
	} {
		slip.Renew = true
		if slip.Make(dir, "", now) == nil {
			t.Errorf("%+v was renewed", slip)
		}
	}
	if renewal.Make(dir, "order", now) == nil || read("a.key")+read("server.key") != keys {
		t.Error("a slip has replaced a key")
	}
	files, err := peer.OpenTLS(in("a.crt"), in("a.key"), in(AuthorityCert))
	if err != nil {
		t.Fatal(err)
	}
	if cluster, _ := files.Name(); cluster != "orders" {
		t.Errorf("the cluster is now %q", cluster)
	}
	err = renewal.Make(dir, "", now.AddDate(10, 0, -5))
	if err == nil || !strings.Contains(err.Error(), "new authority") {
		t.Errorf("with an authority that expires: %v", err)
	}
}
