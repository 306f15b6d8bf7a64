// Package group replicates one shard through hashicorp/raft. It knows nothing of what an entry
// changes, and reaches its disk and the other nodes through interfaces (Logs, Peers).
//
//	shard ──Append──▶ proposals ──take──▶ propose ──▶ raft ──▶ log, peers
//	  ▲                  ▲ done, lose                  │ committed
//	  └──Commit, Lead─── fsm ◀─────────────────────────┘
//	                     manageLeadership ◀── watchRaft ◀── raft's NotifyCh
//
// The leader's shard first carries out commands and then appends their changes. On the other nodes,
// fsm tells the shard to apply the changes. A reply is sent when the fate of its changes is known
// (proposals.go). When a leadership ends with changes that the log does not have, the state is
// built again from the newest snapshot and the log (fsm.rebuild).
//
//	group.go        opening, closing, and what a shard asks of its journal
//	leadership.go   how this node's terms as leader begin and end, proposing entries, proofs for reads
//	handover.go     giving the leadership to another node without losing anything
//	unload.go       freeing the state of a shard that was moved away
//	lack.go         a replica that cannot read a bundle
//	split.go        dividing the shard; birth.go gives the new shard its first state
//	waitcopies.go   counting replicas for WAIT; figures.go and status.go serve monitoring
//
// # Proposals
//
// The shard appends one frame for the changes of a round, and gets a sequence number for it
// (proposals.append). A goroutine joins all waiting frames, up to 512 KiB, into one Raft entry. One
// entry is in flight at a time, or two if they are large, so the frames of a busy leader form
// batches. Each sequence number gets one of three outcomes:
//
//   - Done: the entry is committed.
//   - Refused: the frame is not in the log, and never will be. Clients get TRYAGAIN.
//   - In doubt: the outcome is still unknown 5 s after the leadership was lost. Clients get
//     INDOUBT.
//
// No reply, message or invalidation leaves the node before the outcome of the changes that it saw
// is known. If a change is lost, everything after it is refused too. That includes reads, because
// they may have seen the change.
//
// # Reads
//
// A leader may have been replaced without knowing it, and would then answer reads from an old
// state. So a read waits for a proof that the node still leads. If its round has changed something,
// the commit of that entry is the proof. Otherwise proveLeadership asks the voters, and needs a
// majority that knows of no later term. One proof serves all reads that came before it began, and
// it relies on no clock.
//
// # The chain of entries
//
// When a leader loses its leadership and wins it back at once, Raft can lose one entry and accept
// the next. But the leader has carried out the second on top of the first, so the second must not
// be applied alone. Therefore each entry names its proposer, the sequence number before it and its
// own last one (docs/internals/format/cluster.md). If the predecessor is missing in the log, the
// entry is void: all nodes skip it.
//
// A leader begins its term with an entry that is always valid. It carries out commands only once
// that entry is applied, because its state then has all that earlier leaders have committed.
//
// # The end of a leadership
//
// A former leader that rebuilds its state answers no reads meanwhile. A planned handover avoids the
// rebuild: it first waits until all changes have an outcome, so nothing is lost or in doubt. A node
// that stops goes on redirecting its clients for 0.3 s (server/member.go).
//
// # Goroutines
//
// Besides Raft's own goroutines, each group runs watchRaft, manageLeadership, proveLeadership and
// two instances of propose. It also starts a goroutine for each entry that begins a term. They end
// at Group.Close.
//
// # Locks
//
// A goroutine takes the locks in this order: applied.mu, the lock of the shard, proposals.mu.
// applied.mu is held while the state changes from the log: while committed entries are applied, a
// snapshot is restored or the state is built again. Group.proposing is held while the next entry is
// taken from the proposals and handed to Raft, so that Raft gets the entries in their order. A
// goroutine that holds any other lock of the package takes no further lock. The applied.mu of a
// split's parent is taken before that of its child.
package group
