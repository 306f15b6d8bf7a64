package admin

import (
	"bytes"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// Errors of HELLO, AUTH and names.
const (
	errProtover     resp.Error = "ERR Protocol version is not an integer or out of range"
	errHelloAuth    resp.Error = "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time"
	errNoPassword   resp.Error = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"
	errManyFailures resp.Error = "ERR many logins from this address have failed: log in outside of a transaction"
	errClientName   resp.Error = "ERR Client names cannot contain spaces, newlines or special characters."
)

// greeting holds the arguments of HELLO.
type greeting struct {
	protocol         int64 // version of RESP; 0: keep the present one
	user, pass, name []byte
	hasAuth, hasName bool
}

// hello carries out HELLO. It checks all arguments before it changes anything, so an error leaves
// protocol and name unchanged.
func hello(c *command.Ctx) {
	g, err := readGreeting(c.Args)
	switch {
	case err != nil:
		c.W.Error(err)
	case g.hasAuth:
		login(c, g.user, g.pass, func(c *command.Ctx) { g.answer(c) })
	default:
		g.answer(c)
	}
}

func readGreeting(args [][]byte) (g greeting, err error) {
	if len(args) > 1 {
		n, ok := resp.ParseInt(args[1])
		if !ok {
			return g, errProtover
		}
		if n != 2 && n != 3 {
			return g, resp.ErrNoProto
		}
		g.protocol = n
	}
	for o := command.ReadArgs(args, min(2, len(args))); o.More(); {
		switch {
		case o.Keyword("AUTH", 2):
			g.hasAuth, g.user, g.pass = true, o.Next(), o.Next()
		case o.Keyword("SETNAME", 1):
			if g.hasName, g.name = true, bytes.Clone(o.Next()); !plainText(g.name) {
				return g, errClientName
			}
		default:
			return g, resp.Error("ERR Syntax error in HELLO option '" + string(o.Next()) + "'")
		}
	}
	return g, nil
}

// answer runs after the login, if any. It sets the client's name and protocol, and replies.
func (g *greeting) answer(c *command.Ctx) {
	if !c.S.Authenticated {
		c.W.Error(errHelloAuth)
		return
	}
	if g.hasName {
		c.S.Name = string(g.name)
	}
	if g.protocol != 0 {
		c.W.RESP3 = g.protocol == 3
	}
	writeHello(c)
}

func writeHello(c *command.Ctx) {
	protocol := int64(2)
	if c.W.RESP3 {
		protocol = 3
	}
	mode, role := "standalone", "master"
	if c.Node.ClusterMode() && !c.Node.HidesCluster(c.S) {
		mode = "cluster"
	}
	if t := c.Node.TopologyFor(c.S); t != nil {
		if _, replica := t.IsReplica(t.Self); replica {
			role = "replica"
		}
	}
	w, fields := c.W, 7
	if c.S.Sentinel {
		mode, fields = "sentinel", 6
	}
	w.Map(fields)
	w.BulkString("server")
	w.BulkString("redis")
	w.BulkString("version")
	w.BulkString(resp.RedisVersion)
	w.BulkString("proto")
	w.Int(protocol)
	w.BulkString("id")
	w.Int(c.S.ID)
	w.BulkString("mode")
	w.BulkString(mode)
	if !c.S.Sentinel {
		w.BulkString("role")
		w.BulkString(role)
	}
	w.BulkString("modules")
	w.Array(0)
}

// login logs the connection in as user and runs the callback then. If the password is wrong it
// answers WRONGPASS and changes nothing. Either outcome may be delayed (see
// session.Node.LoginDelay). After a delay, the callback gets a Ctx without arguments.
func login(c *command.Ctx, user, pass []byte, then func(c *command.Ctx)) {
	if c.Node.UsersUnread && !c.S.Sentinel {
		c.W.Error(resp.ErrLoading)
		return
	}
	if is, err := c.Node.LoginPeer(c.S, user, pass); is {
		if err != nil {
			c.W.Error(err)
			return
		}
		then(c)
		return
	}
	delayMS := c.Node.LoginDelay(c.S, user)
	if delayMS == 0 {
		loginNow(c, c.Args[0], user, pass, then)
		return
	}
	if c.S.Deny {
		c.W.Error(errManyFailures)
		return
	}
	later := &command.Ctx{Node: c.Node, S: c.S, W: c.W}
	typed, user, pass := bytes.Clone(c.Args[0]), bytes.Clone(user), bytes.Clone(pass)
	c.DelayMS, c.Delayed = delayMS, func(*resp.Writer) { loginNow(later, typed, user, pass, then) }
}

func loginNow(c *command.Ctx, typed, user, pass []byte, then func(c *command.Ctx)) {
	if !c.Node.Login(c.S, typed, user, pass) {
		c.W.Error(resp.ErrWrongPass)
		return
	}
	then(c)
}

func auth(c *command.Ctx) {
	user, pass := []byte(session.DefaultUser), c.Args[1]
	switch {
	case len(c.Args) > 3:
		c.W.Error(resp.ErrSyntax)
		return
	case len(c.Args) == 3:
		user, pass = c.Args[1], c.Args[2]
	case c.S.Sentinel && c.Node.Settings.SentinelPassword() == "", !c.S.Sentinel && c.Node.User(session.DefaultUser).NoPass():
		c.W.Error(errNoPassword)
		return
	}
	login(c, user, pass, func(c *command.Ctx) { c.W.OK() })
}
