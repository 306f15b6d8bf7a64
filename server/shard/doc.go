// Package shard is one shard of the keyspace: its state (machine.Machine), and what orders its changes and makes them last.
//
//	Propose   stamps an op, applies it, and adds it to the open frame
//	Commit    hands the open frame to the journal
//	EndRound  commits, and says which index of the journal the replies of the round wait for
//	Settled   tells whether the fate of that index is known: then they may leave
//
// A shard stands alone, with a log of its own or none, or it is replicated by a Raft group (journal.Group). durability.go has all that differs.
//
// A Shard has no lock. Whoever owns it (executor.Executor) guards it and says what time it is; Settled alone is safe without the lock.
//
// # Checks between replicas
//
// A bug could make replicas differ although they apply the same ops. So every replica keeps a
// checksum over the effects of its ops, and every thousand frames the leader logs its own
// (machine.Machine.CheckOp). A replica whose checksum differs stops. After a restart or an
// installed snapshot, a replica has no checksum to compare, and begins one at the next check.
package shard
