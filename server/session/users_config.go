package session

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/textfile"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/settings"
)

// maxUserFileBytes bounds the ACL file, because no command runs while it is read.
const maxUserFileBytes = 16 << 20

// errClusterUsers refuses changes of this node's own users when the cluster has users.
const errClusterUsers = "the users are those of the cluster: change them with ACL SETUSER and ACL DELUSER, at any node"

// LoadUsers reads the users in the settings. commands has the names that rules can use. A second
// call does nothing: ReloadUsers reads them again.
func (n *Node) LoadUsers(commands acl.Vocabulary) error {
	if n.users.all != nil {
		return nil
	}
	all, err := ConfiguredUsers(commands, n.Settings)
	if err != nil {
		return err
	}
	n.users.commands, n.users.all = commands, all
	n.publishOwnUsers()
	return nil
}

// ConfiguredUsers returns the users in the settings, from the ACL file or from user lines. The
// default user is always among them.
func ConfiguredUsers(commands acl.Vocabulary, st *settings.Settings) (UserSet, error) {
	unsaid, err := implicitDefault(commands, st)
	if err != nil {
		return nil, fmt.Errorf("requirepass: %w", err)
	}
	all := UserSet{DefaultUser: unsaid}
	if path := st.ACLFile(); path != "" {
		if err := readUserFile(commands, path, st.AllChannels(), all); err != nil {
			return nil, fmt.Errorf("aclfile: %w", err)
		}
		return all, nil
	}
	var wrong []error
	for _, line := range st.UserLines() {
		u, err := acl.New(commands, line.Name, st.AllChannels())
		if err == nil {
			u, err = u.With(st.AllChannels(), line.Rules...)
		}
		if err != nil {
			err = fmt.Errorf("%s: user %s: %s%s", line.Where, line.Name, ruleNumber(line.Rules, err), withoutSecrets(err))
			wrong = append(wrong, &textfile.PlaceError{Place: line.Where, Err: err})
			continue
		}
		all[line.Name] = u
	}
	return all, errors.Join(wrong...)
}

// ruleNumber returns "rule N: " for a wrong rule that must not be quoted because it may contain a
// password. Otherwise it returns "".
func ruleNumber(rules []string, err error) string {
	var e *acl.RuleError
	if !errors.As(err, &e) || e.Unknown() {
		return ""
	}
	if at := slices.Index(rules, e.Rule); at >= 0 {
		return fmt.Sprintf("rule %d: ", at+1)
	}
	return ""
}

// implicitDefault returns the default user for a configuration without a "user default" line. The
// user gets the password in requirepass, if that is set.
func implicitDefault(commands acl.Vocabulary, st *settings.Settings) (*acl.User, error) {
	return acl.Unlimited(commands).With(st.AllChannels(), passwordRules(st.RequirePass())...)
}

// passwordRules returns the rules that requirepass adds to the default user.
func passwordRules(password string) []string {
	if password == "" {
		return []string{"nopass"}
	}
	return []string{"resetpass", ">" + password}
}

// PasswordChanged gives the default user the current password of requirepass.
func (n *Node) PasswordChanged() error {
	if n.ClusterHasUsers() {
		u := n.users.all[DefaultUser]
		if len(u.Passwords()) == 1 && u.Accepts([]byte(n.Settings.RequirePass())) {
			return nil // the setting follows a change by ACL SETUSER
		}
		return errors.New(errClusterUsers)
	}
	u, err := n.users.all[DefaultUser].With(n.Settings.AllChannels(), passwordRules(n.Settings.RequirePass())...)
	if err != nil {
		return err
	}
	return n.ChangeUsers(nil, UserSet{DefaultUser: u})
}

// RewriteConfig carries out CONFIG REWRITE. It drops a stale requirepass.
func (n *Node) RewriteConfig() error {
	users, err := n.usersToRewrite()
	if err != nil {
		return err
	}
	if !n.passwordIsStale() {
		return n.Settings.Rewrite(users)
	}
	_, undo, err := n.Settings.Set([]settings.Pair{{Name: "requirepass"}})
	if err != nil {
		return err
	}
	if err := n.Settings.Rewrite(users); err != nil {
		undo()
		return err
	}
	n.Logger.Warn("CONFIG REWRITE has dropped requirepass, because the saved default user overrides it")
	return nil
}

// passwordIsStale reports whether requirepass has no effect, now and at a start after CONFIG
// REWRITE.
func (n *Node) passwordIsStale() bool {
	password := []byte(n.Settings.RequirePass())
	overrides := func(u *acl.User) bool { return u.Enabled() && (u.NoPass() || !u.Accepts(password)) }
	if len(password) == 0 || !overrides(n.users.all[DefaultUser]) {
		return false
	}
	if n.Settings.ACLFile() == "" {
		return true
	}
	saved, err := ConfiguredUsers(n.users.commands, n.Settings)
	return err == nil && overrides(saved[DefaultUser])
}

// usersToRewrite returns the users for the configuration file, nil if they are kept elsewhere.
func (n *Node) usersToRewrite() (*settings.Users, error) {
	if n.ClusterHasUsers() && !n.passwordIsStale() || n.Settings.ACLFile() != "" {
		return nil, nil
	}
	all := n.users.all
	if n.ClusterHasUsers() {
		// The default user replaces requirepass, to guard a start without the cluster's users.
		own, err := ConfiguredUsers(n.users.commands, n.Settings)
		if err != nil {
			return nil, err
		}
		own[DefaultUser] = all[DefaultUser]
		all = own
	}
	unsaid, err := implicitDefault(n.users.commands, n.Settings)
	if err != nil {
		return nil, err
	}
	return &settings.Users{
		Lines: all.Lines(), Plain: unsaid.String(),
		Line: func(name string, rules []string) string {
			u, err := acl.New(n.users.commands, name, n.Settings.AllChannels())
			if err == nil {
				u, err = u.With(n.Settings.AllChannels(), rules...)
			}
			if err != nil {
				return ""
			}
			return u.String()
		},
	}, nil
}

// Errors of ACL LOAD and ACL SAVE.
const (
	errNoUserFile resp.Error = "ERR This Redis instance is not configured to use an ACL file. " +
		"You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming " +
		"you have a Redis configuration file set) in order to store users in the Redis configuration."
	errNotSaved   resp.Error = "ERR There was an error trying to save the ACLs. Please check the server logs for more information"
	nothingLoaded            = "WARNING: ACL errors detected, no change to the previously active ACL rules was performed"
)

// userFile returns the path of the ACL file, or an error if there is none or it is not used.
func (n *Node) userFile() (string, error) {
	switch path := n.Settings.ACLFile(); {
	case n.ClusterHasUsers():
		return "", resp.Error("ERR " + errClusterUsers)
	case path == "":
		return "", errNoUserFile
	default:
		return path, nil
	}
}

// ReloadUsers carries out ACL LOAD: it replaces the users with those of the ACL file. If the file
// has any error, nothing changes.
func (n *Node) ReloadUsers(by *Session) error {
	path, err := n.userFile()
	if err != nil {
		return err
	}
	unsaid, err := implicitDefault(n.users.commands, n.Settings)
	if err != nil {
		return err
	}
	all := UserSet{DefaultUser: unsaid}
	if err := readUserFile(n.users.commands, path, n.Settings.AllChannels(), all); err != nil {
		text := "ERR " + err.Error()
		if errors.As(err, new(userFileError)) {
			text += nothingLoaded
		}
		return resp.Error(text).Safe()
	}
	return n.ReplaceUsers(by, all)
}

// SaveUsers carries out ACL SAVE.
func (n *Node) SaveUsers() error {
	path, err := n.userFile()
	if err != nil {
		return err
	}
	var b strings.Builder
	for _, line := range n.users.all.Lines() {
		b.WriteString("user " + line + "\n")
	}
	if err := settings.ReplaceFile(path, b.String(), 0o600); err != nil {
		n.Logger.Warn("ACL SAVE failed", "err", err)
		return errNotSaved
	}
	return nil
}

// userFileError lists the wrong lines of an ACL file, each described as Redis does.
type userFileError string

func (e userFileError) Error() string { return string(e) }

// maxWrongLines is the largest number of lines that a userFileError lists.
const maxWrongLines = 30

// readUserFile adds the users of an ACL file to the set all, which may already contain the default
// user.
func readUserFile(commands acl.Vocabulary, path string, allChannels bool, all UserSet) error {
	file, err := textfile.Read(path, maxUserFileBytes)
	if err != nil {
		return openError(path, err)
	}
	seen, wrong, text := map[string]bool{}, 0, ""
	firstWrong := 0
	for i, line := range strings.Split(file, "\n") {
		line = strings.Trim(line, " \t\r")
		if line == "" || line[0] == '#' {
			continue
		}
		name, u, err := readUser(commands, line, allChannels)
		problem := ""
		switch {
		case name == "":
			problem = fmt.Sprintf("%s:%d should start with user keyword followed by the username", path, i+1)
		case seen[name]:
			problem = fmt.Sprintf("WARNING: Duplicate user '%s' found on line %d", name, i+1)
		case err != nil:
			problem = fmt.Sprintf("%s:%d: %s", path, i+1, withoutSecrets(err))
		}
		seen[name] = true
		if problem == "" {
			all[name] = u
			continue
		}
		wrong++
		firstWrong = cmp.Or(firstWrong, i+1)
		if wrong <= maxWrongLines {
			text += problem + ". "
		}
	}
	switch {
	case wrong > maxWrongLines:
		text += fmt.Sprintf("And %d more. ", wrong-maxWrongLines)
	case len(all) > MaxUsers:
		return fmt.Errorf("%s names more than %d users", path, MaxUsers)
	}
	if wrong > 0 {
		return &textfile.PlaceError{Place: fmt.Sprintf("%s:%d", path, firstWrong), Err: userFileError(text)}
	}
	return nil
}

func openError(path string, err error) error {
	var cause *fs.PathError
	if errors.As(err, &cause) {
		err = cause.Err
	}
	return fmt.Errorf("Error loading ACLs, opening file '%s': %w", path, err)
}

// readUser reads one line. name is "" if the line defines no user.
func readUser(commands acl.Vocabulary, line string, allChannels bool) (name string, u *acl.User, err error) {
	rest, ok := strings.CutPrefix(line, "user ")
	if name = firstWord(rest); !ok || name == "" {
		return "", nil, nil
	}
	u, err = acl.Parse(commands, rest, allChannels)
	return name, u, err
}

// firstWord returns the text before the first space.
func firstWord(text string) string {
	words := strings.Fields(text)
	if len(words) == 0 {
		return ""
	}
	return words[0]
}
