package health

import "github.com/streamd/streamd/cluster/facts"

// relayFailureShownMS is how long a failed relay is a finding, unless a later one succeeds.
const relayFailureShownMS = 60_000

// checkStandalone finds the reasons why this node cannot relay its clients to the leader, or to a
// later one.
func checkStandalone(s *server, found report) {
	t := s.Topology.Load()
	if t == nil || s.Settings.StandalonePort() == 0 {
		return
	}
	for i := range t.Nodes {
		n := &t.Nodes[i]
		if _, _, err := n.RelayPort(s.Settings, s.Settings.StandaloneTLS()); err != nil && i != t.Self && !t.Behind() {
			found("standalone-port fails while node "+name(n)+" leads, because only one of the two has a tls-port",
				"set `tls-port` on all nodes")
		}
	}
	if f := s.RelayFailure.Load(); f != nil && s.now.UnixMilli()-f.AtMS < relayFailureShownMS {
		found("standalone-port cannot relay its clients: "+f.Reason,
			"let this node reach the leader's client port. With TLS it needs `tls-ca-cert-file`, and a certificate "+
				"that is valid for clients (`tls-client-cert-file` and `tls-client-key-file`); "+
				"the leader's log says why a handshake failed")
	}
}

// checkForwarding finds the nodes to which encrypted commands cannot be forwarded encrypted.
func checkForwarding(s *server, found report) {
	t := s.Topology.Load()
	if t == nil {
		return
	}
	for i := range t.Nodes {
		n := &t.Nodes[i]
		f, failed := s.TLSFailureOf(n)
		switch {
		case failed && f.Unreachable:
			found("the tls-port of node "+name(n)+" cannot be reached for forwarded commands: "+f.Reason,
				"open that port between the nodes. "+untilEncrypted)
		case failed:
			found("forwarded commands cannot be encrypted for node "+name(n)+": "+f.Reason, certificateAdvice)
		case s.Settings.Forward() && s.Settings.TLSPort() != 0 && n.TLSPort == 0 && n.Health == facts.Online && i != t.Self:
			found("cluster-forward sends encrypted commands to node "+name(n)+" in plain text, because it has no tls-port",
				"set `tls-port` on all nodes")
		}
	}
}

const (
	untilEncrypted    = "Until then such commands fail at standalone-port, and cluster-forward may send them in plain text"
	certificateAdvice = "give each node `tls-ca-cert-file`, and a certificate that is valid for clients " +
		"(`tls-client-cert-file` and `tls-client-key-file`). " + untilEncrypted
)
