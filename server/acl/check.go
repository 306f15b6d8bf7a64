package acl

import (
	"bytes"
	"math/bits"
	"slices"
)

// Need lists the permissions that a command needs. Using the same Need for the next command saves
// allocations.
type Need struct {
	Command int // id of the command in the Vocabulary
	// Args is the whole command. Rules such as +select|0 look at its first argument. If Args is
	// nil, that argument was checked before.
	Args     [][]byte
	Keys     []Key
	KeySets  []KeySet
	Channels [][]byte
	Patterns bool // Channels are patterns of PSUBSCRIBE, which must be allowed literally
}

// Key is a key that a command uses. A command such as EXISTS, which neither reads nor writes the
// value, needs either the read or the write permission.
type Key struct {
	Name          []byte
	Reads, Writes bool
}

// Reason says which kind of permission is missing.
type Reason uint8

// Reasons as ACL LOG names them.
const (
	Command Reason = iota + 1
	KeyAccess
	Channel
	Auth
	Certificate // a client's certificate that names no user
)

// Denial says which permission a user lacks.
type Denial struct {
	Reason Reason
	Object string // the full name of the command, the key or the channel
}

// MayAll reports whether the user may run every command with all keys and channels, so that no
// check is needed.
func (u *User) MayAll() bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool {
		if !s.allKeys || !s.allChannels {
			return false
		}
		n := 0
		for _, word := range s.commands {
			n += bits.OnesCount64(word)
		}
		ids, _ := s.v.CommandIDs("all")
		return n == len(ids)
	})
}

// MayHear reports whether the user may subscribe to a channel or, if pattern is set, to a pattern.
func (u *User) MayHear(channel []byte, pattern bool) bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool { return s.allowsChannel(channel, pattern) })
}

// MayRead reports whether the user may read a key. It checks only the key patterns, not the
// commands.
func (u *User) MayRead(key []byte) bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool { return s.allKeys || s.allowsKey(&Key{Name: key, Reads: true}) })
}

// MayUse reports whether a quick check allows the user to run a command with one key. If it returns
// false, call Denies, which also looks at first arguments and returns the reason.
func (u *User) MayUse(command int, key *Key) bool {
	for _, s := range u.selectors {
		if s.commands.has(command) && (s.allKeys || s.allowsKey(key)) {
			return true
		}
	}
	return false
}

// ReadsAll reports whether one selector allows everything in n and also lets the user read every
// key.
func (u *User) ReadsAll(n *Need) bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool {
		reason, _ := s.denies(n)
		return reason == 0 && (s.allKeys ||
			slices.ContainsFunc(s.keys, func(p keyPattern) bool { return p.reads && string(p.pattern.text) == "*" }))
	})
}

// Denies returns nil if the user has the permissions that a command needs. If no selector allows
// everything, the reason comes from the selector that passed the most checks, as in Redis. The
// command is checked first, then each key, then each channel.
func (u *User) Denies(n *Need) *Denial {
	reason, at := Command, 0
	for _, s := range u.selectors {
		r, i := s.denies(n)
		if r == 0 {
			return nil
		}
		if r > reason || r == reason && i > at {
			reason, at = r, i
		}
	}
	d := &Denial{Reason: reason}
	switch reason {
	case KeyAccess:
		if at < len(n.Keys) {
			d.Object = string(n.Keys[at].Name)
		} else {
			d.Object = string(bytes.Join(n.KeySets[at-len(n.Keys)].Elements, nil))
		}
	case Channel:
		d.Object = string(n.Channels[at])
	default:
		d.Object = u.v.CommandName(n.Command)
	}
	return d
}

// denies returns the kind of permission that is missing, and the index of the refused key or
// channel. reason is 0 if the selector allows everything.
func (s *selector) denies(n *Need) (reason Reason, at int) {
	if !s.commands.has(n.Command) && !s.allowsWith(n) {
		return Command, 0
	}
	if !s.allKeys {
		for i := range n.Keys {
			if !s.allowsKey(&n.Keys[i]) {
				return KeyAccess, i
			}
		}
		for i := range n.KeySets {
			if !s.allowsAllKeys(&n.KeySets[i]) {
				return KeyAccess, len(n.Keys) + i
			}
		}
	}
	if !s.allChannels {
		for i, channel := range n.Channels {
			if !s.allowsChannel(channel, n.Patterns) {
				return Channel, i
			}
		}
	}
	return 0, 0
}

// allowsWith reports whether a command is allowed because of its first argument.
func (s *selector) allowsWith(n *Need) bool {
	args := s.firstArgs[n.Command]
	if n.Args == nil {
		return len(args) > 0
	}
	return len(n.Args) > 1 && slices.ContainsFunc(args, func(arg string) bool { return arg == lower(string(n.Args[1])) })
}

// allowsKey reports whether the selector allows the key k with the access (read, write) that k
// needs.
func (s *selector) allowsKey(k *Key) bool {
	for i := range s.keys {
		p := &s.keys[i]
		if (p.reads || !k.Reads) && (p.writes || !k.Writes) && p.pattern.matches(k.Name) {
			return true
		}
	}
	return false
}

// allowsChannel reports whether the selector allows a channel. A pattern is allowed only if a rule
// has exactly the same pattern.
func (s *selector) allowsChannel(channel []byte, pattern bool) bool {
	return s.allChannels || slices.ContainsFunc(s.channels, func(allowed glob) bool {
		if pattern {
			return bytes.Equal(allowed.text, channel)
		}
		return allowed.matches(channel)
	})
}
