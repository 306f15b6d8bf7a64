package machine

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
)

// Errors of RESTORE.
const (
	errBusyKey  resp.Error = "BUSYKEY Target key name already exists."
	errEnvelope resp.Error = "ERR DUMP payload version or checksum are wrong"
	errBadData  resp.Error = "ERR Bad data format"
)

// notRestored is the answer to a payload that rdb.Decode refused. MIGRATE hands it on for one of thousands of keys, so it begins with
// Redis's words, which clients may look for, and then names the key.
func notRestored(key []byte, err error) resp.Error {
	var unknown rdb.UnknownError
	var kind rdb.TypeError
	switch {
	case errors.As(err, &unknown):
		return errEnvelope + resp.Error(fmt.Sprintf(": '%s' has type %d of version %d, which this server does not know",
			shownKey(key), unknown.Kind, unknown.Version))
	case errors.As(err, &kind):
		return errBadData + resp.Error(fmt.Sprintf(": '%s' is %s, which cannot be restored here", shownKey(key), string(kind)))
	case errors.Is(err, rdb.ErrChecksum):
		return errEnvelope
	}
	return errBadData + resp.Error(fmt.Sprintf(": the payload for '%s' is malformed", shownKey(key)))
}

// notYetRestored is the answer to a sound payload that some node cannot read. It is not Unusable,
// so that an import or a switch without the key fails.
func notYetRestored(key []byte) resp.Error {
	return errBadData + resp.Error(fmt.Sprintf(
		": the payload for '%s' needs feature level 8 on all nodes: upgrade them, and copy it again", shownKey(key)))
}

// Unusable reports whether an error reply of RESTORE says that the value is damaged or belongs to a
// module.
func Unusable(reply string) bool {
	return reply == string(errEnvelope) || strings.HasPrefix(reply, string(errBadData)) &&
		(strings.HasSuffix(reply, "' is malformed") || strings.HasSuffix(reply, " module's type, which cannot be restored here"))
}

// shownKey cuts a long key: MIGRATE takes no error above 1 KiB.
func shownKey(key []byte) []byte {
	const most = 256
	if len(key) <= most {
		return key
	}
	return append(bytes.Clone(key[:most]), "..."...)
}

func (m *Machine) queryDump(op *Op, w *resp.Writer) Result {
	o := m.Lookup(op.DB, op.Key)
	if o == nil {
		m.Miss(op.DB, op.Key)
		w.Null()
		return 0
	}
	m.Touch(o)
	if w.Full() && w.Lends && mayDumpLate(o) {
		w.Buf = append(w.Buf, '$') // a gap cannot begin a reply
		w.PutOff(&lateDump{o.freeze(op.DB)})
		return 0
	}
	f := o.view(op.DB)
	if m.undelays(o, op) {
		f.undelay(m.readMS, m.NodeLimits())
	}
	payload, err := f.payload(&m.params, op.Flags)
	return answerPayload(w, payload, err)
}

// maxLateDumpBytes bounds the value of a lateDump, whose payload is sent in one piece.
const maxLateDumpBytes = 64 << 10

// mayDumpLate reports whether a lateDump of o saves memory, and cannot fail.
func mayDumpLate(o *Object) bool {
	switch o.kind {
	case TypeString, TypeHash, TypeList, TypeSet, TypeZSet:
		return o.counted > frozenBytes && o.counted < maxLateDumpBytes
	default:
		return false
	}
}

// lateDump makes a payload when it is sent, so that a long transaction copies no value.
type lateDump struct{ value Frozen }

// Append writes the bulk string behind its first byte.
func (d *lateDump) Append(w *resp.Writer, _ int) (more bool) {
	payload, _ := d.value.payload(nil, 0)
	w.Buf = fmt.Appendf(w.Buf, "%d\r\n%s\r\n", len(payload), payload)
	return false
}

// payload returns the answer of a Dump with these flags.
func (f *Frozen) payload(p *Params, flags Flags) ([]byte, error) {
	switch {
	case flags&WholeStream == 0 || f.kind != TypeStream:
		return valueTypes[f.kind].dump(f, p)
	case f.stream.SizeBytes() > 2*MaxStringBytes || f.stream.AllDiskBytes() > MaxStringBytes:
		return nil, resp.ErrStringTooLong // finding that out by writing it may take seconds
	}
	return rdb.EncodeWhole(f.stream, f.groups), nil
}

func answerPayload(w *resp.Writer, payload []byte, err error) Result {
	switch {
	case err != nil:
		return Refuse(w, err)
	case len(payload) > MaxStringBytes:
		return Refuse(w, resp.ErrStringTooLong)
	}
	w.BulkLater(payload)
	return 0
}

// Aside returns what answers a query that is about very many elements, nil if op is anything else. It works on images, which takes long and needs no lock,
// and then returns what writes the reply.
func (m *Machine) Aside(op *Op, nowMS int64) func() (answer func(*resp.Writer)) {
	m.readMS = nowMS
	if aside := longSpecs[op.Kind].Aside; aside != nil {
		return aside(m, op)
	}
	return nil
}

func (m *Machine) longDump(op *Op) func() (answer func(*resp.Writer)) {
	if !m.IsLong(op) {
		return nil
	}
	o := m.Lookup(op.DB, op.Key)
	m.Touch(o)
	f, p, flags := o.freeze(op.DB), m.params, op.Flags
	undelays, nowMS, limits := m.undelays(o, op), m.readMS, m.NodeLimits()
	return func() func(*resp.Writer) {
		if undelays {
			f.undelay(nowMS, limits)
		}
		payload, err := f.payload(&p, flags)
		return func(w *resp.Writer) { answerPayload(w, payload, err) }
	}
}

// restoreNeeds is the OpSpec.Needs of RESTORE. Release 0.1.0 has only strings and streams.
func restoreNeeds(op *Op) int {
	if len(op.Args) > 0 && op.Flags&WholeStream != 0 {
		return wholeNeeds(op.Args[0])
	}
	if len(op.Args) > 0 && rdb.IsCollection(op.Args[0]) {
		return 2
	}
	return 1
}

// wholeNeeds returns the feature level that a node needs to read a payload of rdb.EncodeWhole.
func wholeNeeds(payload []byte) int {
	v, err := rdb.DecodeWhole(payload)
	if err != nil {
		return 1 // Apply refuses it
	}
	level := v.Stream.Options().Level()
	if v.Stream.Idmp().Dated() {
		level = max(level, 6)
	}
	if v.Groups.Keeping() != (groups.Keeping{}) {
		level = max(level, 7)
	}
	v.Groups.Ascend(func(g *groups.Group) bool {
		level = max(level, g.Options().Level())
		return true
	})
	return level
}

// applyRestore is RESTORE. The payload is in the log as it came, so what it means never changes.
func (m *Machine) applyRestore(op *Op, w *resp.Writer) Result {
	old := m.Lookup(op.DB, op.Key)
	if old != nil && op.Flags&(RestoreReplace|RestoreJoin) == 0 {
		return Refuse(w, errBusyKey)
	}
	if op.Err != nil {
		return Refuse(w, op.Err)
	}
	if old == nil && op.Flags&WholeStream == 0 && m.restoreSmall(op) {
		w.OK()
		return Changed
	}
	v, ok := m.Drafted(op).(*restored)
	if !ok {
		v = m.restorePlan(op).value()
	}
	// An op from a log has succeeded, perhaps only with the reading of an earlier release.
	early := v.short && !op.Improved(RestoreShort, 8)
	if early || v.err != nil && op.Known == 0 {
		v = m.restorePlan(op).read(rdb.DecodeWithoutShortLengths)
	}
	if v.err != nil && early {
		return Refuse(w, notYetRestored(op.Key))
	}
	if v.err != nil {
		return Refuse(w, notRestored(op.Key, v.err))
	}
	if v.more != nil {
		return m.join(op, old, v.more, w)
	}
	w.OK()
	if op.N[DeadlineMS] != 0 && op.N[DeadlineMS] <= op.AtMS {
		return m.Lapse(op, old)
	}
	return m.placeRestored(op, v.value, old, op.Flags&WholeStream != 0)
}

// placeRestored gives o the key and the deadline of op. whole says that o is a stream with all of
// its state.
func (m *Machine) placeRestored(op *Op, o, old *Object, whole bool) Result {
	o.key, o.deadlineMS = string(op.Key), op.N[DeadlineMS]
	if whole {
		// As for a stream from a snapshot, no rule of a group is new, so running timeouts go on.
		atMS := m.atMS
		m.atMS = 0
		streams().Govern(m, o)
		m.atMS = atMS
		streams().Refit(m, o)
	}
	blessed := old != nil && m.isBlessed(old)
	m.place(op.DB, o, old, "restore")
	m.blessIf(blessed, o)
	o.usedS = uint32(max(int64(m.nowS)-op.N[RestoreIdleS], 0))
	return Changed
}

// join carries out a RESTORE with JOIN for a key that exists. The key keeps its deadline.
func (m *Machine) join(op *Op, o *Object, v *rdb.Value, w *resp.Writer) Result {
	if o.kind != kindOfPayload(v) {
		return Refuse(w, resp.ErrWrongType)
	}
	if err := valueTypes[o.kind].join(m, o, v); err != nil {
		return Refuse(w, err)
	}
	w.OK()
	m.Changed(op.DB, op.Key, o.came())
	m.Event(op.DB, 'g', "restore", op.Key)
	o.usedS = uint32(max(int64(m.nowS)-op.N[RestoreIdleS], 0))
	return Changed
}

// kindOfPayload returns the type of what RESTORE brings.
func kindOfPayload(v *rdb.Value) ValueType {
	switch v.Type {
	case rdb.List:
		return TypeList
	case rdb.Set:
		return TypeSet
	case rdb.SortedSet:
		return TypeZSet
	case rdb.Hash:
		return TypeHash
	case rdb.Stream:
		return TypeStream
	}
	return TypeString
}
