// Package executor carries out commands on the shards of a node: the gate that every command
// passes, transactions, scripts, blocking, routing, and the rounds that end with one frame for each
// shard.
//
//	loop ── Lock ─▶ Execute(session, args) … ── EndRound ─▶ Unlock ── replies leave when Settled says so
//	                 │ gate      unknown? arity? auth? which shard? OOM? paused? queued?
//	                 │ expire    keys whose deadline passed: an op of their own, logged
//	                 │ run       Local │ shard.Query │ shard.Propose
//	                 ▼ wake      parked reads whose keys changed, first come first served
//
// A command in progress is represented by a call, which names its shard. The executor has no other
// notion of a current shard.
//
// The Executor itself takes a command along that way. Other work belongs to parts with their own
// state, which parts.go builds. tasks.go parks clients for slow work, and opsteps.go has the table
// of steps that only some kinds of ops need.
//
// One lock, Executor's, guards the shards, all sessions and every registry in session.Node. A loop
// holds it while it executes commands; the snapshot goroutine takes it for short steps. No code
// waits for a disk while it holds the lock, except for the journal's own write.
package executor
