package acl

import "slices"

// AdmitsAllOf reports whether every login that works for other works for u too.
func (u *User) AdmitsAllOf(other *User) bool {
	if !other.CanLogIn() {
		return true
	}
	unknown := func(h hash) bool { return !slices.Contains(u.passwords, h) }
	return u.enabled && (u.noPass || !other.noPass && !slices.ContainsFunc(other.passwords, unknown))
}

// CanLogIn reports whether any login works for the user.
func (u *User) CanLogIn() bool { return u.enabled && (u.noPass || len(u.passwords) > 0) }

// MayRun reports whether the user may run a command, with any keys at all.
func (u *User) MayRun(command int) bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool { return s.commands.has(command) })
}

// MayRunLike reports whether u may run a command with all the keys and channels that other may use
// with it. It treats the patterns of other as names, so ~app:* covers ~app:jobs:*.
func (u *User) MayRunLike(other *User, command int) bool {
	for _, theirs := range other.selectors {
		covers := func(s *selector) bool { return s.commands.has(command) && s.covers(theirs) }
		if theirs.commands.has(command) && !slices.ContainsFunc(u.selectors, covers) {
			return false
		}
	}
	return true
}

// covers reports whether s allows the keys and channels of other.
func (s *selector) covers(other *selector) bool {
	closed := func(p keyPattern) bool {
		return !s.allowsKey(&Key{Name: p.pattern.text, Reads: p.reads, Writes: p.writes})
	}
	unheard := func(g glob) bool { return !s.allowsChannel(g.text, true) && !s.allowsChannel(g.text, false) }
	same := s.keyRules() == other.keyRules() // a pattern with brackets does not match itself
	return (same || s.allKeys || !other.allKeys && !slices.ContainsFunc(other.keys, closed)) &&
		(s.allChannels || !other.allChannels && !slices.ContainsFunc(other.channels, unheard))
}
