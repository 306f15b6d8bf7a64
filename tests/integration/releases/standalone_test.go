package releases

import (
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestStandalonePortWaitsForTheUpgrade(t *testing.T) {
	suite.Long(t, "it builds the program of a release")
	t.Parallel()
	before := suite.Releases[slices.IndexFunc(suite.Releases, func(r suite.Release) bool { return r.Version == "0.6.0" })]
	if err := before.Missing(); err != nil {
		kit.Missing(t, err.Error())
	}
	c := kit.StartNodes(t, kit.Must[string](t)(kit.ReleasePrograms[before.Version]()))
	c.Replicated(1)
	for i, want := range []string{"must be upgraded first", "must be upgraded first", "PONG"} {
		c.Nodes[i].StopCleanly()
		c.Nodes[i].Args = append(c.Nodes[i].Args, "--standalone-port", kit.FreePort(t))
		c.Nodes[i].StartWith(kit.Binary)
		for _, p := range c.Nodes[:i+1] {
			kit.Until(t, "standalone-port answers: "+want, func() bool {
				w := kit.NewWire(kit.ClientAt(t, p.StandaloneAddr()).Conn)
				defer w.Close()
				reply, _ := w.Do("PING")
				return strings.Contains(string(reply.Text), want)
			})
		}
	}
}
