package releases

import (
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestImportBesideOldReading: a stream that only 0.8.0 cannot read does not pass for a damaged one,
// which an import and a switch may leave out.
func TestImportBesideOldReading(t *testing.T) {
	suite.Long(t, "it builds the program of a release")
	t.Parallel()
	redis := os.Getenv("NEW_REDIS")
	if redis == "" {
		suite.Missing(t, "NEW_REDIS does not name the program of Redis 8.8")
	}
	old := kit.Must[string](t)(kit.ReleasePrograms["0.8.0"]())
	source := kit.StartSource(t, redis)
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

	c := kit.StartNodes(t, old)
	c.Whole()
	held := c.Leader()
	for _, p := range c.Nodes {
		if p != held {
			p.StopCleanly()
			p.StartWith(kit.PlainBinary)
			c.Replicated(1)
		}
	}
	c.LeadElsewhere(held)
	leader := c.Leader()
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
