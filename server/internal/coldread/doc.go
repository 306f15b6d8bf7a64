// Package coldread reads bundled entries without blocking other clients.
//
// Code under the executor's lock must not wait for the disk. So it runs as an attempt, which a
// Reader cuts off at the first directory or block that is not in memory:
//
//	for reader.Try(job, m, work) == coldread.ErrNotLoaded {
//		// undo the work, release the lock
//		job.Load(ctx)
//	}
//
// The Job keeps all that it has loaded, so each attempt gets further than the one before. A read
// outside of an attempt waits under the lock, and counts as a stall.
package coldread
