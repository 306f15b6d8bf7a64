package command

import (
	"bytes"
	"slices"
	"testing"

	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/machine"
)

// keysIn returns the keys that an op uses.
func keysIn(op *machine.Op) [][]byte {
	var keys [][]byte
	switch op.Kind {
	case machine.XPolicySet, machine.XPolicyDel, machine.XPolicyList, machine.Keys, machine.Scan, machine.RandomKey, machine.DBSize:
		return nil
	case machine.Del, machine.Exists, machine.Touch, machine.MGet, machine.XRead, machine.XReadGroup:
		keys = op.Args
	case machine.MSet:
		for i := 0; i < len(op.Args); i += 2 {
			keys = append(keys, op.Args[i])
		}
	case machine.Rename, machine.Copy:
		keys = [][]byte{op.Key, op.Group}
	default:
		if op.Key != nil {
			keys = append(keys, op.Key)
		}
	}
	if op.Kind == machine.XRedrive && op.Flags&machine.RedriveTo != 0 {
		keys = append(keys, op.Group)
	}
	if dlq := deadLettersOf(op); dlq != nil {
		keys = append(keys, dlq)
	}
	return keys
}

// checkNeeds checks that a command needs a right to each key of op, wherever that key is in args.
func checkNeeds(t *testing.T, s *Spec, args [][]byte, op *machine.Op) {
	t.Helper()
	var need acl.Need
	s.needKeys(args, &need)
	for _, key := range keysIn(op) {
		if !slices.ContainsFunc(need.Keys, func(k acl.Key) bool { return bytes.Equal(k.Name, key) }) {
			t.Errorf("%s %q is about %q, and nobody asks whether the user may", s.Name, args, key)
		}
	}
}

// TestKeysOfOptions checks the permissions that a command needs for keys in its options.
func TestKeysOfOptions(t *testing.T) {
	table := NewTable()
	for _, test := range []struct{ command, want string }{
		{"XREDRIVE dead", "dead:RW"},
		{"XREDRIVE dead COUNT 5 TO jobs", "dead:RW jobs:W"},
		{"XREDRIVE dead REASON to COUNT 5", "dead:RW"},
		{"XREDRIVE dead GROUP TO TO jobs", "dead:RW jobs:W"},
		{"XREDRIVE dead IDS 3 1-0 2-0 3-0 TO jobs", "dead:RW jobs:W"},
		{"XGROUP CREATE s g $", "s:W"},
		{"XGROUP CREATE s g $ DLQ failed", "s:W s:R failed:W"},
		{"XGROUP CREATE s DLQ $ MKSTREAM DLQ {*}:x", "s:W s:R {s}:x:W"},
		{"XGROUP CFGSET s DLQ MAXDELIVER 5 DLQ failed", "s:W s:R failed:W"},
		{"XGROUP CFGSET s g DLQ default", "s:W"},
		{"XREADGROUP GROUP STREAMS c COUNT 1 STREAMS s q > >", "s:R q:R"},
		{"XREAD COUNT STREAMS STREAMS s 0", "s:R"},
		{"COPY a b", "a:R b:W"},
		{"RENAME a b", "a:RW b:W"},
		{"SET k GET", "k:W"},
		{"SET k v GET", "k:RW"},
		{"SET k v IFEQ x", "k:RW"},
		{"XLEN s", "s:"},
	} {
		args := bytes.Split([]byte(test.command), []byte(" "))
		s, err := table.Find(args)
		if err != nil {
			t.Fatal(err)
		}
		var need acl.Need
		s.needKeys(args, &need)
		var got []byte
		for _, k := range need.Keys {
			got = append(append(append(got, ' '), k.Name...), ':')
			if k.Reads {
				got = append(got, 'R')
			}
			if k.Writes {
				got = append(got, 'W')
			}
		}
		if string(bytes.TrimSpace(got)) != test.want {
			t.Errorf("%s: %s, want %s", test.command, got, test.want)
		}
	}
}
