package releases

import (
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// sourceAndOldProgram starts a Redis 8.8, and returns it with the program of 0.8.0.
func sourceAndOldProgram(t *testing.T) (*kit.Process, string) {
	suite.Long(t, "it builds the program of a release")
	t.Parallel()
	redis := os.Getenv("NEW_REDIS")
	if redis == "" {
		suite.Missing(t, "NEW_REDIS does not name the program of Redis 8.8")
	}
	old := kit.Must[string](t)(kit.ReleasePrograms["0.8.0"]())
	return kit.StartSource(t, redis), old
}

// besideOldNode starts a cluster in which only one follower still runs the old program.
func besideOldNode(t *testing.T, old string) (leader, held *kit.Process) {
	c := kit.StartNodes(t, old)
	c.Whole()
	held = c.Leader()
	for _, p := range c.Nodes {
		if p != held {
			p.StopCleanly()
			p.StartWith(kit.PlainBinary)
			c.Replicated(1)
		}
	}
	c.LeadElsewhere(held)
	return c.Leader(), held
}

// TestNoSwitchToAPartOfAStream: the old node takes the first parts of the stream, and would not
// read the last.
func TestNoSwitchToAPartOfAStream(t *testing.T) {
	source, old := sourceAndOldProgram(t)
	from := source.Client()
	for range 300 {
		from.Do("XADD", "s", "*", "f", strings.Repeat("x", 20000))
	}
	from.Do("XADD", "s", "*", "f", strings.Repeat("x", 16378))
	from.Do("XADD", "s", "*", "f", "v")
	leader, _ := besideOldNode(t, old)
	leader.Client().Want("+OK", source.ReplicaOf()...)
	leader.Eventually("master_link_status:up", "INFO", "replication")
	code, out := kit.RunStreamd(t, "import", "--switch", source.Addr, "--to", leader.Addr)
	if code != 1 || !strings.Contains(out, "--accept-skipped") {
		t.Errorf("exit code %d\n%s", code, out)
	}
	from.Want("+OK", "SET", "still", "served")
}

// TestImportBesideOldReading: a stream that only 0.8.0 cannot read does not pass for a damaged one,
// which an import and a switch may leave out.
func TestImportBesideOldReading(t *testing.T) {
	source, old := sourceAndOldProgram(t)
	from := source.Client()
	for range 2 { // so that it travels in parts
		from.Do("XADD", "s", "*", "f", strings.Repeat("x", 2097146))
	}
	from.Do("XADD", "s", "*", "f", "v")
	incomplete := func(args ...string) {
		t.Helper()
		code, out := kit.RunStreamd(t, append([]string{"import"}, args...)...)
		if code != 1 || !strings.Contains(out, "the copy is not complete") {
			t.Errorf("import %v: exit code %d\n%s", args, code, out)
		}
	}
	incomplete(source.Addr, "--to", kit.StartTCP(t, old).Addr)

	leader, held := besideOldNode(t, old)
	incomplete(source.Addr, "--to", leader.Addr)

	leader.Client().Want("+OK", source.ReplicaOf()...)
	leader.Eventually("need feature level 8", "INFO", "replication")
	if code, out := kit.RunStreamd(t, "import", "--switch", source.Addr, "--to", leader.Addr, "--accept-skipped"); code != 1 {
		t.Errorf("a switch to a part of the stream: exit code %d\n%s", code, out)
	}
	from.Want("+OK", "SET", "still", "served")

	held.StopCleanly()
	held.StartWith(kit.PlainBinary)
	kit.CaughtUp(t, from, leader.Client())
	leader.Client().Want(":3", "XLEN", "s")
}
