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
//
// # Undoing an attempt
//
// A bundle is a file with blocks of old entries, and a directory of these blocks. An op may already
// have changed the state when it meets a missing block. So the executor sets a savepoint before an
// attempt, and rolls back to it (executor/disk.go). machine/attempt.go has the rules that code
// which reads entries must follow for that.
//
// A savepoint costs time. So the most frequent ops first look for the blocks that they will read,
// and run without one if all are in memory (streams/needs.go).
//
// # Scattered entries
//
// An op may need entries from hundreds of blocks, and one attempt for each would be slow. So an
// aborted op names the entries that it would have read next (streams/want.go). One load then gets
// all their directories, and another all their blocks. If these blocks would fill half of the
// cache, the load keeps only an excerpt of each: the ids and sizes of all entries, but the fields
// of only the next few.
//
// # Waiting and damage
//
// The kind of work decides what happens while a block is loaded, and if it is damaged:
//
//   - A command lets its client wait, and answers DAMAGED if the block is lost.
//     docs/reference/storage.md has the rules for transactions, scripts and stalls.
//   - Timed work lets the commands on its stream wait, except for most XADDs. After damage it is
//     tried again each second.
//   - A follower undoes the whole frame, so that readers never see half of a transaction. After
//     damage its shard stops applying the log.
//   - XQUEUES lets its client wait. After damage it counts whole bundles instead of their entries,
//     as the metrics always do.
package coldread
