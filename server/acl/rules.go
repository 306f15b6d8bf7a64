package acl

import (
	"fmt"
	"strings"
)

// Reasons why a rule is wrong, in Redis's words.
const (
	reasonSyntax   = "Syntax error"
	reasonUnknown  = "Unknown command or category name in ACL"
	reasonFirstArg = "Allowing first-arg of a subcommand is not supported"
	reasonAllKeys  = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid " +
		"and does not have any effect. Try 'resetkeys' to start with an empty list of patterns"
	reasonAllChannels = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid " +
		"and does not have any effect. Try 'resetchannels' to start with an empty list of channels"
	reasonHash        = "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
	reasonNoPassword  = "The password you are trying to remove from the user does not exist"
	reasonParenthesis = "Inside a selector a rule cannot end with a parenthesis. Write [)] in a pattern"
	reasonDatabases   = "A user cannot be limited to some databases (db=, resetdbs): limit its keys instead"
	reasonUnmatched   = "Unmatched parenthesis in selector definition"
)

// Errors about a whole user.
var (
	errBadName  = &RuleError{Reason: "Usernames can't contain spaces or null characters"}
	errNoName   = &RuleError{Reason: "Usernames can't be empty"}
	errLongName = &RuleError{Reason: fmt.Sprintf("Usernames can't be longer than %d bytes", MaxLineBytes/2)}
	errTooMany  = &RuleError{
		Reason: fmt.Sprintf("A user can have %d rules and patterns: a category or a pattern with * stands for many",
			MaxRules),
	}
	errTooLong = &RuleError{Reason: fmt.Sprintf("The rules of a user can take %d bytes", MaxLineBytes)}
	errParts   = &RuleError{Reason: fmt.Sprintf("A user can have %d selectors and %d passwords", MaxSelectors, MaxPasswords)}
)

// RuleError says which rule of a user is wrong, and why.
type RuleError struct {
	// Rule is the wrong rule as given, so it may contain a password. It is "" if the error is about
	// the whole user.
	Rule   string
	Reason string
}

// Error returns the text that ACL SETUSER sends after "ERR ".
func (e *RuleError) Error() string {
	switch {
	case e.Rule == "":
		return e.Reason
	case e.Reason == reasonUnmatched:
		return "Unmatched parenthesis in acl selector starting at '" + e.Rule + "'."
	}
	return "Error in ACL SETUSER modifier '" + e.Rule + "': " + e.Reason
}

// Unknown reports whether the rule names a command or category that does not exist. Such a rule
// contains no password.
func (e *RuleError) Unknown() bool { return e.Reason == reasonUnknown }

// isSpace reports whether r separates words, as C's isspace does.
func isSpace(r rune) bool { return r == ' ' || '\t' <= r && r <= '\r' }

// lower returns s with the letters A to Z in lower case. Other letters stay, because names of
// commands have none.
func lower(s string) string {
	if strings.IndexFunc(s, func(r rune) bool { return 'A' <= r && r <= 'Z' }) < 0 {
		return s
	}
	b := []byte(s)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return string(b)
}

// hasSpace reports whether a name or pattern has white space or a zero byte, which would break its
// line in an ACL file.
func hasSpace(s string) bool {
	return strings.IndexFunc(s, func(r rune) bool { return isSpace(r) || r == 0 }) >= 0
}

// checkSize returns an error if rules exceed MaxRules or MaxLineBytes.
func checkSize(rules []string) error {
	size := 0
	for _, rule := range rules {
		size += len(rule) + 1
	}
	switch {
	case size > MaxLineBytes:
		return errTooLong
	case len(rules) > MaxRules:
		return errTooMany
	}
	return nil
}

// checkLimits returns an error if a user exceeds a limit.
func (u *User) checkLimits() error {
	rules, bytes := 0, len(u.name)+len("on nopass skip-sanitize-payload")+(len("#")+2*len(hash{})+1)*len(u.passwords)
	for _, s := range u.selectors {
		n, size := s.size()
		rules, bytes = rules+n, bytes+size
	}
	switch {
	case len(u.selectors) > MaxSelectors+1 || len(u.passwords) > MaxPasswords:
		return errParts
	case rules > MaxRules:
		return errTooMany
	case bytes > MaxLineBytes:
		return errTooLong
	}
	return nil
}

// joinSelectors joins the words of each selector that is spread over several words.
func joinSelectors(words []string) ([]string, error) {
	rules := make([]string, 0, len(words))
	open := -1
	for i, word := range words {
		closes := strings.HasSuffix(word, ")")
		switch {
		case open < 0 && strings.HasPrefix(word, "(") && !closes:
			open = i
		case open < 0:
			rules = append(rules, word)
		case closes:
			rules = append(rules, strings.Join(words[open:i+1], " "))
			open = -1
		}
	}
	if open >= 0 {
		return nil, &RuleError{Rule: words[open], Reason: reasonUnmatched}
	}
	return rules, nil
}

// apply carries out one rule of ACL SETUSER. It returns the reason if the rule is wrong, else "".
func (u *User) apply(rule string, allChannels bool) (wrong string) {
	if rule == "" {
		return ""
	}
	switch lower(rule) {
	case "on":
		u.enabled = true
	case "off":
		u.enabled = false
	case "sanitize-payload":
		u.skipSanitize = false
	case "skip-sanitize-payload":
		u.skipSanitize = true
	case "nopass":
		u.noPass, u.passwords = true, nil
	case "resetpass":
		u.noPass, u.passwords = false, nil
	case "clearselectors":
		u.selectors = u.selectors[:1]
	case "reset":
		*u = User{v: u.v, name: u.name, selectors: []*selector{newSelector(u.v, allChannels)}}
	default:
		return u.applyOther(rule, allChannels)
	}
	return ""
}

// applyOther carries out rules that begin with a special character.
func (u *User) applyOther(rule string, allChannels bool) (wrong string) {
	switch rule[0] {
	case '>':
		u.addPassword(hashOf(rule[1:]))
	case '<':
		if !u.removePassword(hashOf(rule[1:])) {
			return reasonNoPassword
		}
	case '#', '!':
		h, ok := readHash(rule[1:])
		if !ok {
			return reasonHash
		}
		if rule[0] == '#' {
			u.addPassword(h)
		} else if !u.removePassword(h) {
			return reasonNoPassword
		}
	case '(':
		if len(rule) < 2 || rule[len(rule)-1] != ')' {
			return reasonSyntax
		}
		s := newSelector(u.v, allChannels)
		for _, inner := range strings.FieldsFunc(rule[1:len(rule)-1], isSpace) {
			if wrong := s.apply(inner); wrong != "" {
				return wrong
			}
			if strings.HasSuffix(inner, ")") {
				return reasonParenthesis // in User.String the selector would end here
			}
		}
		u.selectors = append(u.selectors, s)
	default:
		return u.selectors[0].apply(rule)
	}
	return ""
}
