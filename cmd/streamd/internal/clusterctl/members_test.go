package clusterctl

import (
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/session"
)

var (
	idOfA = strings.Repeat("a", 40)
	idOfB = "b0" + strings.Repeat("b", 38)
	idOfC = "b1" + strings.Repeat("c", 38)
)

func TestAmbiguousNodes(t *testing.T) {
	s := &admin.ClusterStatus{Nodes: []admin.ClusterStatusNode{{ID: idOfB, Name: "b"}, {ID: idOfC}, {ID: idOfA, Name: "b0"}}}
	if _, err := findNode(s, "b"); err != nil {
		t.Errorf("a name is also the beginning of ids: %v", err)
	}
	if n, err := findNode(s, "b0"); err != nil || n.ID != idOfA {
		t.Errorf("found %v, %v", n, err)
	}
	s.Nodes[1].Name = "b" // the one that takes its place
	if _, err := findNode(s, "b"); err == nil || !strings.Contains(err.Error(), "matches several nodes") ||
		!strings.Contains(err.Error(), "b (b1cccccc)") {
		t.Errorf("two nodes of a name: %v", err)
	}
	s.Nodes[0].Name, s.Nodes[1].Name = "", ""
	for word, want := range map[string]string{"b": "matches several nodes", "": "matches several nodes", "x": "there is no node"} {
		if _, err := findNode(s, word); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", word, err)
		}
	}
}

func TestNodeByUUID(t *testing.T) {
	const uuid = "fe8838b9-0000-4000-8000-000000000000"
	s := &admin.ClusterStatus{Nodes: []admin.ClusterStatusNode{{ID: idOfA}, {ID: session.ClusterID(uuid)}}}
	if n, err := findNode(s, uuid); err != nil || n != &s.Nodes[1] {
		t.Errorf("found %v, %v", n, err)
	}
}

func TestRemovalWarning(t *testing.T) {
	for zones, want := range map[string]string{ // the first node goes; "!" has failed
		",,,":        "",
		",,":         "only 2 of their 3 replicas",
		",,,!":       "only 2 of their 3 replicas",
		"x,x,y,z":    "",
		"w,x,y,z":    "",
		"x,y,y,z":    "add a node in zone x",
		"x,x!,y,y,z": "add a node in zone x",
	} {
		s := &admin.ClusterStatus{Replicas: 3}
		for i, word := range strings.Split(zones, ",") {
			n := admin.ClusterStatusNode{ID: strconv.Itoa(i), Zone: strings.TrimSuffix(word, "!")}
			if n.Zone != word {
				n.Health = "failed"
			}
			s.Nodes = append(s.Nodes, n)
		}
		if got := removalWarning(s, "0"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", zones, got, want)
		}
	}
}
