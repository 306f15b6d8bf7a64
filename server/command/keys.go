package command

import "github.com/streamd/streamd/resp"

// Errors of finding keys in arguments.
const (
	errNoKeys     resp.Error = "ERR The command has no key arguments"
	errKeysHidden resp.Error = "ERR Invalid arguments specified for command"
)

// keyAt is one key at index.
func keyAt(index int, f KeyFlags) []KeySpec {
	return []KeySpec{{Index: index, Step: 1, Flags: f}}
}

// keysFrom are keys from index to the end, every step arguments.
func keysFrom(index, step int, f KeyFlags) []KeySpec {
	return []KeySpec{{Index: index, Last: -1, Step: step, Flags: f}}
}

// keysAfter are the first half of what follows keyword.
func keysAfter(keyword string, startFrom int, f KeyFlags) []KeySpec {
	return []KeySpec{{Keyword: keyword, StartFrom: startFrom, Last: -1, Step: 1, Limit: 2, Flags: f}}
}

// noted adds a note to specs.
func noted(specs []KeySpec, notes string) []KeySpec {
	specs[0].Notes = notes
	return specs
}

// KeyRef is a key of a command and what the command does with it.
type KeyRef struct {
	Key   []byte
	Flags KeyFlags
}

// KeysOf appends the keys that a command with args touches to dst, in the order of the arguments. It fails when the
// arguments do not show them; args have passed the arity check.
func (s *Spec) KeysOf(args [][]byte, dst [][]byte) ([][]byte, error) {
	return appendKeys(s, args, dst, func(key []byte, _ KeyFlags) []byte { return key })
}

// KeyRefsOf is KeysOf with what is done to each key, for COMMAND GETKEYSANDFLAGS.
func (s *Spec) KeyRefsOf(args [][]byte, dst []KeyRef) ([]KeyRef, error) {
	return appendKeys(s, args, dst, func(key []byte, does KeyFlags) KeyRef { return KeyRef{key, does} })
}

// appendKeys appends what a function makes of each key and of what is done to it.
func appendKeys[T any](s *Spec, args [][]byte, dst []T, of func(key []byte, does KeyFlags) T) ([]T, error) {
	for i := range s.Keys {
		ks := &s.Keys[i]
		if ks.Flags&KeyNotKey != 0 {
			continue
		}
		first, end, err := ks.span(args)
		if err != nil {
			return dst, err
		}
		does := ks.does(args)
		for at := first; at < end; at += ks.Step {
			dst = append(dst, of(args[at], does))
		}
	}
	return dst, nil
}

// span returns where the keys stand: from first, before end.
func (ks *KeySpec) span(args [][]byte) (first, end int, err error) {
	if ks.Span != nil {
		first, end = ks.Span(args)
		return first, end, nil
	}
	if ks.Find != nil {
		if first = ks.Find(args); first > 0 {
			end = first + 1
		}
		return first, end, nil
	}
	if ks.Keyword != "" {
		first = streamsAt(args) + 1
		if rest := len(args) - first; first > 0 && rest > 0 && rest%ks.Limit == 0 {
			return first, first + rest/ks.Limit, nil
		}
		return 0, 0, errKeysHidden
	}
	if ks.Counted {
		n, ok := int64(0), false
		if ks.Index < len(args) {
			n, ok = resp.ParseInt(args[ks.Index])
		}
		if first = ks.Index + 1; !ok || n < 0 || n > int64((len(args)-first)/ks.Step) {
			return 0, 0, errKeysHidden
		}
		return first, first + int(n)*ks.Step, nil
	}
	end = ks.Index + ks.Last + 1
	if ks.Last < 0 {
		end = len(args) + ks.Last + 1
	}
	if ks.Index == len(args) && ks.Index > 1 && ks.Last == -1 { // PFMERGE without a source
		return 0, 0, nil
	}
	if ks.Index >= len(args) || end > len(args) || (end-ks.Index)%ks.Step != 0 && ks.Last < 0 {
		return 0, 0, errKeysHidden
	}
	return ks.Index, end, nil
}

// streamsAt walks the options of XREAD and XREADGROUP as their parser does, because a group or a count may be spelled
// STREAMS; it returns where STREAMS stands, -1 if the options are wrong.
func streamsAt(args [][]byte) int {
	for c := ReadArgs(args, 1); c.More(); {
		word, values := readOption(c.args[c.at])
		if word == "" || !c.Keyword(word, values) {
			return -1
		}
		if word == "STREAMS" {
			return c.at - 1
		}
		c.at += values
	}
	return -1
}

// readOption returns the only option of XREAD and XREADGROUP that word may be, and how many values it has; for STREAMS, how many
// there are at least. A cluster looks for the keys of every such command, so it does not compare with all of them.
func readOption(word []byte) (option string, values int) {
	if len(word) < 5 {
		return "", 0
	}
	first, second := word[0]|0x20, word[1]|0x20
	switch {
	case len(word) == 7 && first == 's':
		return "STREAMS", 1
	case len(word) == 7:
		return "MAXSIZE", 1
	case len(word) == 8:
		return "MAXCOUNT", 1
	case first == 'f':
		return "FILTER", 1
	case first == 'g':
		return "GROUP", 2
	case first == 'b':
		return "BLOCK", 1
	case first == 'w':
		return "WITHRECEIPTS", 0
	case first == 'n':
		return "NOACK", 0
	case second == 'o':
		return "COUNT", 1
	}
	return "CLAIM", 1
}

// does tells what a command with args does with its keys.
func (ks *KeySpec) does(args [][]byte) KeyFlags {
	switch {
	case ks.Flags&KeyVariable == 0:
		return ks.Flags &^ KeyIncomplete
	case ks.Flags&KeyDelete == 0:
		return setKeyFlags(args)
	}
	if c := ReadArgs(args, 2); valueCondition(&c) != 0 { // DELEX, which reads the value then
		return KeyRW | KeyDelete
	}
	return KeyRM | KeyDelete
}

// setKeyFlags tells what SET does with its key: GET and the conditions on the value read it.
func setKeyFlags(args [][]byte) KeyFlags {
	for c := ReadArgs(args, 3); c.More(); {
		switch {
		case c.Keyword("GET", 0), c.Keyword("IFEQ", 1), c.Keyword("IFNE", 1), c.Keyword("IFDEQ", 1), c.Keyword("IFDNE", 1):
			return KeyRW | KeyAccess | KeyUpdate
		default:
			c.at++
		}
	}
	return KeyOW | KeyUpdate
}
