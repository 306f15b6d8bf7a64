package executor

import (
	"fmt"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// dumpCopies is how many copies of a stream's bundled entries a DUMP may have in memory at once.
const dumpCopies = 3

// roomForDump refuses the DUMP of a bundled stream that is too large for a reply, or for the memory
// of the container or machine. It reads no bundle.
func roomForDump(ex *Executor, c *call) error {
	if !ex.disk.hasBundles(c.shard) {
		return nil
	}
	o := c.shard.Machine.StreamAt(c.op.DB, c.op.Key)
	if o == nil || !o.Stream.Bundled() {
		return nil
	}
	size := dumpCopies * o.Stream.DiskBytes()
	if o.Stream.DataBytes() > machine.MaxStringBytes {
		return resp.ErrStringTooLong
	}
	if !ex.memory.Reserve(int(size)) {
		return resp.Error(
			fmt.Sprintf("OOM a DUMP of this stream needs %d MiB, more than the process has left: "+
				"use MIGRATE or streamd backup", size>>20+1))
	}
	ex.memory.Release(int(size))
	return nil
}
