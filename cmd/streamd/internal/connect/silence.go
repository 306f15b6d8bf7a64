package connect

import (
	"errors"
	"net"
	"os"
	"time"
)

const (
	dialTimeout   = 5 * time.Second
	answerTimeout = 5 * time.Second  // timeout of Ask
	probeAfter    = 3 * time.Second  // silence after which a second connection checks the server
	maxSilence    = 20 * time.Second // silence after which the connection counts as broken anyway
)

// alive reports whether the server answers on a new connection.
func (c *Conn) alive() bool {
	probe := c.endpoint.Conn(c.ctx, c.Addr)
	defer probe.Close()
	return !InDoubt(probe.open(probeAfter, true))
}

// watchedConn fails when its server falls silent, as after a power cut.
type watchedConn struct {
	net.Conn
	alive   func() bool
	patient bool // maxSilence does not apply
}

func (c *watchedConn) Read(p []byte) (int, error) {
	for silent := probeAfter; ; silent += probeAfter {
		_ = c.SetReadDeadline(time.Now().Add(probeAfter)) // Read fails too
		n, err := c.Conn.Read(p)
		switch {
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return n, err
		case n > 0:
			return n, nil
		case silent >= maxSilence && !c.patient, !c.alive():
			return 0, err
		}
	}
}

func (c *watchedConn) Write(p []byte) (done int, err error) {
	for done < len(p) && err == nil {
		_ = c.SetWriteDeadline(time.Now().Add(maxSilence)) // Write fails too
		var n int
		n, err = c.Conn.Write(p[done:min(len(p), done+256<<10)])
		done += n
	}
	return done, err
}
