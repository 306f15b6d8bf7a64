package acl

import (
	"maps"
	"slices"
	"strings"
)

// selector is a set of commands, keys and channels that may be used together.
type selector struct {
	v Vocabulary

	allKeys bool
	keys    []keyPattern

	allChannels bool
	channels    []glob

	// commands has a bit for each allowed command. A command in firstArgs is allowed only if its
	// first argument is one of those listed for it.
	commands  commandSet
	firstArgs map[int][]string
	// rules holds the command rules that follow -@all, or +@all if future is set. A rule is dropped
	// when a later rule overrides it.
	rules  []string
	future bool
}

// keyPattern allows reading or writing keys that match, or both.
type keyPattern struct {
	pattern       glob
	reads, writes bool
}

// commandSet has a bit for the id of each command.
type commandSet []uint64

func (c commandSet) has(id int) bool {
	return uint(id)/64 < uint(len(c)) && c[id/64]&(1<<(uint(id)%64)) != 0
}

func (c commandSet) set(id int, on bool) {
	if on {
		c[id/64] |= 1 << (uint(id) % 64)
	} else {
		c[id/64] &^= 1 << (uint(id) % 64)
	}
}

func newSelector(v Vocabulary, allChannels bool) *selector {
	s := &selector{v: v, allChannels: allChannels}
	s.setAll(false)
	return s
}

// clone returns a copy that can be changed.
func (s *selector) clone() *selector {
	c := *s
	c.keys, c.channels = slices.Clone(s.keys), slices.Clone(s.channels)
	c.commands, c.rules = slices.Clone(s.commands), slices.Clone(s.rules)
	c.firstArgs = maps.Clone(s.firstArgs)
	for id, args := range c.firstArgs {
		c.firstArgs[id] = slices.Clip(args)
	}
	return &c
}

// setAll carries out +@all and -@all.
func (s *selector) setAll(on bool) {
	ids, _ := s.v.CommandIDs("all")
	s.commands = make(commandSet, (len(ids)+63)/64)
	for _, id := range ids {
		s.commands.set(id, on)
	}
	s.future, s.rules, s.firstArgs = on, nil, nil
}

// size returns the number of rules and patterns, and the approximate length of their text.
func (s *selector) size() (n, bytes int) {
	bytes = len("() ~* resetchannels -@all ")
	for _, k := range s.keys {
		bytes += len(k.pattern.text) + len("%R~ ")
	}
	for _, c := range s.channels {
		bytes += len(c.text) + len("& ")
	}
	for _, r := range s.rules {
		bytes += len(r) + 1
	}
	return len(s.keys) + len(s.channels) + len(s.rules), bytes
}

// apply carries out one rule about commands, keys or channels. It returns the reason if the rule is
// wrong, else "".
func (s *selector) apply(rule string) (wrong string) {
	switch lower(rule) {
	case "allkeys", "~*":
		s.allKeys, s.keys = true, nil
	case "resetkeys":
		s.allKeys, s.keys = false, nil
	case "allchannels", "&*":
		s.allChannels, s.channels = true, nil
	case "resetchannels":
		s.allChannels, s.channels = false, nil
	case "alldbs": // Valkey writes this into the line of every user
	case "allcommands", "+@all":
		s.setAll(true)
	case "nocommands", "-@all":
		s.setAll(false)
	default:
		switch rule[0] {
		case '~', '%':
			return s.addKeys(rule)
		case '&':
			return s.addChannels(rule[1:])
		case '+', '-':
			return s.allow(rule[1:], rule[0] == '+')
		}
		if word := lower(rule); word == "resetdbs" || strings.HasPrefix(word, "db=") {
			return reasonDatabases
		}
		return reasonSyntax
	}
	return ""
}

// addKeys carries out ~pattern, %R~pattern, %W~pattern and %RW~pattern.
func (s *selector) addKeys(rule string) (wrong string) {
	if s.allKeys {
		return reasonAllKeys
	}
	add := keyPattern{reads: true, writes: true}
	flags, pattern, ok := strings.Cut(rule, "~")
	if flags != "" {
		switch strings.ToUpper(flags) {
		case "%R":
			add.writes = false
		case "%W":
			add.reads = false
		case "%RW", "%WR":
		default:
			return reasonSyntax
		}
	}
	if !ok || hasSpace(pattern) {
		return reasonSyntax
	}
	for i := range s.keys {
		if k := &s.keys[i]; string(k.pattern.text) == pattern {
			k.reads, k.writes = k.reads || add.reads, k.writes || add.writes
			return ""
		}
	}
	add.pattern = newGlob(pattern)
	s.keys = append(s.keys, add)
	return ""
}

func (s *selector) addChannels(pattern string) (wrong string) {
	switch {
	case s.allChannels:
		return reasonAllChannels
	case hasSpace(pattern):
		return reasonSyntax
	case !slices.ContainsFunc(s.channels, func(other glob) bool { return string(other.text) == pattern }):
		s.channels = append(s.channels, newGlob(pattern))
	}
	return ""
}

// allow carries out a rule about a command or category. name is the rule without its sign.
func (s *selector) allow(name string, on bool) (wrong string) {
	name = lower(name)
	if category, ok := strings.CutPrefix(name, "@"); ok {
		ids, ok := s.v.CommandIDs(category)
		if !ok && !redisHasCategory(category) || category == "" {
			return reasonUnknown
		}
		for _, id := range ids {
			s.allowCommand(id, on)
		}
		s.remember(name, on)
		return ""
	}
	if at := strings.LastIndexByte(name, '|'); on && at >= 0 {
		return s.allowPart(name, name[:at], name[at+1:])
	}
	if id, ok := s.v.CommandID([]byte(name)); ok {
		s.allowCommand(id, on)
	} else if !redisHas(name) {
		return reasonUnknown
	}
	s.remember(name, on)
	return ""
}

// allowPart carries out +container|subcommand, and +command|argument, which allows a command only
// with this first argument.
func (s *selector) allowPart(name, command, part string) (wrong string) {
	id, here := s.v.CommandID([]byte(command))
	switch {
	case !here && !redisHas(command):
		return reasonUnknown
	case strings.Contains(command, "|"):
		return reasonFirstArg
	case part == "", hasSpace(part):
		return reasonSyntax
	}
	sub, known := s.v.CommandID([]byte(name))
	switch {
	case known:
		s.allowCommand(sub, true)
	case here && len(s.v.SubcommandIDs(id)) > 0 || redisHasParts(command):
		if !redisHas(name) {
			return reasonUnknown
		}
	case here && !slices.Contains(s.firstArgs[id], part):
		if s.firstArgs == nil {
			s.firstArgs = make(map[int][]string)
		}
		s.firstArgs[id] = append(s.firstArgs[id], part)
	}
	s.remember(name, true)
	return ""
}

// allowCommand sets the bit of a command, and those of its subcommands.
func (s *selector) allowCommand(id int, on bool) {
	s.commands.set(id, on)
	delete(s.firstArgs, id)
	for _, sub := range s.v.SubcommandIDs(id) {
		s.commands.set(sub, on)
	}
}

// remember adds a rule about commands to the list for ACL LIST. It removes earlier rules about the
// same command, its subcommands or its first arguments.
func (s *selector) remember(name string, on bool) {
	s.rules = slices.DeleteFunc(s.rules, func(rule string) bool {
		rest, ok := strings.CutPrefix(rule[1:], name)
		return ok && (rest == "" || rest[0] == '|')
	})
	sign := "-"
	if on {
		sign = "+"
	}
	s.rules = append(s.rules, sign+name)
}

// String returns the rules that turn an empty selector into s.
func (s *selector) String() string {
	words := make([]string, 0, 3)
	if keys := s.keyRules(); keys != "" {
		words = append(words, keys)
	}
	channels := s.channelRules()
	if !s.allChannels {
		channels = strings.TrimSuffix("resetchannels "+channels, " ")
	}
	return strings.Join(append(words, channels, s.commandRules()), " ")
}

func (s *selector) keyRules() string {
	if s.allKeys {
		return "~*"
	}
	words := make([]string, len(s.keys))
	for i, k := range s.keys {
		switch {
		case !k.writes:
			words[i] = "%R~"
		case !k.reads:
			words[i] = "%W~"
		case string(k.pattern.text) == "*" && len(s.keys) > 1:
			words[i] = "%RW~" // no other pattern may follow ~*
		default:
			words[i] = "~"
		}
		words[i] += string(k.pattern.text)
	}
	return strings.Join(words, " ")
}

func (s *selector) channelRules() string {
	if s.allChannels {
		return "&*"
	}
	words := make([]string, len(s.channels))
	for i, c := range s.channels {
		words[i] = "&" + string(c.text)
	}
	return strings.Join(words, " ")
}

func (s *selector) commandRules() string {
	all := "-@all"
	if s.future {
		all = "+@all"
	}
	return strings.Join(append([]string{all}, s.rules...), " ")
}
