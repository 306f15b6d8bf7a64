// Package store keeps what a node of a cluster has on its disk. It knows groups by their number,
// and nothing of what an entry changes.
//
//	<data>/node            identity.go   who this node is: written once, with the directory
//	<data>/log/            nodelog.go    the entries of all groups: one aof log, one sync for all; logstore.go is one group's part of it
//	<data>/group-<n>/vote  vote.go       the term of group n and this node's vote in it; votefile.go has the bytes
//	<data>/group-<n>/      snapstore.go  its newest snapshot; snapmeta.go has its Raft metadata
//
// entry.go and position.go define the encodings of a log entry and of the header before a
// snapshot's state. docs/internals/format/cluster.md describes all files.
//
// latesync.go lets a leader send entries to its followers before they are synced here. begin.go and
// fromstates.go make the directory of a cluster's first node; reconcile.go checks at each start
// that log, vote and snapshot belong together. offline.go, check.go and describe.go read the
// directory of a stopped node. leanlog.go keeps the data of entries out of Raft's queue.
//
// # Failures
//
// The store shuts down if a write or a sync fails, or if a read returns bytes that differ from
// those written. It calls fatal, which ends the process in production. From then on all methods of
// the store fail. The cluster goes on without this node. If the node went on with whatever is on
// its disk, it could break promises that it has made to other nodes.
//
// # Locks
//
// A goroutine takes the locks in this order: GroupLog.storing (one change of a group's log at a
// time), NodeLog.mu (which groups there are), GroupLog.mu (where the group's entries are). A
// goroutine that holds NodeLog.mu takes another group's GroupLog.storing only with TryLock. A
// goroutine that holds Stable.mu, Snapshots.mu or lateSyncs.mu takes no other lock.
//
// There is one goroutine, NodeLog.run: once a second it syncs the log and notes what is synced.
package store
