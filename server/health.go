package server

import (
	"strings"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/internal/health"
	"github.com/streamd/streamd/server/session"
)

// environment is session.Node.Environment.
func (s *Server) environment() (e session.Environment) {
	_, e.DiskSizeBytes, _ = aof.DiskSpace(s.settings.Dir())
	e.MissingFile = s.dirWatch.missingFile()
	if s.certs != nil {
		e.ClientCertExpiry = s.certs.Expiry()
	}
	if s.member != nil && s.member.tls != nil {
		e.PeerCertExpiry = s.member.tls.Expiry()
		e.UntrustedNodes = strings.Join(s.member.tls.Untrusted(), ", ")
	}
	return e
}

// report updates what the other nodes learn of this node's health.
func (m *member) report() {
	m.server.executor.Look(func(n *session.Node) { m.node.SetReport(health.Report(n)) })
}
