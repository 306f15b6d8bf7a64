package inspect

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strconv"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The log stores an XADD with its `*` and its time, and later commands refer to the resulting id.
// `TIME-*` generates the same id again.

// keepID is a script that adds an entry under its old id. If the stream refuses that id, the script
// adds the entry under a new one and answers an error, because redis-cli --pipe shows only errors.
// ARGV has the index of the id in ARGV, the producer and the token of IDMP, then the command.
const keepID = `local at, lost = tonumber(ARGV[1]), nil
local id = redis.pcall(unpack(ARGV, 4))
if type(id) == 'table' then
  lost, ARGV[at] = ARGV[at], '*'
  id = redis.call(unpack(ARGV, 4))
end
if id and ARGV[2] ~= '' then redis.pcall('XIDMPRECORD', KEYS[1], ARGV[2], ARGV[3], id) end
if id and lost then
  return redis.error_reply('NEWID the entry ' .. lost .. ' of ' .. KEYS[1] .. ' was added as ' .. id)
end
return id`

const (
	idempotent = machine.AddIdmp | machine.AddIdmpAuto
	delaying   = machine.AddDelay | machine.AddAt

	// overdueMS is the new delay of an entry that is due by now. If it arrived at once, its new id
	// would rule out the old ids of the entries after it.
	overdueMS = 10_000
	// maxScriptWords bounds the commands that go through keepID: a script has a limited stack.
	maxScriptWords = 100_000
)

func adds(op *machine.Op) bool { return op.Kind == machine.XAdd || op.Kind == machine.XAckAdd }

// addedFields returns the fields and values of an XADD or XACKADD.
func addedFields(op *machine.Op) [][]byte {
	if op.Kind == machine.XAckAdd {
		return op.Args[3:] // after the stream, the group and the consumer
	}
	return op.Args
}

// writeAddition writes an XADD or XACKADD whose id the server has made. It changes op.
func (c *commandWriter) writeAddition(op *machine.Op) {
	dueMS := op.N[machine.AddDueMS]
	if op.Flags&machine.AddDelay != 0 {
		dueMS += op.ClockMS()
	}
	switch delayed := op.Flags&delaying != 0 && dueMS > op.ClockMS(); {
	case delayed && dueMS > c.nowMS+overdueMS:
		op.Flags, op.N[machine.AddDueMS] = op.Flags&^delaying|machine.AddAt, dueMS
	case delayed:
		op.Flags, op.N[machine.AddDueMS] = op.Flags&^delaying|machine.AddDelay, overdueMS
		c.note(op, "delayed entries that are due by now are added in 10 seconds, with new ids")
	case len(op.Name) > 0:
		c.note(op, "entries with UNIQUE get new ids, and so do all after them")
	case op.Kind == machine.XAckAdd && op.Flags&idempotent != 0:
		c.note(op, "entries of XACKADD with IDMP get new ids, and so do all after them")
	case len(op.Args) > maxScriptWords:
		c.note(op, "entries with very many fields get new ids, and so do all after them")
	default:
		c.writeWithOldID(op)
		return
	}
	c.request(wordsOf(op)...)
}

func (c *commandWriter) writeWithOldID(op *machine.Op) {
	if c.script == "" {
		c.script = fmt.Sprintf("%x", sha1.Sum([]byte(keepID)))
		c.request("SCRIPT", "LOAD", keepID)
	}
	id := strconv.FormatInt(op.AtMS, 10) + "-*"
	if op.AtMS == c.gapMS {
		c.note(op, "if entries "+id+" were lost in the damage, later entries of that millisecond get their ids: "+
			"check these by hand")
	}
	fields, token := addedFields(op), op.IdempotentID()
	if op.Flags&machine.AddIdmpAuto != 0 {
		token = stream.AutoIdentity(nil, fields)
	}
	op.Flags &^= idempotent | delaying // both need `*`
	argv := slices.Concat([]string{"", string(op.Producer()), string(token)}, wordsOf(op))
	at := len(argv) - len(fields) // Lua counts from 1
	argv[0], argv[at-1] = strconv.Itoa(at), id
	keys := []string{string(op.Key)}
	if op.Kind == machine.XAckAdd {
		keys = append(keys, string(op.Args[0]))
	}
	c.request(slices.Concat([]string{"EVALSHA", c.script, strconv.Itoa(len(keys))}, keys, argv)...)
}

// repeats reports whether op is an idempotent XADD that added nothing, because it repeated an
// earlier one of the segment. It must see all ops in order, each with its encoding.
func (c *commandWriter) repeats(op *machine.Op, encoded []byte) bool {
	m := c.producers
	duplicates := func() int64 {
		if op.DB < m.Databases() {
			if o := m.StreamAt(op.DB, op.Key); o != nil {
				return o.Stream.Idmp().Duplicates()
			}
		}
		return 0
	}
	switch op.Kind {
	case machine.XAdd:
		if op.Flags&idempotent != 0 {
			before := duplicates()
			return m.Replay(encoded) == nil && duplicates() > before
		}
	case machine.Del, machine.Expire, machine.ExpireAt, machine.Rename, machine.Move, machine.SwapDB,
		machine.FlushDB, machine.FlushAll, machine.XGroupCreate, machine.XCfgSet, machine.SetParams:
		_ = m.Replay(encoded) // an op is refused if its key is from before the segment
	}
	return false
}
