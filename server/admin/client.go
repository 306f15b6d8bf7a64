package admin

import (
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// Errors of CLIENT.
const (
	errNoSuchClient  resp.Error = "ERR No such client"
	errClientID      resp.Error = "ERR Invalid client ID"
	errClientIDRange resp.Error = "ERR client-id should be greater than 0"
	errMaxAgeInteger resp.Error = "ERR maxage is not an integer or out of range"
	errMaxAgeRange   resp.Error = "ERR maxage should be greater than 0"
	errUnblockReason resp.Error = "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"
	errPauseMode     resp.Error = "ERR CLIENT PAUSE mode must be WRITE or ALL"
)

func clientRows() []command.Spec {
	open := command.NoScript | command.Loading | command.Stale
	admin := command.Admin | open
	settled := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	fleeting := []string{"nondeterministic_output"}
	types := "<NORMAL | MASTER | REPLICA | PUBSUB>"
	rows := []command.Spec{
		{Name: "client", Arity: -2, Since: "2.4.0", Container: true, Summary: "Manages connections.", Complexity: "See its subcommands"},
		{Name: "client|caching", Arity: 3, Flags: open, Since: "6.0.0", Args: "<YES | NO>",
			Summary: "Tracks the keys of the next command (OPTIN), or does not (OPTOUT).", Local: clientCaching},
		{Name: "client|getname", Arity: 2, Flags: open, Since: "2.6.9", Summary: "Tells what CLIENT SETNAME has set.", Local: clientGetName},
		{Name: "client|getredir", Arity: 2, Flags: open, Since: "6.0.0",
			Summary: "Tells who gets this connection's invalidations: -1 nobody, 0 itself.",
			Local:   func(c *command.Ctx) { c.W.Int(c.S.Track.Redirect()) }},
		command.HelpRow("client", "connection", "5.0.0", command.CatConnection),
		{Name: "client|id", Arity: 2, Flags: open, Since: "5.0.0", Summary: "Tells the number of this connection, by which others name it.",
			Local: func(c *command.Ctx) { c.W.Int(c.S.ID) }},
		{Name: "client|info", Arity: 2, Flags: open, Since: "6.2.0", Tips: fleeting, Summary: "Shows this connection as CLIENT LIST does.", Local: clientInfo},
		{Name: "client|kill", Arity: -3, Flags: admin, Since: "2.4.0",
			Args:    "<ip:port | [ID client-id] [TYPE " + types + "] [USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE maxage]>",
			Summary: "Closes connections by address, number, user, type or age.", Complexity: "O(N) for N connections", Local: notForSentinels(clientKill)},
		{Name: "client|list", Arity: -2, Flags: admin, Since: "2.4.0", Tips: fleeting, Args: "[TYPE " + types + "] [ID client-id [client-id ...]]",
			Summary: "Shows all connections, one a line.", Complexity: "O(N) for N connections", Local: clientList},
		{Name: "client|no-evict", Arity: 3, Flags: admin, Since: "7.0.0", Args: "<ON | OFF>", Summary: "Only sets a flag in CLIENT LIST; the connection can still be closed to save memory.",
			Local: func(c *command.Ctx) { onOff(c, &c.S.NoEvict) }},
		{Name: "client|no-touch", Arity: 3, Flags: open, Since: "7.2.0", Args: "<ON | OFF>",
			Summary: "Leaves the idle times of keys as they are when this client reads them.",
			Local:   func(c *command.Ctx) { onOff(c, &c.S.NoTouch) }},
		{Name: "client|pause", Arity: -3, Flags: admin, Since: "3.0.0", Args: "timeout [WRITE | ALL]", Summary: "Holds up commands, or only those that write, for some milliseconds.", Local: clientPause},
		{Name: "client|reply", Arity: 3, Flags: open, Since: "3.2.0", Args: "<ON | OFF | SKIP>", Summary: "Turns replies off or on, or leaves out the next.", Traits: command.Pushes, Local: clientReply},
		{Name: "client|setinfo", Arity: 4, Flags: open, Since: "7.2.0", Tips: settled, Args: "<LIB-NAME libname | LIB-VER libver>",
			Summary: "Notes the name or version of the client's library.", Local: clientSetInfo},
		{Name: "client|setname", Arity: 3, Flags: open, Since: "2.6.9", Tips: settled, Args: "connection-name", Summary: "Names this connection, for CLIENT LIST.", Local: clientSetName},
		{Name: "client|tracking", Arity: -3, Flags: open, Since: "6.0.0",
			Args:    "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
			Summary: "Sends this client invalidations for the keys that it has read.", Complexity: "O(1); O(N) for N prefixes", Traits: command.Pushes, Local: clientTracking},
		{Name: "client|trackinginfo", Arity: 2, Flags: open, Since: "6.2.0",
			Summary: "Shows how CLIENT TRACKING is set.", Local: clientTrackingInfo},
		{Name: "client|unblock", Arity: -3, Flags: admin, Since: "5.0.0", Args: "client-id [TIMEOUT | ERROR]",
			Summary: "Wakes a blocked client, as after its timeout or with an error.", Complexity: "O(1)", Traits: command.NamesClient, Local: clientUnblock},
		{Name: "client|unpause", Arity: 2, Flags: admin, Since: "6.2.0", Summary: "Ends what CLIENT PAUSE began.",
			Complexity: "O(N) for N clients held up", Local: clientUnpause},
	}
	for i := range rows {
		rows[i].Group = "connection"
		if !rows[i].Container {
			rows[i].Cats = command.CatConnection
			rows[i].Traits |= command.OwnConnection | command.KeepsCaching
		}
		if rows[i].Complexity == "" {
			rows[i].Complexity = "O(1)"
		}
	}
	return rows
}

func clientGetName(c *command.Ctx) {
	if c.S.Name == "" {
		c.W.Null()
		return
	}
	c.W.BulkString(c.S.Name)
}

func clientSetName(c *command.Ctx) {
	if !plainText(c.Args[2]) {
		c.W.Error(errClientName)
		return
	}
	c.S.Name = string(c.Args[2])
	c.W.OK()
}

func clientSetInfo(c *command.Ctx) {
	attribute, value := c.Args[2], c.Args[3]
	var field *string
	switch {
	case resp.Is(attribute, "LIB-NAME"):
		field = &c.S.LibName
	case resp.Is(attribute, "LIB-VER"):
		field = &c.S.LibVer
	default:
		c.W.Error(resp.Error("ERR Unrecognized option '" + string(attribute) + "'"))
		return
	}
	if !plainText(value) {
		c.W.Error(resp.Error("ERR " + string(attribute) + " cannot contain spaces, newlines or special characters."))
		return
	}
	*field = string(value)
	c.W.OK()
}

func clientInfo(c *command.Ctx) {
	line := c.S.AppendLine(nil, c.Node.Host.NowMS())
	c.W.Verbatim(string(append(line, '\n')))
}

// visible reports whether s exists for the caller. The Sentinel port sees only its own connections.
func visible(c *command.Ctx, s *session.Session) bool {
	return s != nil && (s.Sentinel || !c.S.Sentinel)
}

func clientList(c *command.Ctx) {
	var filter session.Filter
	nowMS := c.Node.Host.NowMS()
	var text []byte
	switch {
	case len(c.Args) == 2:
	case len(c.Args) == 4 && resp.Is(c.Args[2], "TYPE"):
		var ok bool
		if filter.Type, ok = clientType(c.Args[3]); !ok {
			c.W.Error(unknownClientType(c.Args[3]))
			return
		}
	case len(c.Args) > 3 && resp.Is(c.Args[2], "ID"):
		for _, arg := range c.Args[3:] {
			id, ok := resp.ParseInt(arg)
			if !ok {
				c.W.Error(errClientID)
				return
			}
			if s := c.Node.Clients.Get(id); visible(c, s) {
				text = append(s.AppendLine(text, nowMS), '\n')
			}
		}
		c.W.Verbatim(string(text))
		return
	default:
		c.W.Error(resp.ErrSyntax)
		return
	}
	for _, s := range c.Node.Clients.All() {
		if visible(c, s) && filter.Match(s, nowMS) {
			text = append(s.AppendLine(text, nowMS), '\n')
		}
	}
	c.W.Verbatim(string(text))
}

// clientType reads a type of clients.
func clientType(word []byte) (string, bool) {
	switch {
	case resp.Is(word, "NORMAL"):
		return session.TypeNormal, true
	case resp.Is(word, "PUBSUB"):
		return session.TypePubSub, true
	case resp.Is(word, "MASTER"):
		return session.TypeMaster, true
	case resp.Is(word, "REPLICA"), resp.Is(word, "SLAVE"):
		return session.TypeReplica, true
	}
	return "", false
}

func unknownClientType(word []byte) resp.Error {
	return resp.Error("ERR Unknown client type '" + string(word) + "'")
}

// clientKill closes the connections that match. The caller's own is closed only after the reply.
func clientKill(c *command.Ctx) {
	var filter session.Filter
	old := len(c.Args) == 3
	if old {
		filter.Addr = string(c.Args[2])
	} else if err := parseKillFilter(c, &filter); err != nil {
		c.W.Error(err)
		return
	}
	nowMS := c.Node.Host.NowMS()
	killed := 0
	for _, s := range c.Node.Clients.All() {
		if !visible(c, s) || !filter.Match(s, nowMS) {
			continue
		}
		killed++
		if s == c.S {
			s.CloseAfter = true
		} else {
			c.Node.Kill(s, "closed by CLIENT KILL")
		}
	}
	switch {
	case !old:
		c.W.Int(int64(killed))
	case killed == 0:
		c.W.Error(errNoSuchClient)
	default:
		c.W.OK()
	}
}

// parseKillFilter reads the filters of the new form of CLIENT KILL, which come in pairs; the last of a kind counts.
func parseKillFilter(c *command.Ctx, f *session.Filter) error {
	f.Except = c.S
	for o := command.ReadArgs(c.Args, 2); o.More(); {
		switch {
		case o.Keyword("ID", 1):
			id, ok := resp.ParseInt(o.Next())
			if !ok || id < 1 {
				return errClientIDRange
			}
			f.ID = id
		case o.Keyword("TYPE", 1):
			word := o.Next()
			kind, ok := clientType(word)
			if !ok {
				return unknownClientType(word)
			}
			f.Type = kind
		case o.Keyword("USER", 1):
			if f.User = string(o.Next()); c.Node.User(f.User) == nil || c.S.Sentinel && f.User != session.DefaultUser {
				return resp.Error("ERR No such user '" + f.User + "'")
			}
		case o.Keyword("ADDR", 1):
			f.Addr = string(o.Next())
		case o.Keyword("LADDR", 1):
			f.LAddr = string(o.Next())
		case o.Keyword("SKIPME", 1):
			switch word := o.Next(); {
			case resp.Is(word, "YES"):
				f.Except = c.S
			case resp.Is(word, "NO"):
				f.Except = nil
			default:
				return resp.ErrSyntax
			}
		case o.Keyword("MAXAGE", 1):
			age, ok := resp.ParseInt(o.Next())
			if !ok {
				return errMaxAgeInteger
			}
			if age <= 0 {
				return errMaxAgeRange
			}
			f.MinAgeSecs = age
		default:
			return resp.ErrSyntax
		}
	}
	return nil
}

func clientUnblock(c *command.Ctx) {
	var reason error
	switch {
	case len(c.Args) > 4:
		c.W.Error(command.BadSubcommand(c.Args))
		return
	case len(c.Args) < 4 || resp.Is(c.Args[3], "TIMEOUT"):
	case resp.Is(c.Args[3], "ERROR"):
		reason = resp.ErrUnblocked
	default:
		c.W.Error(errUnblockReason)
		return
	}
	id, ok := resp.ParseInt(c.Args[2])
	if !ok {
		c.W.Error(resp.ErrNotInteger)
		return
	}
	s := c.Node.Clients.Get(id)
	c.W.Bool(s != nil && !c.S.Sentinel && c.Node.Host.Unblock(s, reason))
}

// clientPause begins a pause or extends the one under way, which it never makes shorter or milder.
func clientPause(c *command.Ctx) {
	all := true
	switch {
	case len(c.Args) > 4:
		c.W.Error(command.BadSubcommand(c.Args))
		return
	case len(c.Args) < 4 || resp.Is(c.Args[3], "ALL"):
	case resp.Is(c.Args[3], "WRITE"):
		all = false
	default:
		c.W.Error(errPauseMode)
		return
	}
	nowMS := c.Node.Host.NowMS()
	ms, ok := resp.ParseInt(c.Args[2])
	switch {
	case !ok:
		c.W.Error(resp.ErrTimeoutInteger)
		return
	case ms < 0:
		c.W.Error(resp.ErrTimeoutNegative)
		return
	case ms > math.MaxInt64-nowMS:
		c.W.Error(resp.ErrTimeoutRange)
		return
	}
	p := &c.Node.Pause
	if p.UntilMS <= nowMS {
		*p = session.Pause{}
	}
	if ms > 0 {
		p.UntilMS = max(p.UntilMS, nowMS+ms)
		p.All = p.All || all
	}
	c.W.OK()
}

func clientUnpause(c *command.Ctx) {
	c.Node.Pause = session.Pause{}
	c.Node.Host.Resume()
	c.W.OK()
}

// clientReply sets what becomes of replies; the shard drops them. SKIP means nothing while replies are off.
func clientReply(c *command.Ctx) {
	switch word := c.Args[2]; {
	case resp.Is(word, "ON"):
		c.S.ReplyOff, c.S.SkipNext, c.S.Skipping = false, false, false
		c.W.OK()
	case resp.Is(word, "OFF"):
		c.S.ReplyOff = true
	case resp.Is(word, "SKIP"):
		c.S.SkipNext = !c.S.ReplyOff
	default:
		c.W.Error(resp.ErrSyntax)
	}
}

// onOff sets flag from the word ON or OFF.
func onOff(c *command.Ctx, flag *bool) {
	switch word := c.Args[2]; {
	case resp.Is(word, "ON"):
		*flag = true
	case resp.Is(word, "OFF"):
		*flag = false
	default:
		c.W.Error(resp.ErrSyntax)
		return
	}
	c.W.OK()
}
