package nextstart

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// The kinds of differences, by the way to settle them.
const (
	inFile = iota
	inFlags
	inACLFile
	inCluster
)

// texts give advice for both directions, because only the operator knows which side is right.
var texts = [...]facts.Finding{
	inFile: {
		Problem: "the server and its configuration file differ in ",
		Advice: "`CONFIG REWRITE` saves the server's state. To apply an edited file instead, " +
			"send SIGHUP (`systemctl reload streamd`), and restart if this line stays",
	},
	inFlags: {
		Problem: "the server and its flags or variables differ in ",
		Advice:  "change these for the next start, or undo the change with `CONFIG SET` or `ACL SETUSER`",
	},
	inACLFile: {
		Problem: "the server and its aclfile differ in ",
		Advice:  "`ACL SAVE` saves the server's users. To apply an edited file instead, send `ACL LOAD`",
	},
	inCluster: {
		Problem: "the cluster's saved users override the configuration, which differs in ",
		Advice: "`ACL SETUSER NAME reset RULES` applies the rules of a `user` line. " +
			"If the line is outdated, replace it with that of `ACL LIST`, or delete it if there is none",
	},
}

// difference has the names that differ.
type difference struct{ settings, users []string }

// compare returns the notices. Without a file to save them in, changes are meant to be temporary.
func (w *Watch) compare() (list []facts.Notice) {
	origin := w.next.Origin()
	for _, text := range origin.Ambiguous {
		list = append(list, facts.Notice{Problem: text, Advice: "write m for minutes, or 30d for a month"})
	}
	if w.next.File() == "" && w.aclFile == "" {
		return list
	}
	w.Lock.Lock()
	names := w.differingSettings()
	running := w.Node.Users()
	shared := w.Node.ClusterHasUsers()
	password := w.Node.Settings.RequirePass()
	w.Lock.Unlock()

	var found [len(texts)]difference
	for _, name := range names {
		kind := inFile
		if slices.Contains(origin.Pinned, name) {
			kind = inFlags
		}
		found[kind].settings = append(found[kind].settings, name)
	}
	for _, name := range w.differingUsers(running) {
		unlisted := w.users[name] == nil || w.isImplicit(w.users[name], w.next.RequirePass())
		if unlisted && (shared || w.isImplicit(running[name], password)) {
			continue // the cluster keeps this user, or only requirepass differs
		}
		kind := w.kindOfUser(name, shared)
		found[kind].users = append(found[kind].users, name)
	}
	for kind, d := range found {
		hasFile := w.next.File() != "" || len(d.users) > 0
		if hasFile && len(d.settings)+len(d.users) > 0 {
			list = append(list, d.notice(texts[kind]))
		}
	}
	return list
}

// differingSettings needs the lock. It leaves out the settings that `streamd import` manages.
func (w *Watch) differingSettings() (names []string) {
	for _, r := range w.next.Rows() {
		running, _ := w.Node.Settings.Get(r.Name)
		next, _ := w.next.Get(r.Name)
		imports := r.Name == "replicaof" || r.Name == "tls-replication" || strings.HasPrefix(r.Name, "import-")
		if running != next && !r.Accepted() && !imports && !w.lowersAgain(r.Name, running, next) {
			names = append(names, r.Name)
		}
	}
	return names
}

// lowersAgain reports whether the next start would lower a setting to the running value.
func (w *Watch) lowersAgain(name, running, next string) bool {
	limit, _ := strconv.Atoi(running)
	wanted, _ := strconv.Atoi(next)
	return wanted > limit && slices.Contains(w.Lowered, settings.Pair{Name: name, Value: running})
}

// isImplicit reports whether u is the default user that this requirepass alone defines.
func (w *Watch) isImplicit(u *acl.User, password string) bool {
	if u == nil || u.Name() != session.DefaultUser {
		return false
	}
	rule := ">" + password
	if password == "" {
		rule = "nopass"
	}
	implicit, err := acl.Unlimited(w.Commands).With(false, rule)
	return err == nil && implicit.String() == u.String()
}

func (w *Watch) kindOfUser(name string, shared bool) int {
	switch {
	case shared:
		return inCluster
	case w.next.ACLFile() != "" && w.next.ACLFile() == w.aclFile:
		return inACLFile
	case slices.Contains(w.next.Origin().PinnedUsers, name):
		return inFlags
	}
	return inFile
}

// maxNamesBytes bounds the names of users in a notice, which nodes send to each other.
const maxNamesBytes = 200

func (d difference) notice(text facts.Finding) facts.Notice {
	parts := d.settings
	if len(d.users) == 1 {
		parts = append(parts, "1 user")
	} else if len(d.users) > 1 {
		parts = append(parts, fmt.Sprint(len(d.users), " users"))
	}
	users := strings.Join(d.users, ", ")
	if len(users) > maxNamesBytes {
		users = users[:maxNamesBytes] + "..."
	}
	return facts.Notice{Problem: text.Problem + strings.Join(parts, ", "), Advice: text.Advice, Users: users}
}
