package server

import (
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/server/settings"
)

// nodeOptions derives the options of the cluster node from the settings.
func nodeOptions(st *settings.Settings, logger *slog.Logger) (cluster.NodeOptions, error) {
	o := cluster.NodeOptions{
		Dir:       st.Dir(),
		Name:      st.ClusterName(),
		Logger:    logger,
		Replicas:  st.ClusterReplicas(),
		Timing:    group.DefaultTiming(),
		Bootstrap: st.ClusterBootstrap(),
		Join:      st.ClusterJoin(),
		Peers:     st.ClusterPeers(),
		Insecure:  st.ClusterInsecurePeers(),
		Client: cluster.ClientAddress{
			IP:       st.AnnounceIP(),
			Hostname: st.AnnounceHostname(),
			Port:     st.AnnouncePort(),
			TLSPort:  st.AnnounceTLSPort(),
		},
		SentinelPort: st.AnnounceSentinelPort(),
		Zone:         st.ClusterZone(),
		LeaderZone:   st.ClusterLeaderZone,
		RepairAfter:  st.ClusterRepairAfter,
	}
	if st.JoinsPeers() {
		o.Join, o.Peers = slices.Sorted(maps.Values(o.Peers)), nil
	}
	switch {
	case st.ClusterFast():
		o.Timing = group.FastTiming()
	case st.ClusterSlow():
		o.Timing = group.SlowTiming()
	}
	address := o.Client.IP
	if address == "" {
		o.Client.IP = ownAddress(st)
		address = o.Client.IP
		if ip := net.ParseIP(bindHost(st.ClusterBind())); ip != nil && !ip.IsUnspecified() {
			address = ip.String()
		}
	}
	o.Advertise = net.JoinHostPort(address, strconv.Itoa(st.AnnounceBusPort()))
	cert, key, authority := st.ClusterTLS()
	if cert == "" {
		return o, nil
	}
	tls, err := peer.OpenTLS(cert, key, authority)
	if err != nil {
		return o, fmt.Errorf("certificates for other nodes: %w", err)
	}
	o.TLS = tls
	return o, nil
}

// peerNetwork returns the network of the port for other nodes. If bind has all addresses of IPv4
// and of IPv6, that port has both too. Without certificates only a firewall protects it, which may
// not cover IPv6. So such a node opens IPv6 only if it announces an address of that kind.
func peerNetwork(st *settings.Settings) string {
	own, _ := st.Get("cluster-bind")
	both := own == "" && binds(st, "0.0.0.0") && binds(st, "::")
	if both && (!st.ClusterInsecurePeers() || announcesIPv6(st)) {
		return "tcp"
	}
	return settings.Network(bindHost(st.ClusterBind()))
}

func announcesIPv6(st *settings.Settings) bool {
	address := st.AnnounceIP()
	if address == "" {
		address = ownAddress(st)
	}
	return settings.Network(address) == "tcp6"
}

// binds reports whether the setting bind names a host.
func binds(st *settings.Settings, host string) bool {
	return slices.ContainsFunc(st.Bind(), func(word string) bool { return bindHost(word) == host })
}

// ownAddress returns the address at which other machines can probably reach this one: the one that
// it listens on, or the source address of its connections to the internet.
func ownAddress(st *settings.Settings) string {
	for _, host := range st.Bind() {
		host = bindHost(host)
		if ip := net.ParseIP(host); ip != nil && !ip.IsUnspecified() {
			return host
		}
	}
	if c, err := net.Dial("udp", "192.0.2.1:9"); err == nil { // sends nothing
		defer func() { _ = c.Close() }()
		if a, ok := c.LocalAddr().(*net.UDPAddr); ok {
			return a.IP.String()
		}
	}
	addrs, _ := net.InterfaceAddrs() // empty if the system does not report them
	return outside(addrs)
}

// outside returns the first address that other machines may be able to reach. It is used where
// there is no route to the internet, as in closed container networks.
func outside(addrs []net.Addr) string {
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			return n.IP.String()
		}
	}
	return "127.0.0.1"
}
