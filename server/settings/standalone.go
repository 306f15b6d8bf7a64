package settings

import (
	"errors"
	"fmt"
	"sync/atomic"
)

// standaloneRows are the settings of the port at which a cluster looks like one server.
func standaloneRows() []Row {
	return []Row{
		{
			Name:    "standalone-port",
			Kind:    Int,
			Default: "0",
			Max:     65535,
			When:    AtStart,
			Doc: "TCP port at which a cluster looks like one Redis, on the addresses of `bind`; 0 none. " +
				"Each node relays its connections to the leader: see docs/one-address.md.",
			word: func(s *Settings) *atomic.Int64 { return &s.standalonePort },
		},
		{
			Name:    "standalone-tls",
			Kind:    Choice,
			Default: "auto",
			Values:  []string{"auto", "yes", "no"},
			When:    AtStart,
			Doc:     "Whether `standalone-port` speaks TLS, with the settings of `tls-port`. `auto`: if `tls-port` is set.",
		},
	}
}

// StandalonePort returns the port at which a cluster looks like one server, 0 for none. It needs no
// lock.
func (s *Settings) StandalonePort() int { return int(s.standalonePort.Load()) }

// StandaloneTLS reports whether the standalone port speaks TLS.
func (s *Settings) StandaloneTLS() bool { return s.TLSPort() != 0 && s.text("standalone-tls") != "no" }

// checkStandalone returns an error if the standalone port cannot work with the other settings.
func (s *Settings) checkStandalone() error {
	port, taken := s.StandalonePort(), s.mainPorts()
	taken[s.SentinelPort()] = "sentinel-port"
	switch {
	case port == 0:
		return nil
	case taken[port] != "":
		return fmt.Errorf("standalone-port and %s are both %d: change one of them", taken[port], port)
	case s.Port() == 0 && s.TLSPort() == 0:
		return errors.New("standalone-port needs port or tls-port, to which other nodes relay their clients")
	case s.text("standalone-tls") == "yes" && s.TLSPort() == 0:
		return errors.New("standalone-tls yes needs tls-port, which is not set")
	}
	return nil
}

// mainPorts maps the ports for data, HTTP and other nodes to the names of their settings.
func (s *Settings) mainPorts() map[int]string {
	taken := map[int]string{s.Port(): "port", s.TLSPort(): "tls-port", s.HTTPPort(): "http-port"}
	if s.ClusterEnabled() {
		taken[s.ClusterPort()] = "cluster-port"
	}
	return taken
}
