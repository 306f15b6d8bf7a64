package health

import "github.com/streamd/streamd/server/session"

// checkPassword finds a requirepass that saved users override. The operator who has changed it
// believes that the old password is void.
func checkPassword(s *server, found report) {
	password := s.Settings.RequirePass()
	user := s.User(session.DefaultUser)
	if password == "" || user == nil || !user.Enabled() {
		return
	}
	state := "has another password"
	if user.NoPass() {
		state = "needs no password"
	} else if user.Accepts([]byte(password)) {
		return
	}
	source := "a user line or ACL SETUSER"
	save := " and `CONFIG REWRITE`"
	keep := "send `CONFIG REWRITE`, which drops requirepass from the file, and remove any such flag or variable"
	switch {
	case s.ClusterHasUsers():
		source = "the cluster's list of users"
		save = ""
		keep = "set requirepass to the password in use"
	case s.Settings.ACLFile() != "":
		source = "the aclfile or ACL SETUSER"
		save = " and `ACL SAVE`"
		keep = "send `ACL SAVE`, then " + keep
	}
	found("requirepass has no effect, because "+source+" overrides it: the default user "+state,
		"to change the password, send `ACL SETUSER default resetpass >PASSWORD`"+save+". To keep the login as it is, "+keep)
}
