package session

import (
	"github.com/streamd/streamd/resp"
)

// tlsRetryMS is how long a node avoids TLS to another after their certificates have failed.
const tlsRetryMS = 10_000

// ForwardPort returns the port of a node to which the commands of s go. What came encrypted goes on
// encrypted. If that is not possible, standalone-port refuses, and cluster-forward uses plain text.
// The caller holds the lock.
func (n *Node) ForwardPort(s *Session, to *ClusterNode) (port int, secure bool, err error) {
	port, secure = to.PortForNodes(n.Settings)
	if secure || !s.TLS {
		return port, secure, nil
	}
	reason := "that node has no tls-port"
	if to.TLSPort != 0 {
		failure, failed := n.Forwarding.TLSFailures[to.ID]
		if !failed || n.Host.NowMS()-failure.AtMS > tlsRetryMS {
			return to.TLSPort, true, nil
		}
		reason = failure.Reason
	}
	if s.Standalone {
		return 0, false, resp.Error("ERR this command cannot be encrypted for the leader of its shard: " + reason).Safe()
	}
	return port, false, nil
}

// NoteTLS records why the certificates did not connect this node to another, or with "" that they
// did. The caller holds the lock.
func (n *Node) NoteTLS(node, failure string) {
	f := &n.Forwarding
	if failure == "" {
		delete(f.TLSFailures, node)
		return
	}
	if f.TLSFailures == nil {
		f.TLSFailures = map[string]RelayFailure{}
	}
	f.TLSFailures[node] = RelayFailure{Reason: failure, AtMS: n.Host.NowMS()}
}
