package importer

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/admin"
)

// user is a line of ACL LIST.
type user struct {
	name  string
	rules *acl.User // nil if streamd refuses them
	wrong string    // why streamd refuses them
}

// listUsers returns the users of n, whose INFO has the given fields. A server without ACL has at
// most the default user, with the password of requirepass.
func listUsers(n *connect.Conn, table acl.Vocabulary, info map[string]string) ([]user, error) {
	if !hasUsers(info) {
		password, err := askSetting(n, "requirepass")
		if password == "" {
			return nil, err
		}
		rules, err := acl.Unlimited(table).With(true, ">"+password)
		return []user{{name: acl.DefaultUser, rules: rules}}, err
	}
	v, err := n.Ask("ACL", "LIST")
	if err != nil {
		return nil, err
	}
	var all []user
	for _, line := range v.Elems {
		// Redis 6.0 has no rules for channels, and allows all.
		if u := parseUser(table, string(line.Text), olderThan(info, 6, 2)); u.name != fenceRecord {
			all = append(all, u)
		}
	}
	return all, nil
}

func parseUser(table acl.Vocabulary, line string, allChannels bool) user {
	line = strings.TrimPrefix(line, "user ")
	name, _, _ := strings.Cut(line, " ")
	rules, err := acl.Parse(table, line, allChannels)
	if err == nil {
		return user{name: name, rules: rules}
	}
	var rule *acl.RuleError
	if errors.As(err, &rule) && !rule.Unknown() { // the rule may contain a password
		return user{name: name, wrong: rule.Reason}
	}
	return user{name: name, wrong: err.Error()}
}

// userCopy gives the new server those users of the old server that it lacks. It never changes a
// user that the new server has.
type userCopy struct {
	old, next *Place
	table     acl.Vocabulary
	missing   []user
	save      []string // the command that makes the new server store its users; nil in a cluster
	gaps      []string // users whose clients the new server would turn away, with what to do
	notes     []string
}

// CopyUsers gives next the users of old that it lacks, and makes it store them. It returns lines
// for the operator. login is the name under which the connections of old are logged in.
func CopyUsers(old, next *Place, login string, tolerance Tolerance) (notes []string, err error) {
	c, err := planUsers(old, next, login)
	if err == nil {
		err = judgeGaps(c.gaps, tolerance)
	}
	if err == nil {
		err = c.run(tolerance)
	}
	if err != nil {
		return nil, err
	}
	return append(c.notes, c.gaps...), nil
}

// judgeGaps returns an error that lists the gaps, unless the operator has accepted them.
func judgeGaps(gaps []string, tolerance Tolerance) error {
	if len(gaps) == 0 || tolerance.Accept {
		return nil
	}
	return fmt.Errorf("the move would not be complete:\n  %s\nremove the cause, or go on with --accept-skipped", strings.Join(gaps, "\n  "))
}

// planUsers compares the users of two servers, and changes nothing.
func planUsers(old, next *Place, login string) (*userCopy, error) {
	c := &userCopy{old: old, next: next, table: admin.NewTable()}
	err := c.plan(login)
	if refused(err) {
		c.gaps = append(c.gaps,
			fmt.Sprintf("the users cannot be compared (%v): log in as a user who may run ACL LIST and CONFIG GET", err))
		err = nil
	}
	return c, err
}

func (c *userCopy) plan(login string) error {
	own, err := listUsers(c.next.Nodes[0], c.table, nil)
	if err != nil {
		return err
	}
	has := map[string]*acl.User{}
	for _, u := range own {
		has[u.name] = u.rules
	}
	for _, n := range c.old.Nodes { // each primary of a Redis Cluster has its own users
		info, err := askInfo(n, "server")
		if err != nil {
			return err
		}
		users, err := listUsers(n, c.table, info)
		if err != nil {
			return err
		}
		for _, u := range users {
			if u.name != login || !c.isReadOnly(u) {
				c.planUser(u, has)
			}
		}
	}
	if len(c.missing) == 0 || c.next.Shards > 0 {
		return nil
	}
	return c.planSave()
}

// isReadOnly reports whether a user cannot write, like one that was created for the migration.
func (c *userCopy) isReadOnly(u user) bool {
	writes, _ := c.table.CommandIDs("write")
	return u.name != acl.DefaultUser && u.rules != nil && !slices.ContainsFunc(writes, u.rules.MayRun)
}

// planUser decides whether a user of the old server is copied. `has` contains the users of the new
// server, and those that it is going to get.
func (c *userCopy) planUser(u user, has map[string]*acl.User) {
	to := c.next.Nodes[0].Addr
	say := func(list *[]string, format string, args ...any) {
		if line := "user " + u.name + ": " + fmt.Sprintf(format, args...); !slices.Contains(*list, line) {
			*list = append(*list, line)
		}
	}
	own, exists := has[u.name]
	switch {
	case exists && (u.rules == nil || own == nil):
		say(&c.notes, "%s keeps its own rules, which were not compared", to)
	case u.rules == nil:
		say(&c.gaps, "%s. Create the user on %s with other rules", u.wrong, to)
	case !exists && isOpen(u.rules) && !isOpen(has[acl.DefaultUser]):
		say(&c.gaps, "it needs no password, and would open %s to everybody. Create the user there yourself", to)
	case !exists:
		c.missing, has[u.name] = append(c.missing, u), u.rules
	case u.name == acl.DefaultUser && isOpen(own) && u.rules.CanLogIn() && !u.rules.NoPass():
		say(&c.gaps, "%s has no password, so clients that send one get an error. Set requirepass there, "+
			"and give --to-password", to)
	case u.name == acl.DefaultUser && isOpen(own) && !u.rules.CanLogIn():
		say(&c.notes, "%s serves clients without a login, unlike the old server", to)
	case u.name == acl.DefaultUser && !own.AdmitsAllOf(u.rules):
		say(&c.notes, "%s keeps its own password, which clients need from now on", to)
	case !own.AdmitsAllOf(u.rules):
		say(&c.gaps, "on %s it is off or has another password, and is never replaced. Change or delete it there", to)
	case u.rules.CanLogIn():
		if denied := c.denied(u.rules, own); len(denied) > 0 && u.name == acl.DefaultUser {
			say(&c.notes, "%s keeps its own rules, which are stricter about %s", to, some(denied))
		} else if len(denied) > 0 {
			say(&c.gaps, "on %s it has fewer commands, keys or channels (%s), and is never replaced. "+
				"Change or delete it there", to, some(denied))
		}
	}
}

// isOpen reports whether everybody can log in as u.
func isOpen(u *acl.User) bool { return u != nil && u.Enabled() && u.NoPass() }

// denied returns the data commands that a user may run on the old server, and not in the same way
// on the new one. Equal rules may differ in their text, and in commands that only streamd has.
func (c *userCopy) denied(old, next *acl.User) (names []string) {
	for _, category := range []string{"write", "read", "pubsub", "scripting"} {
		ids, _ := c.table.CommandIDs(category)
		for _, id := range ids {
			if name := c.table.CommandName(id); !next.MayRunLike(old, id) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	v, err := c.old.ask(append([]string{"COMMAND", "INFO"}, names...)...)
	if err != nil || len(v.Elems) != len(names) {
		return names
	}
	var known []string
	for i, row := range v.Elems {
		if len(row.Elems) > 0 {
			known = append(known, names[i])
		}
	}
	return known
}

// planSave finds out how a single server stores its users.
func (c *userCopy) planSave() error {
	to := c.next.Nodes[0]
	file, err := askSetting(to, "aclfile")
	if err != nil {
		return err
	}
	switch {
	case file != "":
		c.save = []string{"ACL", "SAVE"}
	case configFile(to) != "" && !sharesConfig(c.old.Nodes[0], to):
		c.save = []string{"CONFIG", "REWRITE"}
	default:
		c.gaps = append(c.gaps, c.forgets("it has no file to save them in"))
	}
	return nil
}

func (c *userCopy) forgets(cause string) string {
	return fmt.Sprintf("users %s: %s forgets them at a restart (%s). "+
		"Start it with an aclfile, or a configuration file of its own, that it can write",
		c.names(), c.next.Nodes[0].Addr, cause)
}

func (c *userCopy) names() string {
	var names []string
	for _, u := range c.missing {
		names = append(names, u.name)
	}
	return strings.Join(names, ", ")
}

// run makes the missing users. After an error it deletes them again, because the next attempt
// would take them for stored.
func (c *userCopy) run(tolerance Tolerance) (err error) {
	if len(c.missing) == 0 {
		return nil
	}
	undo := []string{"ACL", "DELUSER"}
	defer func() {
		if err != nil {
			_, _ = c.next.ask(undo...) // err has the cause
		}
	}()
	for _, u := range c.missing {
		undo = append(undo, u.name)
		if _, err := c.next.ask(append([]string{"ACL", "SETUSER"}, strings.Split(u.rules.String(), " ")...)...); err != nil {
			return fmt.Errorf("copy user %s: %w", u.name, err)
		}
	}
	c.notes = append(c.notes, "copied the users "+c.names())
	if c.save == nil {
		return nil
	}
	if _, err := c.next.ask(c.save...); err != nil {
		c.gaps = append(c.gaps, c.forgets(err.Error()))
	}
	return judgeGaps(c.gaps, tolerance)
}
