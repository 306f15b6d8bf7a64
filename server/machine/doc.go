// Package machine is the state machine: the keyspace, and every change to it.
//
//	Op ──▶ Apply ──▶ reply, Result, events       the same for live traffic, replay and followers
//	Op ──▶ Query ──▶ reply                       changes nothing
//
// Apply is a function of (state, op): no clock, no randomness, no I/O, no map order. The op brings the
// time, and the decision that a key has expired. An op that fails changes nothing.
//
// # Types
//
// Each type of value has a package of its own, such as server/machine/list. It has the value, the ops
// and queries of the type, and one row for each of them. It imports this package, and package types
// registers it here. Parsing and the log depend on the kinds of ops, their flags and the names of
// their numbers, so all of these stand here: in kind_*.go, flags.go and numbers*.go.
//
// The keyspace has two kinds of values itself, because it packs and freezes them: the texts of
// strings (text.go) and the bodies of streams (streambody.go). What these types do is in packages
// strings and streams.
//
// An op is a function like this one, for a command that adds texts to a list:
//
//	func applyPush(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
//		o, l, err := machine.ItemsAt[*List](m, op.DB, op.Key) // look: may the op fail?
//		if err != nil {
//			return machine.Refuse(w, err)
//		}
//		if o == nil {
//			l = New()
//			m.Create(op.DB, op.Key, machine.TypeList, l)
//		} else {
//			m.WillChange(o) // from here on nothing may fail
//		}
//		l.Push(limitOf(m), false, op.Args...)
//		w.Int(int64(l.Len())) // w is nil in replay, and then does nothing
//		m.Changed(op.DB, op.Key, machine.Dirty|machine.Ready)
//		m.Event(op.DB, 'l', "rpush", op.Key)
//		return machine.Changed // so the op is logged
//	}
//
// An op that takes elements out ends with Machine.Shrunk, which deletes the key if none is left.
//
// # Files
//
// Op (op.go) and Kind are the contract with the packages that parse commands. The codec (codec.go)
// turns ops into bytes of the log and back (docs/internals/format/ops.md). Freeze (snapshot.go) takes an image
// of the whole state without a pause:
//
//	Freeze ─▶ Step, Take … under the lock, between rounds ─▶ Encoder on another goroutine ─▶ docs/internals/format/state.md
//
// A long reply is cut, and its rest is written later (longreply.go), from images like those of a
// snapshot.
//
// Nothing here locks: a Machine and its unfinished Image belong to the goroutine that holds the
// executor's lock. What Take returns belongs to the caller, who may encode it without the lock.
package machine
