// Package loop is the front end: an event loop over TCP and unix sockets.
//
//	          ┌────────────────────── one round ──────────────────────┐
//	poller ─▶ read up to 16 sockets ─▶ lock · parse · execute · unlock ─▶ … ─▶ lock · commit one frame · take replies · unlock ─▶ write
//	          └──────────────── until no socket is ready ─────────────┘
//
// A round reads and executes all ready sockets, then writes the log once, then sends all replies. A reply leaves when the log
// is durable up to what it saw (Executor.Settled); until then its bytes stay in conn.out, before a release point. Before a round ends with a sync it
// takes those who have become ready meanwhile. In a cluster the lock is kept between the parts of a round that changed or saw anything
// (Executor.Ahead).
//
// A long reply has gaps (resp.Gap). They are filled piece by piece when all before them was sent, some for each round, without
// the lock; meanwhile its connection executes nothing.
//
// With cluster-forward, a connection's commands for keys of another node go there: conn ── forwarder ── upstreamConn ══▶ node. A forwarder
// keeps the order of one client's replies; an upstreamConn is a connection to a node, which forwarders take in turn. docs/internals/architecture.md
// tells more.
//
// Each connection belongs to one loop. Its input, output and place in the poller are touched only by that loop's goroutine; its
// Session, and Session.W into which anybody may push, are guarded by the executor's lock. Other goroutines reach a loop through
// its mailbox (guarded by the executor's lock) and poller.wake.
//
// Clients with TLS shake hands on a goroutine of their own (handshakes). Then their sockets are the loop's like others, and a tlsLayer encrypts
// in memory what it reads and writes.
//
// Goroutines: one for each loop (Loop.run), and one for each handshake. On systems without epoll one more for each socket, which only
// waits for it (poller_portable.go).
package loop
