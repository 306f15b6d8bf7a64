// Package errcode says what the codes of a cluster's errors mean to clients and to other nodes.
package errcode

import "bytes"

// Meaning is a set of things that a code says.
type Meaning uint8

const (
	// Redirects sends the client elsewhere, or to a later time. EXEC answers such an error as it is.
	Redirects Meaning = 1 << iota
	// Passes says that nothing was done, because of who leads at the moment.
	Passes
	// Resends makes client libraries send a whole pipeline again.
	Resends
	// Failover comes from a change of leader, or from a shard without one.
	Failover
)

// Has reports whether a code says all of m.
func Has(code string, m Meaning) bool { return meaningOf(code)&m == m }

func meaningOf(code string) Meaning {
	switch code {
	case "MOVED":
		return Redirects | Passes | Failover
	case "TRYAGAIN", "CLUSTERDOWN":
		return Redirects | Passes | Resends | Failover
	case "READONLY", "LOADING":
		return Passes | Resends
	case "CROSSSLOT":
		return Redirects
	case "INDOUBT":
		return Failover
	}
	return 0
}

// Of returns the code of an error reply, which begins with its '-'.
func Of(reply []byte) string {
	code := reply[1:]
	if end := bytes.IndexAny(code, " \r"); end >= 0 {
		code = code[:end]
	}
	return string(code)
}

// ScriptMark stands before a script's own error on its way to a forwarding node, which must not
// take it for a refusal. The script has run.
const ScriptMark = "STREAMD-SCRIPT "
