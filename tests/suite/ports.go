package suite

import (
	"fmt"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
)

const (
	// Only servers use ports from lowPort to highPort, because the kernel takes the ports of
	// clients from 32768 on. A port from that range could be taken between its choice and its use,
	// or while its server is down.
	lowPort, highPort = 12000, 32000
	// portStride is the distance between two ports that are tried. It is a prime, so a port comes up
	// again only after all others, when no client of its last server is left.
	portStride = 7919
)

// portsTried counts the attempts of FreePort.
var portsTried atomic.Int64

// FreePort returns a free TCP port of 127.0.0.1. This port plus each of the offsets is free, too.
// No other test gets these ports until this one ends.
func FreePort(t testing.TB, offsets ...int) int {
	t.Helper()
	offsets = append([]int{0}, offsets...)
	below := highPort - slices.Max(offsets)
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
// by the UDP port of that number, which the kernel frees when the process ends in any way.
func reserve(t testing.TB, port int, offsets []int) bool {
	var held []net.PacketConn
	release := func() {
		for _, l := range held {
			_ = l.Close()
		}
	}
	for _, offset := range offsets {
		addr := fmt.Sprint("127.0.0.1:", port+offset)
		mark, err := net.ListenPacket("udp", addr)
		if err == nil {
			held = append(held, mark)
			err = tryPort(addr)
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
func tryPort(addr string) error {
	l, err := net.Listen("tcp", addr)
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
