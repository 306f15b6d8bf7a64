package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
)

// userRows are the settings about users, besides requirepass.
func userRows() []Row {
	return []Row{
		{
			Name: "aclfile",
			Kind: String,
			When: AtStart,
			Doc: "File of the users, one a line as `ACL LIST` shows them, instead of `user` lines here. " +
				"Lines with `#` in front are comments. `ACL SAVE` writes it, without them, " +
				"and `ACL LOAD` reads it again. A relative path begins at `dir`.",
		},
		{
			Name:    "acl-pubsub-default",
			Kind:    Choice,
			Default: "resetchannels",
			Values:  []string{"allchannels", "resetchannels"},
			Doc:     "Whether new users may use all channels of PUBLISH and SUBSCRIBE, or none, until their rules say so.",
		},
		{Name: "acllog-max-len", Kind: Int, Default: "128", Max: maxLong, Doc: "Refusals and failed logins remembered for `ACL LOG`."},
	}
}

// UserLine is a line "user NAME RULE..." of the configuration. This package does not interpret the
// rules.
type UserLine struct {
	Where string // source of the line: "redis.conf:7" or "flag --user"
	Name  string
	Rules []string

	order  int // position among all directives
	source int // value of loader.source for this line
}

// UserLines returns the users in the configuration, in its order.
func (s *Settings) UserLines() []UserLine { return s.users }

// ACLFile returns the path of the ACL file, "" if there is none.
func (s *Settings) ACLFile() string {
	if path := s.text("aclfile"); path != "" {
		return join(s.Dir(), path)
	}
	return ""
}

// user adds a line about a user. If a file and the command line name the same user, the command
// line takes precedence.
func (l *loader) user(where string, words []string) error {
	u := UserLine{Where: where, Name: words[0], Rules: words[1:], order: l.order, source: l.source}
	at := slices.IndexFunc(l.s.users, func(o UserLine) bool { return o.Name == u.Name })
	switch {
	case at < 0:
		l.s.users = append(l.s.users, u)
	case l.s.users[at].source == u.source:
		return fmt.Errorf("user: Duplicate user '%s', see %s", u.Name, l.s.users[at].Where)
	default:
		l.s.users[at] = u
	}
	return nil
}

// checkUsers records a problem if the configuration has both an aclfile and user lines, because one
// of the two sets of users would be lost.
func (l *loader) checkUsers() {
	if at := l.s.index["aclfile"]; l.s.values[at] != "" && len(l.s.users) > 0 {
		first := l.s.users[0]
		l.problems = append(l.problems, problem{place{first.order, first.Where}, fmt.Errorf(
			"user: the users are in %s already (aclfile, %s): name all of them there, or all here", l.s.values[at], l.places[at].where)})
	}
}

// Users has the users that CONFIG REWRITE writes.
type Users struct {
	Lines []string                                 // present users, as in an ACL file without the word "user"
	Plain string                                   // line of a default user that has only requirepass
	Line  func(name string, rules []string) string // formats a configuration's rules like Lines
}

// rewrite updates the user lines of a configuration file, and adds lines for users that it does not
// name. elsewhere has the users of included files.
func (u *Users) rewrite(lines []string, elsewhere []UserLine) ([]string, error) {
	missing := slices.Clone(u.Lines)
	take := func(name string) string {
		at := slices.IndexFunc(missing, func(line string) bool { return strings.HasPrefix(line, name+" ") })
		if at < 0 {
			return ""
		}
		line := missing[at]
		missing = slices.Delete(missing, at, at+1)
		return line
	}
	for _, o := range elsewhere {
		if take(o.Name) != u.Line(o.Name, o.Rules) {
			return nil, fmt.Errorf("user %s is not what %s says any more, in a file that this one includes: "+
				"change it there, or move the line here", o.Name, o.Where)
		}
	}
	var kept []string
	for _, line := range lines {
		words, _, err := splitLine(line)
		if err != nil || len(words) < 2 || !strings.EqualFold(words[0], "user") {
			kept = append(kept, line)
			continue
		}
		switch now := take(words[1]); now {
		case "": // the user was deleted
		case u.Line(words[1], words[2:]):
			kept = append(kept, line)
		default:
			kept = append(kept, userText(now))
		}
	}
	for _, line := range missing {
		if line != u.Plain {
			kept = append(kept, userText(line))
		}
	}
	return kept, nil
}

// userText converts a line of an ACL file to one of a configuration file, in which quotes have a
// meaning.
func userText(line string) string {
	words := strings.Split(line, " ")
	for i, word := range words {
		if strings.ContainsFunc(word, func(c rune) bool { return c < ' ' || c == '"' || c == '\'' || c == '\\' || c >= 0x7f }) {
			words[i] = resp.Quote([]byte(word))
		}
	}
	return "user " + strings.Join(words, " ")
}
