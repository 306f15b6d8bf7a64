package integration

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestFindingsOfOtherNodes asks one node about trouble on another.
func TestFindingsOfOtherNodes(t *testing.T) {
	suite.Long(t, "nodes report once a second")
	t.Parallel()
	c := startTrio(t, binary)
	asked, other := c.nodes[0].client(), c.nodes[1]
	await := func(texts ...string) {
		t.Helper()
		for _, text := range texts {
			until(t, "the status has "+text, func() bool {
				return strings.Contains(string(asked.do("CLUSTER", "STATUS").Text), text)
			})
		}
	}
	await(`"survives":{"nodes":1,`)
	other.client().want("+OK", "CONFIG", "SET", "maxmemory", "1")
	await(`"check":"memory","node":`, "maxmemory is ")
	other.kill()
	await(`"survives":{"nodes":0,`, "does not answer", "fewer than 3 replicas serve shard 1")
}
