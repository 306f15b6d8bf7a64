package admin

import (
	"crypto/rand"
	"encoding/hex"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/command"
)

// aclRows are the commands about users. Package acl decides what users may do.
func aclRows() []command.Spec {
	flags := command.NoScript | command.Loading | command.Stale
	all := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	return []command.Spec{
		command.ContainerRow("acl", "6.0.0", "Manages users and what they may do."),
		{Name: "acl|cat", Arity: -2, Flags: flags, Since: "6.0.0", Args: "[category]",
			Summary: "Shows which categories there are, or which commands one has.", Local: aclCat},
		{Name: "acl|deluser", Arity: -3, Flags: adminFlags, Since: "6.0.0", Tips: all, Args: "username [username ...]",
			Summary: "Removes users; their connections are closed.", Complexity: "O(N) for N connections", Secrets: command.SecretsFrom(2), Audit: changesUsers, Local: aclDelUser},
		{Name: "acl|dryrun", Arity: -4, Flags: adminFlags, Since: "7.0.0", Args: "username command [arg [arg ...]]",
			Summary: "Tells whether a user may send a command, which is not run.", Local: aclDryRun},
		{Name: "acl|genpass", Arity: -2, Flags: flags, Since: "6.0.0", Args: "[bits]",
			Summary: "Makes up a password of random hexadecimal digits.", Local: aclGenPass},
		{Name: "acl|getuser", Arity: 3, Flags: adminFlags, Since: "6.0.0", Args: "username", Summary: "Shows the permissions of a user, part by part.",
			Complexity: "O(N) for N rules", Secrets: command.SecretsFrom(2), Local: aclGetUser},
		{Name: "acl|list", Arity: 2, Flags: adminFlags, Since: "6.0.0", Summary: "Shows all users as lines of an ACL file.",
			Complexity: "O(N) for N users", Local: aclList},
		{Name: "acl|load", Arity: 2, Flags: adminFlags, Since: "6.0.0", Summary: "Reads the ACL file again; if a line is wrong, nothing changes.",
			Complexity: "O(N) for N users", Audit: changesUsers, Local: func(c *command.Ctx) { done(c, c.Node.ReloadUsers(c.S)) }},
		{Name: "acl|log", Arity: -2, Flags: adminFlags, Since: "6.0.0", Args: "[count | RESET]",
			Summary: "Shows refused commands and logins, the newest first.", Complexity: "O(N) for N entries",
			Audit: auditACLLog, Local: aclLog},
		{Name: "acl|save", Arity: 2, Flags: adminFlags, Since: "6.0.0", Tips: all, Summary: "Writes all users to the ACL file.",
			Complexity: "O(N) for N users", Audit: changesUsers, Local: func(c *command.Ctx) { done(c, c.Node.SaveUsers()) }},
		{Name: "acl|setuser", Arity: -3, Flags: adminFlags, Since: "6.0.0", Tips: all, Args: "username [rule [rule ...]]",
			Summary: "Adds a user or changes one, rule by rule.", Complexity: "O(N) for N rules", Secrets: command.SecretsFrom(2), Audit: changesUsers, Local: aclSetUser},
		{Name: "acl|users", Arity: 2, Flags: adminFlags, Since: "6.0.0", Summary: "Lists the names of the users.",
			Complexity: "O(N) for N users", Local: aclUsers},
		{Name: "acl|whoami", Arity: 2, Flags: flags, Since: "6.0.0", Summary: "Tells as which user this connection is logged in.",
			Local: func(c *command.Ctx) { c.W.BulkString(c.S.User) }},
		command.HelpRow("acl", "server", "6.0.0", 0),
	}
}

func aclCat(c *command.Ctx) {
	if len(c.Args) > 3 {
		c.W.Error(command.BadSubcommand(c.Args))
		return
	}
	if len(c.Args) == 2 {
		names := command.CategoryNames()
		c.W.Array(len(names))
		for _, name := range names {
			c.W.BulkString(name)
		}
		return
	}
	category, ok := command.Category(string(c.Args[2]))
	if !ok {
		c.W.Error(resp.Error("ERR Unknown category '" + string(command.Shown(c.Args[2])) + "'"))
		return
	}
	specs := c.Spec.Table.InCategory(category)
	c.W.Array(len(specs))
	for _, s := range specs {
		c.W.BulkString(s.Name)
	}
}

// aclDryRun answers a refusal as text and not as an error, because ACL DRYRUN itself has succeeded.
func aclDryRun(c *command.Ctx) {
	u := c.Node.User(string(c.Args[2]))
	if u == nil {
		c.W.Error(resp.Error("ERR User '" + string(command.Shown(c.Args[2])) + "' not found"))
		return
	}
	spec, err := c.Spec.Table.Find(c.Args[3:])
	switch {
	case spec == nil:
		c.W.Error(resp.Error("ERR Command '" + string(command.Shown(c.Args[3])) + "' not found"))
		return
	case err != nil:
		c.W.Error(err)
		return
	}
	d := spec.DeniedTo(u, c.Args[3:], new(acl.Need))
	if d == nil {
		c.W.OK()
		return
	}
	text := "User " + u.Name() + " has no permissions to "
	switch d.Reason {
	case acl.KeyAccess:
		text += "access the '" + d.Object + "' key"
	case acl.Channel:
		text += "access the '" + d.Object + "' channel"
	default:
		text += "run the '" + d.Object + "' command"
	}
	c.W.BulkString(text)
}

// aclGenPass writes ceil(bits/4) hexadecimal digits.
func aclGenPass(c *command.Ctx) {
	bits := int64(256)
	if len(c.Args) > 3 {
		c.W.Error(command.BadSubcommand(c.Args))
		return
	}
	if len(c.Args) == 3 {
		var ok bool
		if bits, ok = resp.ParseInt(c.Args[2]); !ok {
			c.W.Error(resp.ErrNotInteger)
			return
		}
		if bits < 1 || bits > 4096 {
			c.W.Error(resp.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096"))
			return
		}
	}
	random := make([]byte, 512)
	rand.Read(random) // never fails: crypto/rand ends the process instead
	c.W.BulkString(hex.EncodeToString(random)[:(bits+3)/4])
}

func done(c *command.Ctx, err error) {
	if err != nil {
		c.W.Error(err)
		return
	}
	c.W.OK()
}

func aclUsers(c *command.Ctx) {
	names := c.Node.Users().Names()
	c.W.Array(len(names))
	for _, name := range names {
		c.W.BulkString(name)
	}
}

func aclList(c *command.Ctx) {
	lines := c.Node.Users().Lines()
	c.W.Array(len(lines))
	for _, line := range lines {
		c.W.BulkString("user " + line)
	}
}

func aclGetUser(c *command.Ctx) {
	u := c.Node.User(string(c.Args[2]))
	if u == nil {
		c.W.Null()
		return
	}
	c.W.Map(6)
	flags := u.Flags()
	c.W.BulkString("flags")
	c.W.Set(len(flags))
	for _, flag := range flags {
		c.W.BulkString(flag)
	}
	passwords := u.Passwords()
	c.W.BulkString("passwords")
	c.W.Array(len(passwords))
	for _, hash := range passwords {
		c.W.BulkString(hash)
	}
	selectors := u.Selectors()
	writeSelector(c.W, &selectors[0])
	c.W.BulkString("selectors")
	c.W.Array(len(selectors) - 1)
	for i := range selectors[1:] {
		c.W.Map(3)
		writeSelector(c.W, &selectors[i+1])
	}
}

func writeSelector(w *resp.Writer, s *acl.Selector) {
	for _, pair := range [][2]string{{"commands", s.Commands}, {"keys", s.Keys}, {"channels", s.Channels}} {
		w.BulkString(pair[0])
		w.BulkString(pair[1])
	}
}
