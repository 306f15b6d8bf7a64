package session

import "net/netip"

// ipv6Site is the length of the network prefix that a provider gives to one customer, who can use
// all addresses in it.
const ipv6Site = 64

// Source returns the origin under which a connection from remote ("ip:port") is counted: its IPv4
// address, or its IPv6 network. It returns the zero Addr for connections from this machine, over
// loopback, unix sockets or inside the process.
func Source(remote string) netip.Addr {
	at, err := netip.ParseAddrPort(remote)
	if err != nil {
		return netip.Addr{}
	}
	addr := at.Addr().Unmap().WithZone("")
	if addr.IsLoopback() {
		return netip.Addr{}
	}
	if addr.Is6() {
		site, _ := addr.Prefix(ipv6Site) // never fails: IPv6 has more bits
		return site.Addr()
	}
	return addr
}

// CountFrom returns the number of connections from a Source.
func (c *Clients) CountFrom(source netip.Addr) int { return c.sources[source] }

// count adds more, which may be negative, to the connections of a source. Connections from this
// machine are not counted.
func (c *Clients) count(source netip.Addr, more int) {
	if !source.IsValid() {
		return
	}
	c.sources[source] += more
	if c.sources[source] == 0 {
		delete(c.sources, source)
	}
}
