package streams

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Fields that are appended to an entry when it becomes a dead letter.
const (
	deadStream     = stream.LetterField
	deadGroup      = "dlq-group"
	deadConsumer   = "dlq-consumer"
	deadID         = "dlq-id"
	deadDeliveries = "dlq-deliveries"
	deadReason     = "dlq-reason"
	deadAt         = "dlq-at"
	deadError      = "dlq-error" // only if a worker has reported one
	deadFields     = 7           // how many fields are always added
)

// bury makes p a dead letter: p leaves the group and is appended to the dead-letter stream. It
// returns false if p stays pending, because that stream cannot take it, or because p is already a
// dead letter of another stream.
func (l *lifeOf) bury(p *groups.Pending, reason string) bool {
	l.lone = false
	if l.rules.DeadLetters == "" {
		return false
	}
	find := finder{s: l.o.Stream}
	if !find.find(p.ID) {
		l.lose(p.ID)
		return true
	}
	if !l.addLetter(p, find.c.Fields(nil), reason) {
		return false
	}
	l.leave(p.ID)
	shrink(l.m, l.o)
	return true
}

// addLetter appends the dead letter of p, which has these fields, to the dead-letter stream. It
// reports whether that stream has taken it.
func (l *lifeOf) addLetter(p *groups.Pending, fields [][]byte, reason string) bool {
	from, dead := field.Get(fields, deadStream)
	if dead && string(from) != string(l.key) && (!l.rules.OwnDeadLetters || !l.op.Improved(machine.Strict, 3)) {
		l.lone = true
		l.trouble("'" + p.ID.String() + "' is a dead letter already. XGROUP CFGSET key group DLQ key names a stream for it")
		return false
	}
	key, to, ok := l.letterStream()
	if !ok {
		return false
	}
	if reason == reasonExpired && circles(fields, key) && l.op.UseLevel4() {
		l.lone = true
		l.trouble("'" + p.ID.String() + "' has expired in '" + string(key) + "' before, and would loop for ever")
		return false
	}
	messageBytes := fieldBytes(fields)
	owner := []byte(nil)
	if p.Owner != nil {
		owner = p.Owner.Name()
	}
	fields = append(fields,
		[]byte(deadStream), l.key, []byte(deadGroup), l.g.Name(), []byte(deadConsumer), owner, []byte(deadID), []byte(p.ID.String()),
		[]byte(deadDeliveries), strconv.AppendInt(nil, p.Count, 10), []byte(deadReason),
		[]byte(reason), []byte(deadAt), strconv.AppendInt(nil, l.op.AtMS, 10))
	if failure := l.g.LastError(p.ID); failure != "" {
		fields = append(fields, []byte(deadError), []byte(failure))
	}
	if !l.takeLetterRoom(p.ID, to, messageBytes, fieldBytes(fields)) {
		l.trouble("memory is short. Redrive or delete letters of '" + string(key) + "', or give the server more memory")
		return false
	}
	if !addNow(l.m, l.op, key, to, fields, stream.Terms{}) {
		l.lone = !storable(fields)
		l.trouble("'" + string(key) + "' has no room for entries")
		return false
	}
	l.g.Counters().DeadLetters++
	l.note(stream.Buried, p)
	l.m.Event(l.op.DB, 't', "xdeadletter", l.key)
	return true
}

// letterStream returns the key of the dead-letter stream and the stream, which is nil if it does
// not exist yet. ok is false if that key cannot take dead letters.
func (l *lifeOf) letterStream() (key []byte, to *machine.Object, ok bool) {
	key = []byte(l.rules.DeadLetterKey(string(l.key)))
	if !l.rules.OtherSlot && machine.Slot(key) != machine.Slot(l.key) {
		l.trouble("'" + string(key) + "' may be in another shard. XGROUP CFGSET key group DLQ key names another stream")
		return key, nil, false
	}
	if to, ok = target(l.m, l.op, l.o, key); !ok {
		l.trouble("'" + string(key) + "' is not a stream that can take them")
		return key, nil, false
	}
	return key, to, true
}

// target returns the stream at key, to which the stream `from` is about to add an entry. The stream
// is nil if it does not exist. ok is false if the key has another type, or is `from` itself, which
// must stay for the rest of the op even if it has expired. It is also false if a split has left the
// key to another shard.
func target(m *machine.Machine, op *machine.Op, from *machine.Object, key []byte) (to *machine.Object, ok bool) {
	if string(key) == from.Key() {
		return nil, false
	}
	if own := m.Slots(); own != nil && !own.Has(machine.Slot(key)) {
		return nil, false
	}
	to = m.Unexpired(op, key)
	return to, to == nil || to.Type() == machine.TypeStream
}

func (l *lifeOf) trouble(why string) {
	if !l.again {
		trouble(l.m, l.key, "dead letters stay in the group: "+why)
	}
}

// checkDeadLetters returns an error if op sets a DLQ that cannot take dead letters now. Ops that
// are read from the log (Known is 0) were accepted before and are not checked.
func checkDeadLetters(m *machine.Machine, op *machine.Op) error {
	if op.Known == 0 {
		return nil
	}
	pairs, _ := optionsOf(op)
	for i := 0; i+1 < len(pairs); i += 2 {
		pattern := string(pairs[i+1])
		if string(pairs[i]) != policy.DeadLetters.String() || pattern == policy.Default {
			continue
		}
		if op.Kind != machine.XPolicySet {
			pattern = policy.DeadLetterKey(pattern, string(op.Key))
		} else if strings.Contains(pattern, "*") {
			continue // each stream has a dead-letter stream of its own
		}
		if why := noGrave(m, op, []byte(pattern)); why != "" {
			return resp.Error(fmt.Sprintf("ERR DLQ cannot be '%.128s': %s", resp.Printable(pattern, ""), why)).Safe()
		}
	}
	return nil
}

// noGrave returns why the stream at key cannot take dead letters, "" if it can. The key need
// not exist.
func noGrave(m *machine.Machine, op *machine.Op, key []byte) string {
	o := m.UnexpiredAt(op.DB, key, op.AtMS)
	switch {
	case o == nil:
	case o.Type() != machine.TypeStream:
		return "that key is a " + o.Type().String() + ". It takes a stream, or a key that does not exist"
	case o.Stream.LastID() == stream.MaxID:
		return "that stream has no ids left"
	}
	return ""
}

// deadLetter is an entry of a dead-letter stream.
type deadLetter struct {
	fields        [][]byte // fields of the original entry
	stream, group []byte   // where the entry was pending; nil: not a dead letter
	id            stream.ID
	failure       []byte // dlq-error
}

// readDeadLetter splits the fields that bury has put together. If the entry is not a dead letter,
// the result's stream field is nil.
func readDeadLetter(fields [][]byte) deadLetter {
	own := len(fields) - 2*deadFields
	var failure []byte
	if own >= 2 && string(fields[own]) != deadStream && string(fields[len(fields)-2]) == deadError {
		own, failure = own-2, fields[len(fields)-1]
	}
	if own < 0 || string(fields[own]) != deadStream {
		return deadLetter{fields: fields}
	}
	letter := deadLetter{fields: fields[:own], stream: fields[own+1], failure: failure}
	letter.group, _ = field.Get(fields[own:], deadGroup)
	text, _ := field.Get(fields[own:], deadID)
	id, ok := stream.ParseID(text, 0)
	if !ok || letter.group == nil {
		return deadLetter{fields: fields}
	}
	letter.id = id
	return letter
}

// letterToMove is readDeadLetter for an XREDRIVE. Below feature level 4, an entry that ends with
// dlq-error is no dead letter.
func letterToMove(op *machine.Op, fields [][]byte) deadLetter {
	letter := readDeadLetter(fields)
	if len(fields)-len(letter.fields) > 2*deadFields && !op.MayCorrect() {
		return deadLetter{fields: fields}
	}
	return letter
}

// letterAt returns the entry under c if it is a dead letter. It is quick for other entries.
func letterAt(c *stream.Cursor) (letter deadLetter, ok bool) {
	if c.NumFields() < 2*deadFields || !c.HasField(deadStream) {
		return letter, false
	}
	letter = readDeadLetter(c.Fields(nil))
	return letter, letter.stream != nil
}

// circles reports whether an entry came from the stream at key by expiring, directly or through
// other streams. If it expired back into that stream, it would loop and grow for ever.
func circles(fields [][]byte, key []byte) bool {
	for {
		letter := readDeadLetter(fields)
		if reason, _ := field.Get(fields[len(letter.fields):], deadReason); string(reason) != reasonExpired {
			return false
		}
		if string(letter.stream) == string(key) {
			return true
		}
		fields = letter.fields
	}
}
