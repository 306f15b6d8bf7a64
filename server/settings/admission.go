package settings

import (
	"errors"
	"net/netip"
	"strings"
)

// parseSubnets parses addresses and networks (CIDR), separated by commas or spaces.
func parseSubnets(value string) (subnets []netip.Prefix, err error) {
	for _, word := range strings.FieldsFunc(value, commasOrBlanks) {
		subnet, err := netip.ParsePrefix(word)
		if !strings.Contains(word, "/") {
			var addr netip.Addr
			if addr, err = netip.ParseAddr(word); err == nil {
				subnet, err = addr.Prefix(addr.BitLen())
			}
		}
		if err != nil {
			return nil, errors.New("Invalid IP address or CIDR subnet: " + word)
		}
		subnets = append(subnets, subnet.Masked())
	}
	return subnets, nil
}

// HasPriority reports whether an address is in priority-subnets. The caller holds the node's lock.
func (s *Settings) HasPriority(addr netip.Addr) bool {
	for _, subnet := range s.prioritySubnets {
		if subnet.Contains(addr) {
			return true
		}
	}
	return false
}

// ReservedClients returns how many of the maxclients connections are reserved for clients with
// priority. If maxclients-reserved is not set, it is at most 1 % of maxclients, so that small
// limits stay usable. The caller holds the node's lock.
func (s *Settings) ReservedClients() int {
	reserved, all := int(s.reservedClients.Load()), s.MaxClients()
	if !s.set[s.index["maxclients-reserved"]] {
		reserved = min(reserved, all/100)
	}
	return min(reserved, all)
}

// MaxClientsPerAddress returns the largest number of connections from one address, 0 for no limit.
func (s *Settings) MaxClientsPerAddress() int { return int(s.maxClientsPerAddress.Load()) }
