package machine

import (
	"bytes"
	"strconv"

	"github.com/streamd/streamd/resp"
)

// queryExists is EXISTS and TOUCH.
func (m *Machine) queryExists(op *Op, w *resp.Writer) Result {
	n := int64(0)
	for _, key := range op.Args {
		o := m.Lookup(op.DB, key)
		if o == nil {
			m.Miss(op.DB, key)
			continue
		}
		if op.Kind == Touch {
			m.use(o) // even under CLIENT NO-TOUCH
		}
		n++
	}
	w.Int(n)
	return 0
}

func (m *Machine) queryType(op *Op, w *resp.Writer) Result {
	if o := m.Lookup(op.DB, op.Key); o != nil {
		w.Simple(o.kind.String())
	} else {
		m.Miss(op.DB, op.Key)
		w.Simple("none")
	}
	return 0
}

// live tells whether o is there as far as a query is concerned.
func (m *Machine) live(o *Object) bool {
	return !m.Passed(o.deadlineMS) && !m.Passed(o.listedMS) || m.outlives(o)
}

// outlives is live for a key that has passed its own deadline or that of an element.
func (m *Machine) outlives(o *Object) bool {
	return m.timeless(o) || !m.Passed(o.deadlineMS) && !m.faded(o)
}

func (m *Machine) queryKeys(op *Op, w *resp.Writer) Result {
	mark := w.Begin()
	w.End(mark, m.MatchKeys(op, w, m.readMS))
	return 0
}

// MatchKeys writes what Keys answers as of nowMS without the head of its array, and returns the
// number of keys: the keys of several machines are one reply. Of a piece it leaves in ScanCursor
// where the next one goes on, 0 if it was the last.
func (m *Machine) MatchKeys(op *Op, w *resp.Writer, nowMS int64) (n int) {
	m.readMS = nowMS
	pattern := op.Args[0]
	all := string(pattern) == "*"
	visit := func(o *Object) {
		m.keyBuf = append(m.keyBuf[:0], o.key...)
		if m.live(o) && (all || resp.Match(pattern, m.keyBuf)) {
			w.BulkString(o.key)
			n++
		}
	}
	t := &m.dbs[op.DB].keys
	if op.N[ScanCount] == 0 {
		t.each(visit)
	} else {
		op.N[ScanCursor] = int64(t.walk(uint64(op.N[ScanCursor]), int(op.N[ScanCount]), visit))
	}
	return n
}

// ScanTags are the bits of a cursor of Scan that are free: hashes are bounded in steps. Who scans several machines notes there which one a
// cursor is of.
const ScanTags = 1<<6 - 1

// scanShift drops the lower half of a hash, which is 0, but for the bits of ScanTags. Many clients
// keep a cursor in a float, or in a signed number.
const scanShift = 32 - 6

// queryScan is SCAN and BLESS SCAN: the cursor is a lower bound of hashes.
func (m *Machine) queryScan(op *Op, w *resp.Writer) Result {
	var pattern, kind []byte
	if len(op.Args) > 0 {
		pattern = op.Args[0]
	}
	if len(op.Args) > 1 {
		kind = op.Args[1]
	}
	found := make([]*Object, 0, 64)
	count := int(min(max(op.N[ScanCount], 1), 1<<30))
	visit := func(o *Object) {
		if !m.live(o) || kind != nil && !bytes.EqualFold(kind, []byte(o.kind.String())) {
			return
		}
		m.keyBuf = append(m.keyBuf[:0], o.key...)
		if pattern == nil || resp.Match(pattern, m.keyBuf) {
			found = append(found, o)
		}
	}
	next := uint64(op.N[ScanCursor]&^ScanTags) << scanShift
	if d := m.dbs[op.DB]; op.Flags&ScanBlessed != 0 {
		next = m.walkBlessed(d, next, count, visit)
	} else {
		next = d.keys.walk(next, count, visit)
	}
	next = (next + 1<<32 - 1) >> 32 << 32 >> scanShift // the next hash that a key can have
	if next == 0 {
		next = uint64(op.N[ScanEndCursor])
	} else {
		next |= uint64(op.N[ScanTag])
	}
	w.Array(2)
	w.Bulk(strconv.AppendUint(m.keyBuf[:0], next, 10))
	w.Array(len(found))
	for _, o := range found {
		w.BulkString(o.key)
	}
	return 0
}

func (m *Machine) queryRandomKey(op *Op, w *resp.Writer) Result {
	if key, found := m.RandomLive(op.DB, m.readMS); found {
		w.BulkString(key)
	} else {
		w.Null()
	}
	return 0
}

// RandomLive looks at random places of the hash space until a key is found that is there as of nowMS, then at all of it.
func (m *Machine) RandomLive(db int, nowMS int64) (key string, found bool) {
	m.readMS = nowMS
	t := &m.dbs[db].keys
	if t.n == 0 {
		return "", false
	}
	const tries = 100
	for range tries {
		// A bucket is found in proportion to the hashes it covers, and one of its places at random: all keys are equally likely
		// but for buckets fuller or emptier than others of their size.
		r := m.nextRandom()
		b := t.bucket(r)
		if i := int(m.nextRandom() % bucketRoom); i < b.len() {
			if o := b.head(i); m.live(o) {
				return o.key, true
			}
		}
	}
	var last *Object
	start := m.nextRandom()
	for cursor, wrapped := start, false; last == nil && !(wrapped && cursor > start); {
		cursor = t.walk(cursor, 1, func(o *Object) {
			if m.live(o) {
				last = o
			}
		})
		if cursor == 0 {
			if wrapped {
				break
			}
			wrapped = true
		}
	}
	if last == nil {
		return "", false
	}
	return last.key, true
}

// Random returns a number that nobody can foresee, for an op whose outcome is random. It is no part of the state.
func (m *Machine) Random() int64 { return int64(m.nextRandom()) }

func (m *Machine) nextRandom() uint64 { return m.random.Next() }

// Values of ObjectAspect.
const (
	objectEncoding = iota
	objectRefCount
	objectIdleTime
	objectFreq
)

const errNoLFU resp.Error = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."

// queryObject is OBJECT ENCODING, REFCOUNT, IDLETIME and FREQ.
func (m *Machine) queryObject(op *Op, w *resp.Writer) Result {
	o := m.Lookup(op.DB, op.Key)
	if o == nil {
		w.Null()
		return 0
	}
	switch op.N[ObjectAspect] {
	case objectEncoding:
		w.BulkString(o.Encoding())
	case objectRefCount:
		w.Int(1)
	case objectIdleTime:
		w.Int(max(int64(m.nowS)-int64(o.usedS), 0))
	default:
		return Refuse(w, errNoLFU)
	}
	return 0
}

func (m *Machine) queryMemoryUsage(op *Op, w *resp.Writer) Result {
	if o := m.Lookup(op.DB, op.Key); o != nil {
		w.Int(m.RestingBytes(o))
	} else {
		w.Null()
	}
	return 0
}

func (m *Machine) queryDBSize(op *Op, w *resp.Writer) Result {
	w.Int(m.Len(op.DB))
	return 0
}
