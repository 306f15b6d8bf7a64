package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// TestCheckOfPrimaries: Check counts the keys of all primaries, and nothing that Redis 6.0, Redis
// 8.8 or Valkey 9.1 have from the start stands in the way.
func TestCheckOfPrimaries(t *testing.T) {
	cluster := &Place{}
	defer cluster.Close()
	for _, setting := range []string{"gopher-enabled", "vset-force-single-threaded-execution"} {
		s := withUsers("db0:keys=3,expires=0", "user default on nopass sanitize-payload ~* &* alldbs +@all")
		s.replies["CONFIG GET *"] = string(resp.AppendRequest(nil, setting, "no"))
		s.replies["SCAN"] = "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n"
		s.replies["TYPE"] = "+list\r\n"
		cluster.Nodes = append(cluster.Nodes, s.place().Nodes...)
	}
	r, err := Check(cluster)
	if err != nil || r.Keys != 6 || r.Looked != 2 || r.Blocked() > 0 {
		t.Errorf("%v: %+v", err, r)
	}
}

func TestCheckOfDatabases(t *testing.T) {
	c := checker{Report: &Report{Databases: []int64{0, 3}}}
	if err := c.databases(); err != nil || !strings.Contains(fmt.Sprint(c.Findings), "several shards has only database 0") {
		t.Errorf("%v: %v", err, c.Findings)
	}
}
