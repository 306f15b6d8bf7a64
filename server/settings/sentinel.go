package settings

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
)

// sentinelRows are the settings of the port that answers as a Redis Sentinel.
func sentinelRows() []Row {
	return []Row{
		{
			Name:    "sentinel-port",
			Kind:    Int,
			Default: "0",
			Max:     65535,
			When:    AtStart,
			Doc: "TCP port that answers as a Redis Sentinel, on the addresses of `bind`; 0 none. " +
				"With it, a follower answers as a replica of Redis does, not with MOVED: see docs/sentinel.md.",
			word: func(s *Settings) *atomic.Int64 { return &s.sentinelPort },
		},
		{
			Name:    "sentinel-master-name",
			Kind:    String,
			Default: "mymaster",
			When:    AtStart,
			Doc:     "Name by which clients ask for the master; the same on all nodes.",
		},
		{
			Name: "sentinel-requirepass",
			Kind: String,
			Doc:  "Password of `sentinel-port`; empty: none. Users and `requirepass` do not apply to that port.",
		},
		{
			Name:    "sentinel-redis-mode",
			Kind:    Choice,
			Default: "cluster",
			Values:  []string{"cluster", "standalone"},
			Doc: "Mode that INFO and HELLO report on the data port of a node with `sentinel-port`. " +
				"`standalone` also refuses CLUSTER NODES, until the connection has sent another CLUSTER command. " +
				"StackExchange.Redis needs `standalone`; some cluster clients need `cluster`.",
		},
		{
			Name:    "sentinel-tls",
			Kind:    Choice,
			Default: "auto",
			Values:  []string{"auto", "yes", "no"},
			When:    AtStart,
			Doc: "Whether `sentinel-port` speaks TLS, with the settings of `tls-port`, " +
				"and names the TLS ports of the nodes. `auto`: if `tls-port` is set.",
		},
		{
			Name:    "sentinel-announce-port",
			Kind:    Int,
			Default: "0",
			Max:     65535,
			When:    AtStart,
			Doc:     "Port that other nodes name for this one in SENTINEL SENTINELS; 0: `sentinel-port`.",
		},
	}
}

// SentinelPort returns the port that answers as a Sentinel, 0 for none. It needs no lock.
func (s *Settings) SentinelPort() int { return int(s.sentinelPort.Load()) }

// AnnounceSentinelPort returns the Sentinel port that clients are told, 0 for none.
func (s *Settings) AnnounceSentinelPort() int {
	if s.SentinelPort() == 0 {
		return 0
	}
	port, _ := strconv.Atoi(s.text("sentinel-announce-port")) // the text is canonical
	return cmp.Or(port, s.SentinelPort())
}

// SentinelMasterName returns the name by which clients ask for the master.
func (s *Settings) SentinelMasterName() string { return s.text("sentinel-master-name") }

// SentinelPassword returns the password of the Sentinel port, "" for none.
func (s *Settings) SentinelPassword() string { return s.text("sentinel-requirepass") }

// SentinelStandalone reports whether clients of Sentinel are told that the node is in no cluster.
func (s *Settings) SentinelStandalone() bool {
	return s.SentinelPort() != 0 && s.text("sentinel-redis-mode") == "standalone"
}

// SentinelTLS reports whether the Sentinel port speaks TLS.
func (s *Settings) SentinelTLS() bool { return s.TLSPort() != 0 && s.text("sentinel-tls") != "no" }

// checkSentinel returns an error if the Sentinel port cannot work with the other settings.
func (s *Settings) checkSentinel() (warnings []string, err error) {
	port := s.SentinelPort()
	if port == 0 {
		for _, r := range sentinelRows() {
			if s.text(r.Name) != r.Default {
				warnings = append(warnings, r.Name+" has no effect without sentinel-port")
			}
		}
		return warnings, nil
	}
	taken := s.mainPorts()
	name := s.SentinelMasterName()
	switch {
	case taken[port] != "":
		return nil, fmt.Errorf("sentinel-port and %s are both %d: change one of them", taken[port], port)
	case s.Port() == 0 && s.TLSPort() == 0:
		return nil, errors.New("sentinel-port has no port to send clients to: set port or tls-port")
	case s.text("sentinel-tls") == "yes" && s.TLSPort() == 0:
		return nil, errors.New("sentinel-tls yes sends clients to tls-port, which is not set")
	case name == "" || strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c == ',' }):
		return nil, fmt.Errorf("sentinel-master-name %q must be one word without commas", name)
	case s.ClusterShards() > 1 && !s.Forward():
		return nil, errors.New("sentinel-port needs cluster-forward yes in a cluster with several shards, " +
			"because clients of Sentinel send all commands to one node")
	}
	return nil, nil
}
