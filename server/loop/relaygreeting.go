package loop

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
)

// A relayed connection reaches the leader's client port, and begins with a greeting that describes
// the real client (docs/internals/format/peers.md).
const (
	greetingName   = "streamd relay"
	greetingPrefix = "*7\r\n$13\r\n" + greetingName + "\r\n"
	// relayServerName is the server name of a relay's TLS handshake. It keeps the certificate of the
	// relaying node from being tried as a login.
	relayServerName = "relay.streamd.invalid"
)

const (
	errNotMaster   resp.Error = "TRYAGAIN this node does not serve the clients of that node's standalone-port now"
	errBadGreeting resp.Error = "ERR only a node of this cluster may relay a client"
)

// origin describes how a client has reached the first node.
type origin struct {
	relay         string // ClusterNode.ID of that node; "": it is this one
	remote, local string
	loopback      bool
	unix          bool
	secure        bool
	commonName    string // of the client's certificate
}

func (o *origin) words() []string {
	return []string{greetingName, o.relay, o.remote, o.local, strconv.FormatBool(o.secure), o.commonName}
}

// signature proves to one leader that a node of its cluster has described this client.
func (o *origin) signature(t *session.Topology, leader int) []byte {
	mac := hmac.New(sha256.New, t.Secret)
	mac.Write(resp.AppendRequest(nil, append(o.words(), t.Nodes[leader].ID)...))
	return mac.Sum(nil)
}

func (o *origin) greeting(t *session.Topology, leader int) []byte {
	return resp.AppendRequest(nil, append(o.words(), string(o.signature(t, leader)))...)
}

// readGreeting returns the client that a greeting describes. link is the session on which it came.
func readGreeting(t *session.Topology, link *session.Session, args [][]byte) (origin, resp.Error) {
	o := origin{
		relay:      string(args[1]),
		remote:     string(args[2]),
		local:      string(args[3]),
		secure:     string(args[4]) == "true",
		commonName: string(args[5]),
	}
	from, err := netip.ParseAddrPort(o.remote)
	o.loopback = link.Local && from.Addr().IsLoopback() // the loopback of another machine is not ours
	switch {
	case t.StandaloneMaster() != t.Self:
		return o, errNotMaster
	case err != nil, !hmac.Equal(args[6], o.signature(t, t.Self)), o.secure && !link.TLS:
		return o, errBadGreeting
	case !t.InContact(o.relay):
		return o, errNotMaster
	}
	return o, ""
}

// newcomer is the state of a connection to a node before its first request.
type newcomer struct {
	listener *Listener
	refusal  resp.Error // applies unless the connection turns out to be relayed
}

// postpones reports whether a refusal has to wait for the first request of c. The limits for an
// address must not apply to a node that relays the clients of other addresses.
func (ln *Listener) postpones(c *conn, refusal resp.Error) bool {
	from, err := netip.ParseAddrPort(c.remote)
	if err != nil || c.newcomer == nil || ln.standalone == nil {
		return false
	}
	ip := from.Addr().String()
	if !slices.ContainsFunc(c.l.node.Topology.Load().Nodes, func(n session.ClusterNode) bool { return n.IP == ip }) {
		return false
	}
	c.newcomer.refusal = refusal
	return true
}

// limitPostponement applies a postponed refusal if no greeting comes in time.
func (c *conn) limitPostponement() {
	if c.newcomer == nil || c.newcomer.refusal == "" {
		return
	}
	time.AfterFunc(dialTimeout, func() {
		c.l.executor.Lock()
		defer c.l.executor.Unlock()
		if c.newcomer != nil && !c.closed {
			c.notRelayed()
		}
	})
}

// notRelayed ends the wait for a greeting. The caller holds the lock.
func (c *conn) notRelayed() {
	refusal := c.newcomer.refusal
	c.newcomer = nil
	if refusal == errAddressFull {
		c.l.node.Stats.AddressRejected++
	}
	if refusal != "" {
		c.turnAway(refusal)
	}
}

// turnAway refuses a connection that has a session already.
func (c *conn) turnAway(refusal resp.Error) {
	if refusal != errNotMaster {
		c.l.node.Stats.ConnectionsRejected++
	}
	c.s.W.Error(refusal)
	c.s.Answers++
	c.Flush()
	c.Close("", false)
}

// takeGreeting looks at the first request. After a greeting, the real client gets a new session, so
// that it inherits nothing from the relaying node. The caller holds the lock.
func (c *conn) takeGreeting() {
	in := c.in[c.start:]
	if !bytes.HasPrefix([]byte(greetingPrefix), in[:min(len(in), len(greetingPrefix))]) {
		c.notRelayed()
		return
	}
	args, n, err := c.parser.ParseIn(&c.l.argBuffer, in, c.l.settings.Limits(false))
	if err != nil {
		c.protocolError(err)
	}
	if err != nil || n == 0 {
		return
	}
	ln := c.newcomer.listener
	c.newcomer = nil
	c.start += n
	o, refusal := readGreeting(c.l.node.Topology.Load(), c.s, args)
	if refusal == "" {
		c.l.executor.Drop(c.s)
		c.remote, c.local = o.remote, o.local
		c.standalone = true
		refusal = ln.mayConnect(c, o.loopback)
		c.openSession(&o)
	}
	if refusal != "" {
		c.turnAway(refusal)
		return
	}
	c.s.W.OK()
	c.s.Answers++
	c.Flush()
}
