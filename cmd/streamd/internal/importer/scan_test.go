package importer

import (
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// TestReadImage: a key that is gone never becomes a permanent one.
func TestReadImage(t *testing.T) {
	const payload = "$1\r\nx\r\n"
	for _, test := range []struct {
		replies          string
		clocks           bool
		there, permanent bool
	}{
		{payload + ":-1\r\n", false, true, true},
		{payload + ":-2\r\n", false, false, true},
		{payload + ":-2\r\n", true, false, true},
		{payload + ":0\r\n", false, true, false}, // less than a millisecond is left
		{payload + ":9\r\n", true, true, false},
		{payload + "-NOPERM\r\n", false, false, true},
		{"$-1\r\n:-2\r\n", false, false, true},
	} {
		r := resp.NewReader(strings.NewReader(test.replies))
		dump, _ := r.Read()
		deadline, err := r.Read()
		i := (&Place{clocks: test.clocks}).imageOf(dump, deadline)
		if err != nil || (i.payload != nil) != test.there || (i.deadlineMS == 0) != test.permanent {
			t.Errorf("%q: %+v, %v", test.replies, i, err)
		}
	}
}

// TestRefusedKey: a key that the target refuses is reported once, and does not count as a change.
func TestRefusedKey(t *testing.T) {
	from := &scriptedServer{info: "db0:keys=1", replies: map[string]string{
		"SCAN": "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n", "DUMP": "$12\r\n\x00\x01v123456789\r\n", "PTTL": ":-1\r\n",
	}}
	to := &scriptedServer{replies: map[string]string{"DUMP": "$-1\r\n", "PTTL": ":-2\r\n", "RESTORE": "-ERR Bad data format\r\n"}}
	var left []Left
	s, err := NewScanner(from.place(), to.place(), Selection{}, func(l Left) { left = append(left, l) })
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		pass, err := s.Pass(t.Context())
		if err != nil || pass.Changed != 0 || pass.Left.Count != 1 || len(left) != 1 {
			t.Errorf("%d changes, left out %v: %v", pass.Changed, left, err)
		}
	}
}

// TestCopyThatDoesNotStay: a key that differs again right after its copy is left out. The source
// does not count as busy because of it.
func TestCopyThatDoesNotStay(t *testing.T) {
	from := &scriptedServer{info: "db0:keys=1", replies: map[string]string{
		"SCAN": "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n", "DUMP": "$12\r\n\x00\x01v123456789\r\n", "PTTL": ":-1\r\n",
	}}
	to := &scriptedServer{replies: map[string]string{"DUMP": "$-1\r\n", "PTTL": ":-2\r\n"}}
	s, err := NewScanner(from.place(), to.place(), Selection{}, func(Left) {})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, left := range []int64{0, 1, 1} {
		if pass, err := s.Pass(t.Context()); err != nil || pass.Changed != 1-left || pass.Left.Count != left {
			t.Errorf("%+v, %v", pass, err)
		}
	}
}

// TestDatabasesOfACluster: a cluster of Valkey can have keys outside of database 0.
func TestDatabasesOfACluster(t *testing.T) {
	from := &scriptedServer{info: "cluster_enabled:1\r\ndb1:keys=1", replies: map[string]string{
		"CLUSTER SLOTS": "*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$3\r\nold\r\n:1\r\n", "PEXPIRETIME": ":-1\r\n",
		"SCAN": "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n", "DUMP": "$12\r\n\x00\x01v123456789\r\n",
	}}
	to := &scriptedServer{replies: map[string]string{"DUMP": "$-1\r\n", "PTTL": ":-2\r\n"}}
	cluster, err := Open(from.place().Conn("old:1"))
	if err != nil || !cluster.Sharded() {
		t.Fatal("no cluster:", err)
	}
	defer cluster.Close()
	s, err := NewScanner(cluster, to.place(), Selection{}, func(l Left) { t.Error("left out:", l.Reason) })
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if pass, err := s.Pass(t.Context()); err != nil || pass.Changed != 1 {
		t.Fatalf("%+v, %v", pass, err)
	}
	if !slices.Contains(from.done, "SELECT 1") || !slices.Contains(to.done, "SELECT 1") {
		t.Errorf("the source got %q, and the target %q", from.done, to.done)
	}
}

func TestTolerance(t *testing.T) {
	module, mixed := Skips{Count: 1, Unusable: 1}, Skips{Count: 2, Unusable: 1}
	for _, test := range []struct {
		Tolerance
		skips  Skips
		passes bool
	}{
		{Tolerance{Strict: true}, Skips{}, true},
		{Tolerance{}, module, true},
		{Tolerance{Strict: true}, module, false},
		{Tolerance{}, mixed, false},
		{Tolerance{Accept: true}, mixed, true},
	} {
		if err := test.Judge(test.skips); (err == nil) != test.passes {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
