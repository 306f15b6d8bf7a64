// Package peer connects the nodes of a cluster. It carries Raft's messages, with one Transport for
// each group. It also carries calls, whose contents it does not interpret. It reaches the disk only
// through Log.
//
//	raft ── Transport (one for each group) ──┐                         ┌── Transport ── raft
//	        Net.Call ────────────────────────┤                         ├── the Handler of Net.Handle
//	                                         ▼                         │
//	                       link ── outConn ──┬── control ──▶ inConn ───┤   a frame each for request and answer,
//	                       link ── outConn ──┼── bulk ─────▶ inConn ───┤   many under way on a connection
//	                       link ── outConn ──┼── call ─────▶ inConn ───┘
//	                                         └── snapshot ─▶ inConn        one connection each
//	        FileConn ─────────────────────────── files ────▶ inConn ────── Options.OpenFile
//
// docs/internals/format/peers.md describes the wire format. wire.go has the frames, messages.go has
// their contents, and handshake.go has the exchange before the first frame.
//
// With TLS a certificate proves the name of a node, not its id. Options.Vouch says which id belongs
// to which name. A node whose id Options.Vouch does not know is a stranger: it may make the calls
// of Net.HandleOpen, for example to join, and nothing else (vouch.go).
//
// readbarrier.go proves that this node still leads, which a read needs. copies.go remembers what
// other nodes have on their disks, for WAIT. commitnotice.go, waitforpeer.go, aftersnapshot.go,
// busyfollower.go and heldanswers.go fill gaps in how Raft v1.8.0 communicates between nodes; each
// file says why it is needed. spare.go batches the entries for followers that a commit does not
// need, and batch.go for those that are far away. heartbeatbatch.go and rest.go let an idle node
// sleep.
//
// # Goroutines
//
// There is no dedicated sending goroutine. A goroutine that has a frame writes the frame itself,
// together with any frames that other goroutines have added meanwhile. Raft's goroutine for a
// follower also syncs this node's log, once it has sent the entries. A reading goroutine never
// waits for a group or a handler, unless a large entry lacks memory (largeentries.go). It refuses a
// request for which there is no room.
//
//	Net.Serve, Net.watch          accept connections; enforce timeouts
//	Net.lookAtFiles               with TLS: checks that the certificate's files can still be read
//	Net.watchTrust                with TLS: checks that new connections would still be trusted
//	outConn.read, Net.accepted    one for each connection: read answers; read requests
//	Transport.answer              one for each group: syncs (followersync.go), sends Raft's answers
//	Transport.tellCommitted       one for a follower that must be told the commit index
//	Transport.throttle's          one for an answer that waits for an overloaded follower
//
// There is also one goroutine for each attempt to connect and for each call that is handled, and
// there are two for each snapshot that is sent. All end at Net.Close, which waits for them.
//
// # Locks
//
// A goroutine takes the locks in this order: link.mu or Transport.mu, Net.mu, wireConn.mu. A
// goroutine that holds any other lock of the package, including readBarrier.mu, takes no further
// lock of the package.
package peer
