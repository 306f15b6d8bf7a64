package clusters

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestFindingsOfOtherNodes asks one node about trouble on another.
func TestFindingsOfOtherNodes(t *testing.T) {
	suite.Long(t, "nodes report once a second")
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	asked, other := c.Nodes[0].Client(), c.Nodes[1]
	await := func(texts ...string) {
		t.Helper()
		for _, text := range texts {
			kit.Until(t, "the status has "+text, func() bool {
				return strings.Contains(string(asked.Do("CLUSTER", "STATUS").Text), text)
			})
		}
	}
	await(`"survives":{"nodes":1,`)
	other.Client().Want("+OK", "CONFIG", "SET", "maxmemory", "1")
	await(`"check":"memory","node":`, "maxmemory is ")
	other.Kill()
	await(`"survives":{"nodes":0,`, "does not answer", "fewer than 3 replicas serve shard 1")
}

func TestProtectedModeOnOneNode(t *testing.T) {
	suite.Long(t, "nodes report once a second")
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary)
	asked := c.Nodes[0].Client()
	found := func() bool { return strings.Contains(string(asked.Do("CLUSTER", "STATUS").Text), "protected-mode is ") }
	for _, p := range c.Nodes[:2] {
		p.Client().Want("+OK", "CONFIG", "SET", "protected-mode", "no")
	}
	kit.Until(t, "the forgotten node is a finding", found)
	asked.Want("+OK", "ACL", "SETUSER", "default", ">secret")
	kit.Until(t, "a password ends the finding", func() bool { return !found() })
}
