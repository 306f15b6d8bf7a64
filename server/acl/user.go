package acl

import (
	"slices"
	"strings"
)

// DefaultUser is the user of connections that have not logged in.
const DefaultUser = "default"

// Limits of one user. Rules beyond them are refused, because no other command runs while rules are
// read or shown.
const (
	MaxRules     = 1000     // rules of a user, and of one change; rules in selectors count too
	MaxLineBytes = 64 << 10 // length of User.String, and of the rules of one change
	MaxSelectors = 100
	MaxPasswords = 100
)

// Vocabulary has the names that rules can use. command.Table implements it.
type Vocabulary interface {
	// CommandID finds a command, or "container|subcommand", by its name in upper or lower case.
	CommandID(name []byte) (id int, ok bool)
	// CommandName returns the full name of a command.
	CommandName(id int) string
	// CommandIDs returns the commands and subcommands of a category, which is given without '@' in
	// upper or lower case. The category "all" has all commands, with the ids 0, 1, 2 …
	CommandIDs(category string) (ids []int, ok bool)
	// SubcommandIDs returns the subcommands of a container, none for other commands.
	SubcommandIDs(id int) []int
}

// User is one user. It never changes: With returns a changed copy.
type User struct {
	v            Vocabulary
	name         string
	enabled      bool
	noPass       bool
	skipSanitize bool // has no effect: payloads are always checked
	passwords    []hash
	selectors    []*selector // the root selector comes first
}

// New returns a new user as ACL SETUSER makes it: off, without passwords, and without any
// permissions. allChannels is acl-pubsub-default.
func New(v Vocabulary, name string, allChannels bool) (*User, error) {
	if name == "" {
		return nil, errNoName
	}
	if len(name) > MaxLineBytes/2 {
		return nil, errLongName
	}
	if hasSpace(name) {
		return nil, errBadName
	}
	return &User{v: v, name: name, selectors: []*selector{newSelector(v, allChannels)}}, nil
}

// Unlimited returns the default user of a server without settings for users: on, nopass, and with
// all permissions.
func Unlimited(v Vocabulary) *User {
	s := newSelector(v, true)
	s.allKeys = true
	s.setAll(true)
	return &User{v: v, name: DefaultUser, enabled: true, noPass: true, selectors: []*selector{s}}
}

// With applies the rules in order to a copy of the user, as ACL SETUSER does, and returns the copy.
// If a rule is wrong, none is applied, and the error is a *RuleError. allChannels is the current
// acl-pubsub-default, which applies to new selectors and after "reset".
func (u *User) With(allChannels bool, rules ...string) (*User, error) {
	if err := checkSize(rules); err != nil {
		return nil, err
	}
	rules, err := joinSelectors(rules)
	if err != nil {
		return nil, err
	}
	next := *u
	next.passwords = slices.Clone(u.passwords)
	next.selectors = slices.Clone(u.selectors)
	next.selectors[0] = u.selectors[0].clone()
	for _, rule := range rules {
		if reason := next.apply(rule, allChannels); reason != "" {
			return nil, &RuleError{Rule: rule, Reason: reason}
		}
	}
	if err := next.checkLimits(); err != nil {
		return nil, err
	}
	return &next, nil
}

// Parse returns the user that a line of an ACL file or configuration describes. The line comes
// without its first word "user".
func Parse(v Vocabulary, line string, allChannels bool) (*User, error) {
	words := strings.FieldsFunc(line, isSpace)
	if len(words) == 0 {
		return nil, errNoName
	}
	u, err := New(v, words[0], allChannels)
	if err != nil {
		return nil, err
	}
	return u.With(allChannels, words[1:]...)
}

// Name returns the user's name.
func (u *User) Name() string { return u.name }

// String returns the line of ACL LIST without its first word "user". Parse reads it.
func (u *User) String() string {
	words := append([]string{u.name}, u.Flags()...)
	for _, p := range u.passwords {
		words = append(words, "#"+p.String())
	}
	for i, s := range u.selectors {
		text := s.String()
		if i > 0 {
			text = "(" + text + ")"
		}
		words = append(words, text)
	}
	return strings.Join(words, " ")
}

// Flags returns the flags of ACL GETUSER, in its order.
func (u *User) Flags() []string {
	flags := make([]string, 0, 3)
	if u.enabled {
		flags = append(flags, "on")
	} else {
		flags = append(flags, "off")
	}
	if u.noPass {
		flags = append(flags, "nopass")
	}
	if u.skipSanitize {
		return append(flags, "skip-sanitize-payload")
	}
	return append(flags, "sanitize-payload")
}

// Passwords returns the SHA-256 of each password in hexadecimal digits.
func (u *User) Passwords() []string {
	all := make([]string, len(u.passwords))
	for i, p := range u.passwords {
		all[i] = p.String()
	}
	return all
}

// Selectors returns the selectors as ACL GETUSER shows them, the root first.
func (u *User) Selectors() []Selector {
	all := make([]Selector, len(u.selectors))
	for i, s := range u.selectors {
		all[i] = Selector{Commands: s.commandRules(), Keys: s.keyRules(), Channels: s.channelRules()}
	}
	return all
}

// Selector describes a selector by its rules.
type Selector struct {
	Commands string // "-@all +xadd"
	Keys     string // "~jobs:* %R~config"
	Channels string // "&news"
}

// Enabled reports whether clients can log in as this user.
func (u *User) Enabled() bool { return u.enabled }

// NoPass reports whether the user accepts any password.
func (u *User) NoPass() bool { return u.noPass }
