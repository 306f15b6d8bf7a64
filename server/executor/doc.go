// Package executor carries out commands on the shards of a node: the gate that every command
// passes, transactions, scripts, blocking, routing, and the rounds that end with one frame for each
// shard.
//
//	loop ── Lock ─▶ Execute(session, args) … ── EndRound ─▶ Unlock ── replies leave when Settled says so
//	                 │ gate      unknown? arity? auth? which shard? OOM? paused? delayed? queued?
//	                 │ expire    keys whose deadline passed: an op of their own, logged
//	                 │ run       Local │ shard.Query │ shard.Propose
//	                 ▼ wake      parked reads whose keys changed, first come first served
//
// A command in progress is represented by a call, which names its shard. The executor has no other
// notion of a current shard.
//
// The Executor itself takes a command along that way. Other work belongs to parts with their own
// state, which parts.go builds. delays.go lists the features that can make a command wait at the
// gate, tasks.go parks clients for slow work, and opsteps.go has the table of steps that only some
// kinds of ops need.
//
// One lock, Executor's, guards the shards, all sessions and every registry in session.Node. A loop
// holds it while it executes commands; the snapshot goroutine takes it for short steps.
//
// Blocks of bundles are loaded, and snapshots written, without the lock. These wait for the disk
// while they hold it, and so delay all clients:
//
//   - the write of a round's frame, and its sync while syncs are fast;
//   - a stall: the read of a block for work that cannot be undone and retried (disk.go);
//   - commands that write a file before they answer, such as SAVE, CONFIG REWRITE and XHOLD LIFT.
package executor
