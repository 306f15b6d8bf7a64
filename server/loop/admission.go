package loop

import (
	"net/netip"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
)

const errProtected resp.Error = "DENIED Redis is running in protected mode because " +
	"protected mode is enabled and no password is set for the default user. " +
	"In this mode connections are only accepted from the loopback interface. " +
	"If you want to connect from external computers to Redis you may adopt one of the following solutions: " +
	"1) Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the loopback interface " +
	"by connecting to Redis from the same host the server is running, however MAKE SURE Redis is not " +
	"publicly accessible from internet if you do so. Use CONFIG REWRITE to make this change permanent. " +
	"2) Alternatively you can just disable the protected mode by editing the Redis configuration file, " +
	"and setting the protected mode option to 'no', and then restarting the server. " +
	"3) If you started the server manually just for testing, restart it with the '--protected-mode no' option. " +
	"4) Setup a an authentication password for the default user. NOTE: You only need to do one of " +
	"the above things in order for the server to start accepting connections from the outside."

// errAddressFull refuses a connection from an address that has too many already.
const errAddressFull resp.Error = "ERR max number of clients of this address reached (maxclients-per-address)"

// mayConnect returns the error for a connection that is refused before anything is read from it, ""
// if it may connect. The caller holds the lock.
func (ln *Listener) mayConnect(c *conn, loopback bool) resp.Error {
	n := c.l.node
	st, count := n.Settings, n.Clients.Count()+int(n.Relayed.Load())
	from := session.Source(c.remote)
	limit := st.MaxClientsPerAddress()
	switch {
	case c.sentinel && !loopback && st.ProtectedMode() && st.SentinelPassword() == "":
		ln.tell(&ln.toldDenied, "protected mode: sentinel-port refuses other hosts until sentinel-requirepass is set", c.remote)
		return errSentinelProtected
	case !c.sentinel && n.Protected() && !loopback:
		ln.tell(&ln.toldDenied, "protected mode: connections from other hosts are refused until a password is set", c.remote)
		return errProtected
	case count >= st.MaxClients():
		ln.tell(&ln.toldFull, "maxclients is reached: connections are refused", c.remote)
		return resp.ErrMaxClients
	case ln.standalone.lacksDescriptors():
		ln.tell(&ln.toldFull, "the open file limit is reached: connections are refused; raise it with ulimit -n", c.remote)
		return resp.ErrMaxClients
	case loopback || ln.hasPriority(c):
		return ""
	case count >= st.MaxClients()-st.ReservedClients():
		if ln.postpones(c, resp.ErrMaxClients) {
			return ""
		}
		ln.tell(&ln.toldFull, "only the connections of maxclients-reserved are left: other connections are refused",
			c.remote)
		return resp.ErrMaxClients
	case limit > 0 && n.Clients.CountFrom(from) >= limit:
		if ln.postpones(c, errAddressFull) {
			return ""
		}
		n.Stats.AddressRejected++
		ln.tell(&ln.toldCrowd, "maxclients-per-address is reached: connections are refused", c.remote)
		return errAddressFull
	}
	return ""
}

// hasPriority reports whether a connection comes from priority-subnets.
func (ln *Listener) hasPriority(c *conn) bool {
	at, err := netip.ParseAddrPort(c.remote)
	return err == nil && c.l.settings.HasPriority(at.Addr().Unmap())
}

// tell logs why connections are refused, with the address of one refused client. It logs at most
// one line a minute; told is the time of the last line.
func (ln *Listener) tell(told *time.Time, why, remote string) {
	if time.Since(*told) > time.Minute {
		*told = time.Now()
		ln.logger.Warn(why, "addr", remote)
	}
}
