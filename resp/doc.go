// Package resp is the wire: it reads requests within limits, writes replies in RESP2 and RESP3, and holds the error texts
// that clients see. It also has a client, and a notation that shows replies as text.
//
//	bytes ─▶ Parser ─▶ args (alias the read buffer)        Writer ─▶ bytes
//	bytes ─▶ Reader ─▶ Value ◀─▶ notation                  (tests, tools, peers)
//
// Nothing here is locked: a Parser, a Writer and a Reader belong to the connection that owns them.
package resp

// RedisVersion is the release whose behaviour HELLO, INFO and scripts announce: clients choose features by it.
const RedisVersion = "8.12.0"
