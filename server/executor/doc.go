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
//
// # Parts
//
// Each part keeps its own state, and sees the executor only through a small interface. Some parts
// are packages: follow, migrate, saving, spill, memwatch, diskwatch, handback and rdbsync. The
// parts that handle waiting commands are types of this package:
//
//	tasks              runs slow work for a command
//	parking, sieves    keep the blocking reads, and the index of their filters
//	timedWork, expiry  make the changes that fall due in streams; delete expired keys and fields
//	diskReads          loads the blocks of bundles that a command or other work needs
//	backPressure       delays or refuses writes that outrun memory, the disk or a snapshot
//	listBacklog        lets the workers of lists drain a full process
//	shedding           deletes finished entries and history early when room is short
//	diskShedding       the part of shedding that pays for additions on a crowded disk
//	splits, slotRules  split shards; enforce the slot rules and find stray keys
//
// The gate asks once for each command which features may delay it. The answer is derived from their
// state each time, so it cannot go stale.
//
// # Turns and ticks
//
// Commands run one at a time, so no client and no background job may keep the lock for long. The
// number of commands says little about their cost: one XADD may have to visit thousands of groups.
// So code that loops over groups, waiters, streams or filters counts its work in steps of about a
// quarter of a microsecond (package budget, Machine.Spend). A turn is 4,096 steps, about a
// millisecond.
//
// In a round, each connection gets one turn, and the bytes that it reads and writes count too. If
// many connections are ready, they share four turns of work. A tick is the call in which a loop
// lets the executor do its background work, and each kind of such work gets a turn as well. Work
// that does not fit waits for the next round. A transaction or script is never interrupted.
//
// Two replicas may count different numbers of steps for the same op, because their caches and
// indexes differ. So the count may only decide whether another op begins, and never what an op
// does. An op that may do only a part of its work has a limit of its own, which is the same on all
// replicas.
//
// # Timed work
//
// Retries, delays and retention change a stream without a command. Each tick proposes ops for this
// timed work, first for the stream that has waited longest (due.go). The cost of the last such op
// decides how much work the next one may do.
//
// A command must see the timed work that is due in its streams. So the gate has one more turn in
// which it does that work first. If the turn is not enough, the command waits; catchup.go has the
// limits of that wait.
//
// # Blocking reads
//
// A blocking read that finds nothing is parked: the executor puts it into a queue at each of its
// keys, and serves other clients. It replaces the id $ by the stream's last id, so that later tries
// begin at the same place. After a command or transaction, it runs the parked reads of the changed
// keys again, in the order in which they came. Each try of XREADGROUP is a new op, so the log knows
// nothing about waiting. Among the readers of one group, the executor tries only the first, or with
// SINGLE the active consumer.
//
// Thousands of XREADs with different filters may wait at one key. They share a sieve (sieve.go),
// which indexes the filters by the field values that they demand. A new entry is then tested only
// against the filters that can match it. If a command adds more entries than one turn can examine,
// ticks examine the rest, and the next command of that client waits for them. Package groups has a
// similar index for the filters of groups.
//
// # Slow work
//
// A command that needs slow work gets a task (tasks.go), and only its own client waits.
// Session.Task says what kind of work it is:
//
//   - TaskWaits: timed work or a snapshot has to catch up, or the shard has no leader.
//   - TaskPrepares: a goroutine prepares a large value.
//   - TaskLoads: a goroutine loads blocks from disk.
//   - TaskRuns: the command itself runs in the task. It is a long command (see package machine),
//     MIGRATE or a change of the cluster.
//
// After the first three, the command passes the gate again. A disconnect or a shutdown cancels the
// task. If the node loses its leadership, it cuts off the commands that run in pieces, and sends
// the waiting commands through the gate again. New commands then wait for the next leader
// (waitforleader.go).
//
// All commands that run in pieces share about a millisecond of each round (pieces.go). In a
// cluster, such a command continues only when the changes of its previous turn are committed.
//
// # Large values
//
// A value may have hundreds of megabytes, and copying it under the lock would stop all clients. So
// a goroutine prepares each write of 4 MiB or more before it is carried out (stage.go), unless the
// write is part of a transaction or script:
//
//   - On a single server, it writes the arguments to a file that becomes the next segment of the
//     log (aof/staged.go).
//   - It brings the value into the form in which it is stored. The op takes over that memory
//     instead of copying it (stream/packed.go, machine/made.go).
//
// Large buffers are filled piece by piece, even without the lock. The garbage collector can stop a
// goroutine only between two copies, and all other goroutines wait until it has.
//
// Some values are still copied in one step: members of sets and sorted sets, elements of LSET and
// LINSERT, and values to which HSETEX gives a deadline. So is a long string that changes while an
// image refers to it, or that outgrows its buffer by a short APPEND.
//
// # Routing
//
// A node publishes what it knows of its cluster as a session.Topology, which never changes and is
// replaced through an atomic pointer. So a command never sees two states of the cluster, and
// heartbeats need no lock.
//
// The gate computes the slot of a command's keys, and looks up its leader in the topology
// (route.go). As in Redis, this comes after the check of the login and before the check of memory.
// The leader of a cluster's only shard skips it for commands with one key. When a new topology
// arrives, the executor answers the parked commands that now belong to another node.
//
// Sessions on sentinel-port have their own gate and command table, and get their answers from the
// topology (sentinel.go). Sessions of standalone-port pass the usual gate, but lose their
// connection instead of getting the error of a failover (standalone.go).
//
// # Several shards
//
// The shards of a node share the executor, the log and its sync, but each commits by itself. So
// each reply or message records the shards that it depends on (session.ReplySpan), and the loop
// keeps it until these have committed. If one shard loses its changes, the replies of the others
// stay valid. A command may also write output for a connection of another loop, for example by
// waking a reader. That output waits for the round that wrote it.
//
// A split adds a shard while clients work (split.go). The leader lets long commands end, and then
// pauses the shard's commands and timed work. Each replica moves the keys to the new shard in
// steps, and serves its other shards in between.
//
// The topology may learn of the split later than the shard does, so the shard's own state decides
// which slots it serves. Commands for the slots that it gave away wait until the topology names the
// new shard. Blocked clients move there at that moment (splitclients.go).
package executor
