package connect

import "fmt"

// StandaloneShards returns the number of shards if INFO server comes from the standalone-port of a
// cluster, which otherwise looks like a single server. It returns 0 for all other servers and ports.
func (f Fields) StandaloneShards() int { return int(f.Int("streamd_shards")) }

// NeedsNodes returns the error for work that cannot be done through the standalone-port at addr.
func NeedsNodes(addr, work string) error {
	return fmt.Errorf("%s is the standalone-port of a cluster, but %s needs the nodes' own addresses: "+
		"give one that `streamd cluster nodes` lists", addr, work)
}
