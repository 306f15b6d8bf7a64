package session

import (
	"slices"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/resp"
)

// After a failure, a node avoids TLS to another for a while. A closed port may take long to fail.
const (
	retryCertificates = 10 * time.Second
	retryPort         = time.Minute
)

// TLSFailure says why the last connection to another node's tls-port has failed.
type TLSFailure struct {
	Reason      string
	At          time.Time
	Unreachable bool // no certificate is to blame
}

// TLSFailureOf returns a recent failure of a node that has been running ever since. So a restart
// never leads to plain text. The caller holds the lock.
func (n *Node) TLSFailureOf(to *ClusterNode) (failure TLSFailure, ok bool) {
	failure, ok = n.TLSFailures[to.ID]
	older := func(l peer.LinkView) bool { return l.Since.Before(failure.At) }
	return failure, ok && time.Since(failure.At) < retryPort && to.Connected && slices.ContainsFunc(to.Links, older)
}

// ForwardPort returns the port of a node to which the commands of s go. What came encrypted goes on
// encrypted. If that is not possible, standalone-port refuses, and cluster-forward uses plain text.
// The caller holds the lock.
func (n *Node) ForwardPort(s *Session, to *ClusterNode) (port int, secure bool, err error) {
	port, secure = to.PortForNodes(n.Settings)
	if secure || !s.TLS {
		return port, secure, nil
	}
	failure, failed := n.TLSFailureOf(to)
	switch {
	case to.TLSPort == 0:
		failure.Reason = "that node has no tls-port"
	case !failed, !failure.Unreachable && time.Since(failure.At) > retryCertificates:
		return to.TLSPort, true, nil
	case failure.Unreachable && s.Standalone: // the node may just have died, and the client waits for another
		return to.TLSPort, true, nil
	}
	if s.Standalone {
		return 0, false, resp.Error("ERR this command cannot be encrypted for the leader of its shard: " + failure.Reason).Safe()
	}
	return port, false, nil
}
