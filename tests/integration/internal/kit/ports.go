package kit

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

const (
	// Only servers use ports from lowPort to highPort, because the kernel takes the ports of
	// clients from 32768 on. A port from that range could be taken between its choice and its use,
	// or while its server is down.
	lowPort, highPort = 12000, 32000
	// PeerOffset is the difference between the port for other nodes and the port for clients,
	// unless it is set.
	PeerOffset = 10000
	// portStride is the distance between two ports that are tried. It is a prime, so a port comes up
	// again only after all others, when no client of its last server is left.
	portStride = 7919
)

// portsTried counts the attempts of choosePort.
var portsTried atomic.Int64

// FreeAddr returns an address that no server uses. No other test gets it until this one ends.
func FreeAddr(t *testing.T) string {
	t.Helper()
	return LocalAddr(choosePort(t, highPort, 0))
}

// FreePorts returns the first of three free ports in a row. The matching ports for other nodes are
// free, too.
func FreePorts(t *testing.T) int {
	t.Helper()
	return choosePort(t, highPort-PeerOffset, 0, 1, 2, PeerOffset, PeerOffset+1, PeerOffset+2)
}

// choosePort returns a port below a limit. This port plus each of the offsets is free.
func choosePort(t *testing.T, below int, offsets ...int) int {
	t.Helper()
	for range 1000 {
		port := lowPort + (os.Getpid()+portStride*int(portsTried.Add(1)))%(below-lowPort)
		if reserve(t, port, offsets) {
			return port
		}
	}
	t.Fatal("no ports are free")
	return 0
}

// reserve reserves ports for this test. Other processes run tests as well, so it marks each port
// with an abstract socket name, which the kernel frees when the process ends in any way.
func reserve(t *testing.T, port int, offsets []int) bool {
	var held []net.Listener
	release := func() {
		for _, l := range held {
			_ = l.Close()
		}
	}
	for _, offset := range offsets {
		name, err := net.Listen("unix", fmt.Sprintf("@streamd-test-port-%d", port+offset))
		if err == nil {
			held = append(held, name)
			err = tryPort(port + offset)
		}
		if err != nil {
			release()
			return false
		}
	}
	t.Cleanup(release)
	return true
}

// tryPort returns an error if no server could listen on a port. A process that another test starts
// meanwhile shares the socket until its exec, so Close alone would not free the port.
func tryPort(port int) error {
	l, err := net.Listen("tcp", LocalAddr(port))
	if err != nil {
		return err
	}
	defer func() { _ = l.Close() }()
	raw, err := l.(syscall.Conn).SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) {
		_ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) // not every system can do that to a listener
	})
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
