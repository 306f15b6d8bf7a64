package loop

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
)

const errSentinelProtected resp.Error = "DENIED sentinel-port accepts connections only from this machine, because protected mode is on " +
	"and the port has no password: set sentinel-requirepass, or protected-mode no"

// sentinelBufferBytes bounds the input and output that wait on a connection to the Sentinel port,
// whose client may have given no password.
const sentinelBufferBytes = 1 << 20

// ListenSentinel opens the addresses of the Sentinel port. It must be called before the loops run,
// and after ListenTLS if secure is set.
func (ln *Listener) ListenSentinel(addrs []string, secure bool) error {
	for _, addr := range addrs {
		if err := ln.listenTCP(addr, portKind{secure: secure, sentinel: true}); err != nil {
			return err
		}
		ln.logger.Info("listening for clients of Sentinel", "address", addr, "tls", secure)
	}
	return nil
}

// settled is Executor.Settled for the output of c. The output of the Sentinel port tells nothing
// about the data, so it waits for nothing. Clients of Sentinel and of standalone-port do not know
// TRYAGAIN and INDOUBT: their output stops before such an error, and writeChunks hangs up.
func (c *conn) settled(w executor.Wait) (known bool, fate error) {
	if c.sentinel {
		return true, nil
	}
	if w.Index != lostIndex {
		known, fate = c.l.executor.Settled(w)
	}
	if w.Index == lostIndex || fate != nil && (c.seeksMaster || c.standalone && c.l.executor.Replicated()) {
		c.replyLost = true
		return false, nil
	}
	return known, fate
}
