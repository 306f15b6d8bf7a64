package suite

import (
	"errors"
	"net"
	"runtime"
	"syscall"
	"time"
)

// DialUnix connects to a unix socket, and waits up to a minute while its queue is full. The kernel
// refuses a connection to such a socket at once, so a test that opens hundreds of them would fail
// whenever the server has to wait for a processor.
func DialUnix(path string) (net.Conn, error) {
	full := syscall.EAGAIN
	if runtime.GOOS != "linux" {
		full = syscall.ECONNREFUSED
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		conn, err := net.Dial("unix", path)
		if !errors.Is(err, full) || time.Now().After(deadline) {
			return conn, err
		}
	}
}
