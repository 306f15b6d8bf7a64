// Package cluster keeps shards on several nodes, through one hashicorp/raft group for each. It knows nothing of what an entry
// means.
//
//	store   what a node keeps on its disk
//	peer    its connections to the other nodes
//	group   one Raft group: the replicated journal of a shard
//
// This package makes a node of them: it knows the members, decides who has which shard and replaces leaders that have died. backup.go, restore.go
// and salvage.go take the state of a whole cluster out of its nodes and make a new cluster of it; export.go gives the snapshots of a node that runs
// to clients. names.go says which certificate belongs to which node.
//
//	Node ─┬─ group 0: metaHost   who is a member, where, and which node has which shard (meta.go); with several shards, their policies (policies.go)
//	      ├─ groups 1 to N: the shards. A split adds one (split.go)
//	      ├─ memberReconciler, one for each group: changes the group's members to what they should be (members.go, placement.go)
//	      ├─ leaderBalancer: moves leaderships to where they serve best (balance.go, leaders.go)
//	      ├─ fastFailover: replaces a leader whose process has died
//	      ├─ monitor: measures this node's disk and network (vitals.go); its watchdog ends leaderships that commit nothing
//	      ├─ exchangeAll: four times a second, and at once when something changes, nodes ask each other how they are (status.go, watch.go)
//	      ├─ bundledShard, one for each shard: moves its bundles between nodes (bundles.go)
//	      └─ View: all that a node knows of its cluster, for those who ask
//
// Pure functions decide: metaState.apply, planner, metaVoters, situation.next, successor, fitness,
// chooseLeaders. Only the leader of the meta group changes who is a member
// and which node should have which shard, and spreads leaderships (balance.go). Only the leader of a group changes the group's members. What a node says
// of its own state is used for questions of time alone: who seems alive, who has nearly caught up, where a client may look.
//
// # Members and placement
//
// The meta group is a Raft group without keys. It replicates who is in the cluster, and which nodes
// should have which shard. The leader of each shard then brings its own group in line, one member
// at a time: it adds a learner, makes it a voter when it has caught up, and removes the old member.
//
// Placement is a pure function of the meta group's state, and of which nodes are down, vote and
// have room (placement.go, zones.go). Each move that it plans replaces one replica.
//
// # Policies and functions
//
// Policies and libraries of functions apply to all shards. With several shards the meta group keeps
// them, and each leader copies them into the log of its shard. They carry a revision number, so
// that a leader with outdated knowledge cannot bring old ones back.
//
// # Bundles
//
// Each replica writes its own bundles, the files with old entries, as it applies the log. A
// snapshot contains only their names. So a follower that needs a snapshot first fetches the bundles
// that it lacks, outside Raft (bundles.go). The node pins the files that each group's newest
// snapshot names, unless it needs their room to catch up (bundleevict.go).
//
// A replica that cannot read a bundle drops its state, but goes on storing the log. So it still
// counts for the majority while it is being repaired (group/lack.go).
//
// # Goroutines
//
// For as long as the node runs: Net.Serve, Node.exchangeAll, Node.watchLeaders, monitor.run,
// splitDriver.run, and memberReconciler.run for each group. Node.arrive ends when the cluster
// has heard of the start. For a while there are leaderBalancer.move, Node.raiseLevel's,
// Node.acquaint's and Node.tidy's, one of each at most; Node.tellNode, one for each node that
// messages wait for; Node.freshenFrom, one for each leader that is asked; leaderBalancer.handOver's
// at the end; and one for each question to another node. All end at Node.Close, or with the first
// fatal error.
//
// The monitor runs at most one probe of the disk and one of the network, and a goroutine for each
// attempt to resign.
//
// A bundledShard has goroutines only while it has work: one for each chore, one for each follower
// that it rescues, and up to five that fetch.
//
// # Locks
//
// metaHost.mu guards the replicated record of the members; a state of it, once made, is never changed. An operation is appended with it held, which takes
// locks of its group. watch.mu guards what was heard of other nodes, addressBook.mu where they are, fastFailover.mu which leaders are down, broadcasts.mu
// what waits to be sent. With one of these held no other lock is taken.
// bundledShard.mu guards the transfers of a shard, and is taken before the locks of package peer.
package cluster
