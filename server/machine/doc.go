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
// A long reply is cut, and its rest is written later (streams/longreply.go), from images like those
// of a snapshot.
//
// Nothing here locks: a Machine and its unfinished Image belong to the goroutine that holds the
// executor's lock. What Take returns belongs to the caller, who may encode it without the lock.
//
// # Images and snapshots
//
// An image is a value as it was at one moment. Another goroutine can read it without the lock while
// the value goes on changing. Making one is cheap, because it shares the parts of the value, which
// are copied on write. For that, a value has a counter called its epoch, and each part records the
// epoch in which it was made. Each image or copy raises the value's epoch. A writer changes parts
// of the current epoch in place, and copies older parts first, because an image may share them.
//
// A snapshot begins with [Machine.Freeze]. From then on, the machine adds each key to the snapshot
// before the key's first change. A walk between the rounds adds the other keys, 256 at a time. Keys
// of up to 4 KiB are encoded at once. Larger ones become images, which are encoded later without
// the lock. A leader's state may contain uncommitted changes, so the node keeps its snapshot only
// once they are committed.
//
// A long reply can be finished from an image only if its length is known without walking the data,
// because the protocol sends the length first. So XREAD with MAXSIZE, XAUTOCLAIM and XREADGROUP
// with CLAIM write their whole reply at once.
//
// # Long commands
//
// A command on very many elements must not keep the lock until it is done. It runs in one of three
// ways, which the field Long in the row of its op chooses (see [LongSpec]).
//
// In pieces: [Machine.InPieces] divides the command into smaller ops that a client could have sent,
// and other commands run in between. So replay and replicas see nothing special. These commands run
// in pieces: XREADGROUP, XACK, XACKDEL, XNACK, XDELIVERY, XCLAIM, XREDRIVE, XDEL, XDELEX, XTRIM
// with DELREF (but not ACKED), XPENDING over a range, DEL, UNLINK, EXISTS, TOUCH, SPOP, ZPOPMIN,
// ZPOPMAX, ZMOVE, KEYS, XQUEUES, XTRACE, and reads with FILTER.
//
// Aside: a goroutine computes the reply from images, without the lock. This suits commands that
// only read, such as DUMP, SORT, SUNION and LCS.
//
// With a draft: a write that must be atomic first computes its result aside, as a [Draft]. The
// STORE forms, BITOP, ZREMRANGEBYSCORE and RESTORE do so. Other clients may change the sources
// meanwhile. The draft finds their changes in the parts that its image no longer shares with the
// value, and catches up with them. When no changes are left, the op is carried out and takes the
// draft as its result. The op is alone in its log entry, so that replicas can make a draft too.
// SORT, BITOP, and GEOSEARCHSTORE with COUNT cannot catch up, and begin again instead. If their
// source has changed three times, they run in one step.
//
// Deleting a block, group, stream or database needs none of this, because it takes constant time.
// So does a change of policies. The machine applies it to a stream at the stream's next access, and
// to the remaining streams between commands (rollout.go). The change always takes effect as of the
// time of its op. So all replicas have the same digest, however far each has come.
//
// # Lists of all streams
//
// Metrics and XQUEUES need the totals of all streams, and the few streams that are furthest behind.
// They walk the database with a [Ranking]. Two caches make that walk cheap for idle streams.
//
// A small idle stream is stored packed, as bytes. Spare bits of its table entry contain a [Sketch]:
// its counts, and upper bounds for its backlog and for its trouble, as XQUEUES reports it. The walk
// unpacks the stream only if these bounds may put it on the list, or if the metrics need more than
// the sketch has. They do if the stream has retries, trouble, or groups with different backlogs
// (streams/waiting.go).
//
// A database also remembers its last eight questions, each an order, a pattern and a user. For each
// question and each range of about 256 keys, it keeps a [Summary] with the range's totals and its
// best rank. The walk uses the summary and skips the range, unless a stream in it has changed, has
// expired, has got into trouble by its age, or may enter the list.
package machine
