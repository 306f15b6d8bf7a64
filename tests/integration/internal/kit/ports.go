package kit

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// PeerOffset is the difference between the port for other nodes and the port for clients, unless it
// is set.
const PeerOffset = 10000

// FreeAddr returns an address that no server uses. No other test gets it until this one ends.
func FreeAddr(t *testing.T) string {
	t.Helper()
	return LocalAddr(suite.FreePort(t))
}

// FreePorts returns the first of three free ports in a row. The matching ports for other nodes are
// free, too.
func FreePorts(t *testing.T) int {
	t.Helper()
	return suite.FreePort(t, 1, 2, PeerOffset, PeerOffset+1, PeerOffset+2)
}

// LocalAddr returns the address of a port on the loopback interface.
func LocalAddr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// FreePort returns the port of a FreeAddr.
func FreePort(t *testing.T) string {
	t.Helper()
	_, port, _ := net.SplitHostPort(FreeAddr(t))
	return port
}

// PortIn returns the port of an address.
func PortIn(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }
