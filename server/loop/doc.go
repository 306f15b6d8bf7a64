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
// keeps the order of one client's replies; an upstreamConn is a connection to a node, which forwarders take in turn. The section on
// forwarding tells more.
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
//
// # Long replies
//
// Building a reply of a million entries at once would take much memory, and keep the lock for long.
// So package machine writes only the first 48 KiB, and leaves a gap for the rest. The gap refers to
// an image of the data, so the reply shows the state at the time of its command.
//
// The loop fills a gap 48 KiB at a time, and only when all output before it has been sent. So a
// slow client takes the memory of one piece. A round makes at most 256 KiB of pieces for all
// clients together.
//
// Meanwhile the connection goes on reading requests, because many clients write a whole pipeline
// before they read. These requests wait for the end of the reply, unless 16 MiB of them pile up.
// The loop disconnects the client once both its output and its input reach
// client-query-buffer-limit.
//
// # The budget of output
//
// Unsent replies count as reservations of memory (outputbudget.go). While they lack room, pieces are
// small, and a client must read before its next command runs. Images and shared text cannot be
// counted, so the loop measures the heap while any socket is full. laggards.go decides which of
// those clients are disconnected.
//
// The reply to a write may hold the only copy of what the write removed. So a stalled client that
// has only read gives way to producers, but one whose output answers a write goes only to save the
// process, and last. The mark is on the connection, and lasts until all its output is sent.
//
// # Shared output
//
// A published message, an invalidation or a line of MONITOR may go to thousands of clients. It is
// in memory once for each protocol version (session/feed.go), and the connections refer to it. A
// receiver gets a copy only if the message must wait behind other output. A round sends the replies
// first, and then up to 2 MiB of shared output. The publisher continues when its messages have been
// sent.
//
// # Large requests
//
// A goroutine enlarges input buffers of 1 MiB or more, so that the loop does not have to copy them
// (growth.go). A buffer grows at most eightfold at a time. So a client that only announces a huge
// argument cannot make the server allocate the memory for it.
//
// A buffer beyond the first 64 KiB needs a reservation. A connection that gets none is starved. Its
// unfinished request is skipped and answered with OOM. If its requests wait behind a command, the
// rest stays in the socket until they run or the process is no longer full. The first buffer is
// filled without asking, but is kept only while the process has memory for it. Otherwise an
// unfinished request is skipped too, and a blocked client is disconnected.
//
// # Forwarding
//
// A forwarder sends a client's request to the node that MOVED would name. Replies must keep their
// order, so a local command waits for earlier replies from other nodes. The forwarder shares its
// output and its back pressure with the client's connection, which is why both are in this package.
//
// An upstream connection serves one client until that client has its last reply and watches no
// keys. Then the next client may take it. The loop stops reading from it while 256 KiB of replies
// wait for the client. It reads on if 16 MiB of the client's requests wait too, because such a
// client may not read before it has written everything.
//
// The node logs in with the cluster's secret, and names the client's user (session/peerlogin.go),
// so the leader checks that user's permissions. The connection has the library name
// streamd-forward, which tells the leader not to forward its commands again.
//
// If the leader has refused a command or never received it, the command passes the gate again, for
// up to cluster-hold-timeout (1.5 s by default). So does a read whose connection broke. There are
// two exceptions. If a later command of the client was done or is in doubt, a retry would change
// their order, so the client gets an error (docs/reference/errors.md). If the client already has
// half of the reply, it is disconnected.
//
// A former leader may fall silent without closing the connection. The loop then closes it after
// 6 s, or after 1.5 s for a blocked client.
//
// # Relaying
//
//	client ══▶ standalonePort ── tunnel ══▶ client port of the leader ── conn
//
// The leader of the first shard serves a client of standalone-port like any other. Another node
// connects to that leader, describes the client in a signed greeting (relaygreeting.go), and gives
// both sockets to a relay. That takes a goroutine for each new client, and one for each loop's
// relay.
//
// The leader ends these connections when it stops leading, because only it knows which commands
// ran (dismissal.go). The relay ends them if the leader is silent.
package loop
