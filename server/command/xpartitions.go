package command

import (
	"bytes"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/partitions"
)

// maxPartitionNameBytes bounds the reply, which repeats the name for each partition.
const maxPartitionNameBytes = 4096

func partitionsRow() Spec {
	return Spec{
		Name:       "xpartitions",
		Arity:      3,
		Flags:      Loading | Stale | Fast,
		Since:      "0.4.0",
		Traits:     AnyConnection | Independent,
		Args:       "name count",
		Summary:    "Lists the keys of streams that spread one queue evenly over all shards.",
		Complexity: "O(N) for N partitions",
		Local:      xpartitions,
	}
}

func xpartitions(c *Ctx) {
	name := c.Args[1]
	switch n, ok := resp.ParseInt(c.Args[2]); {
	case !ok || n < 1 || n > partitions.Max:
		c.W.Error(resp.Error("ERR partitions must be 1 to 256"))
	case bytes.ContainsAny(name, "{}"):
		c.W.Error(resp.Error("ERR the name must not contain braces"))
	case len(name) > maxPartitionNameBytes:
		c.W.Error(resp.Error("ERR the name must have at most 4096 bytes"))
	default:
		c.W.Array(int(n))
		for i := range int(n) {
			c.W.BulkString(string(name) + partitions.Suffix(i, int(n)))
		}
	}
}
