package importer

import (
	"slices"

	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/admin"
)

// neighbours names the replicas and Sentinels of a single server.
func (c *checker) neighbours() error {
	if len(c.place.Nodes) > 1 {
		c.add("cluster", some(c.place.Addrs()),
			"--switch takes a single server: copy with --scan, and stop the writers for its last run", false)
		return nil
	}
	if c.info["role"] == "slave" {
		c.add("replicas", "this server follows "+c.info["master_host"]+":"+c.info["master_port"],
			"check and switch its master instead, because clients write there", false)
	}
	if addrs := replicasIn(c.info); len(addrs) > 0 {
		c.add("replicas", some(addrs), "--switch makes them refuse writes too: they must accept the same login", false)
	}
	found, err := c.place.findSentinels(c.server)
	if refused(err) {
		c.add("Sentinels", err.Error(), "not checked: log in as a user who may use PUBSUB", false)
		return nil
	}
	if found.count > 0 {
		c.add("Sentinels", found.String(), "they never name streamd as master: at the switch, "+
			"point their clients to streamd's sentinel-port", false)
	}
	return err
}

// switching says how --switch differs for an old version of Redis.
func (c *checker) switching() error {
	if len(c.place.Nodes) > 1 {
		return nil
	}
	if !pausesWrites(c.info) {
		c.add("switch", "Redis before 6.2 cannot pause writes",
			"nothing: --switch makes it refuse them a moment earlier", false)
	}
	switch {
	case !hasUsers(c.info) && runsScripts(c.server):
		c.add("switch", "clients run scripts", scriptsWrite, false)
	case hasUsers(c.info) && scriptsPassFence(c.info):
		c.add("switch", "scripts ignore "+fenceSetting+" in this version",
			"--switch revokes EVAL from the server's users, so log in as a user who may run ACL SETUSER", false)
	}
	return nil
}

// users names the users, and finds those whose rules streamd refuses.
func (c *checker) users() error {
	v, ok, err := c.ask("users", "ACL", "LIST")
	if !ok {
		return err
	}
	table, names := admin.NewTable(), []string{}
	for _, line := range v.Elems {
		switch u := parseUser(table, string(line.Text), false); {
		case u.rules == nil:
			c.add("users", u.name+": "+u.wrong, "take the rule out of the user's line", true)
		case u.name != acl.DefaultUser:
			names = append(names, u.name)
		case u.rules.CanLogIn() && !u.rules.NoPass():
			c.add("users", "default has a password", "set requirepass for streamd too", false)
		}
	}
	slices.Sort(names)
	if len(names) > 0 {
		c.add("users", some(names), "--switch and --users copy them: a single streamd needs a configuration file or an aclfile", false)
	}
	return nil
}
