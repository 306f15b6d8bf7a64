package command

import (
	"slices"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/machine"
)

// Channels says which arguments of a command are channels that its user needs a right to.
type Channels uint8

const (
	ChannelFirst    Channels = iota + 1 // the first, to publish there
	ChannelAll                          // all, to listen there
	ChannelPatterns                     // all, and they are patterns
)

// The table is the vocabulary of ACL rules.
var _ acl.Vocabulary = (*Table)(nil)

// CommandID finds a command, or "container|subcommand", by its name in any case.
func (t *Table) CommandID(name []byte) (id int, ok bool) {
	if s := t.Lookup(name); s != nil {
		return s.ID, true
	}
	return 0, false
}

// CommandName returns the full name of the command with an id.
func (t *Table) CommandName(id int) string { return t.specs[id].Name }

// CommandIDs returns the ids of a category, "all" for those of all commands.
func (t *Table) CommandIDs(category string) (ids []int, ok bool) {
	if category == "all" {
		return t.allIDs, true
	}
	c, ok := Category(category)
	if !ok {
		return nil, false
	}
	for _, s := range t.specs {
		if s.Cats&c != 0 {
			ids = append(ids, s.ID)
		}
	}
	return ids, true
}

// SubcommandIDs returns the ids of a container's subcommands. The caller must not change it.
func (t *Table) SubcommandIDs(id int) []int { return t.specs[id].subIDs }

// afterKeyword is the onlyKey of XREAD and XREADGROUP, which can have several.
const afterKeyword = -1

// DeniedTo returns what u may not do of the command with args, its name first; nil if that is nothing. The next call can use room again.
//
// Arguments that do not show their keys are let through: a command that cannot be read touches none, and says what is wrong with it.
func (s *Spec) DeniedTo(u *acl.User, args [][]byte, room *acl.Need) *acl.Denial {
	at := s.onlyKey
	if at == afterKeyword {
		if first, end, err := s.Keys[0].span(args); err == nil && end == first+1 {
			at = first
		}
	}
	if at > 0 && at < len(args) { // most commands, most of the time
		key := s.uses
		if key.Name = args[at]; u.MayUse(s.ID, &key) {
			return nil
		}
	}
	if s.Flags&NoAuth != 0 {
		return nil
	}
	room.Command, room.Args, room.Keys, room.Channels = s.ID, args, room.Keys[:0], nil
	switch s.Channels {
	case 0:
		s.needKeys(args, room)
	case ChannelFirst:
		room.Channels = args[1:min(2, len(args))]
	default:
		room.Channels = args[1:]
	}
	room.Patterns = s.Channels == ChannelPatterns
	d := u.Denies(room)
	room.Args, room.KeySets, room.Channels = nil, nil, nil
	return d
}

// StillDeniedTo is DeniedTo for a command that has waited for its keys, such as XREADGROUP or
// BLMOVE. op is what was parsed of it.
func (s *Spec) StillDeniedTo(u *acl.User, op *machine.Op, room *acl.Need) *acl.Denial {
	room.Command, room.Args, room.Keys, room.Channels = s.ID, nil, room.Keys[:0], nil
	for _, key := range op.Args {
		room.Keys = append(room.Keys, s.Keys[0].Flags.need(key))
	}
	if len(s.Keys) > 1 { // the destination of a move
		room.Keys = append(room.Keys, s.Keys[1].Flags.need(op.Destination()))
	}
	return u.Denies(room)
}

// needKeys notes which keys the command uses, and how.
func (s *Spec) needKeys(args [][]byte, need *acl.Need) {
	var err error
	need.Keys, err = appendKeys(s, args, need.Keys, func(key []byte, does KeyFlags) acl.Key { return does.need(key) })
	if err != nil {
		need.Keys = need.Keys[:0]
		return
	}
	if s.KeySets != nil && s.ArityOK(len(args)) {
		need.KeySets = s.KeySets(args)
	}
	if s.OptionKeys != nil && s.ArityOK(len(args)) {
		for _, ref := range s.OptionKeys(args) {
			need.Keys = append(need.Keys, ref.Flags.need(ref.Key))
		}
	}
}

// need tells which rights it takes to do this with a key.
func (f KeyFlags) need(key []byte) acl.Key {
	return acl.Key{Name: key, Reads: f&KeyAccess != 0, Writes: f&(KeyInsert|KeyDelete|KeyUpdate) != 0}
}

// deadLetterKeys are the keys that XGROUP CREATE and CFGSET need because of DLQ: entries of the stream will be moved to another one.
func deadLetterKeys(parse func(args [][]byte, op *machine.Op) (int64, error)) func(args [][]byte) []KeyRef {
	return func(args [][]byte) []KeyRef {
		if !slices.ContainsFunc(args, func(arg []byte) bool { o, ok := policy.Find(arg); return ok && o == policy.DeadLetters }) {
			return nil
		}
		var op machine.Op
		if _, err := parse(args, &op); err != nil {
			return nil
		}
		dlq := deadLettersOf(&op)
		if dlq == nil {
			return nil
		}
		return []KeyRef{{op.Key, KeyAccess}, {dlq, KeyInsert}}
	}
}
