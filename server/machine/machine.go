package machine

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine/choice"
)

// Params are the settings that outcomes depend on. They are state, changed only by SetParams: a replica's own configuration
// must not make it differ.
type Params struct {
	NodeMaxBytes   int64 // stream-node-max-bytes
	NodeMaxEntries int64 // stream-node-max-entries
	IdmpDuration   int64 // stream-idmp-duration, s
	IdmpMaxsize    int64 // stream-idmp-maxsize

	Packed PackedLimits
}

func defaultParams() Params {
	return Params{NodeMaxBytes: 4096, NodeMaxEntries: 100, IdmpDuration: 100, IdmpMaxsize: 100, Packed: DefaultPacked()}
}

// state is the replicated part of a Machine, with the indexes over its databases. A snapshot
// replaces it as a whole.
type state struct {
	dbs       []*database
	params    Params
	policies  policy.List
	libraries library.Set
	source    Source
	imports   importState
	slots     slotState
	lastMS    int64
	ops       uint64

	rollout   rollout // how far the changes of all streams have reached dbs
	streamDue int64   // no item of a stream in a due queue is earlier
}

// Machine is the keyspace and everything that changes it.
//
// Owner: whoever holds the executor's lock. No method locks.
type Machine struct {
	// Observer hears of changes and keyspace events; nil: nobody.
	Observer Observer
	// Ample says that memory is plentiful, so streams keep their unused buffers. It changes no data.
	Ample bool
	// NoTouch leaves idle times alone (CLIENT NO-TOUCH); set around Query.
	NoTouch bool
	// MayRead reports whether a query may tell of a key that it does not name; nil: of all. Set around Query.
	MayRead func(key []byte) bool
	// Reader names the rights behind MayRead, and is set with it. Equal readers may read the same keys.
	Reader fmt.Stringer
	// Meter counts the work of ops and queries. The machines of an executor share one.
	Meter *budget.Meter
	// Scratch is what package streams keeps for its room. It is no part of the state.
	Scratch any
	// Panicked gets a panic in timed work, and a hold for each key of that work. It must end the
	// process, because an op may be half done. If it is nil, the panic takes its course.
	Panicked func(reason any, keys []Hold)

	state

	seed    uint64        // of the hash; no part of the state
	random  choice.Random // state of RANDOMKEY's generator; no part of the state
	slotted bool          // keys are indexed by slot; no part of the state

	splitting bool // a Split is taking keys
	counting  bool // databases may have a streamCensus; no part of the state

	readMS        int64  // Query: keys with a deadline up to it are not there; 0 in Apply
	nowS          uint32 // of the op under way, for idle times
	atMS          int64  // likewise; 0 while a snapshot is read
	open          []*Object
	recent        []*Object // see packIdle
	recentStreams []*Object // likewise
	packPause     int       // ops until packIdle looks at recentStreams again
	last          *Object   // what seek found last: many commands are about the key of the one before
	epoch         uint32
	trace         trace
	image         *Image // whose walk is not over, nil none
	saved         savepoint

	holds   holds
	disk    diskPart
	working []timedWork // the outermost first

	dues       []dueKey    // scratch of visitSoonest
	dueBuf     []byte      // the key that visitSoonest shows
	readyKey   []byte      // the key that ready shows
	keyBuf     []byte      // scratch of walks
	packBuf    []byte      // scratch of packed
	packing    Object      // the value for addPacked
	prefetched uint32      // keeps the compiler from dropping the reads of Prefetch
	decoder    rdb.Decoder // scratch of restoreSmall
	replay     Op          // of Replay
	foreseen   *Draft      // of the first op that Replay will carry out, nil none

	backlogs []groups.Backlog // scratch of sketchOf
}

// New returns an empty machine.
func New(databases int) *Machine { return NewSeeded(databases, 0) }

// NewSeeded is New with a secret seed for the hash, so that nobody can choose keys that collide. It makes no difference to the
// state: only the order of KEYS, SCAN and RANDOMKEY depends on it.
func NewSeeded(databases int, seed uint64) *Machine {
	mustBeRegistered()
	m := &Machine{Meter: &budget.Meter{}, seed: seed, random: choice.Random(seed ^ 0x9E3779B97F4A7C15), epoch: 1}
	m.clear(databases)
	return m
}

// NewVacant returns a machine that is never written to. All its databases are the same one.
func NewVacant(databases int) *Machine {
	m := New(1)
	m.dbs = slices.Repeat(m.dbs, databases)
	return m
}

func (m *Machine) clear(databases int) {
	m.state = state{dbs: make([]*database, databases), params: defaultParams()}
	for i := range m.dbs {
		m.dbs[i] = m.newDatabase()
	}
}

// reach makes the databases up to db, if they are not there: how many there are at least is a setting, which other nodes of a cluster, or this
// server before, may have had higher.
func (m *Machine) reach(db int64) {
	for int64(len(m.dbs)) <= min(db, maxOpDB-1) {
		m.dbs = append(m.dbs, m.newDatabase())
	}
}

// Sibling returns an empty machine that can become this one.
func (m *Machine) Sibling() *Machine {
	next := NewSeeded(len(m.dbs), m.seed)
	if m.slotted {
		next.IndexSlots()
	}
	next.trace.on, next.holds.list, next.Panicked = m.trace.on, m.holds.list, m.Panicked
	next.disk = diskPart{source: m.disk.source, allLarge: m.disk.allLarge}
	return next
}

// Become makes the state that of next, a sibling, which must not be used any more. An image that is being walked is spoilt. Observers
// are not told.
func (m *Machine) Become(next *Machine) {
	if m.image != nil {
		m.image.spoilt = true
		m.image.Abandon()
	}
	m.state, m.splitting = next.state, false
	m.epoch, m.holds.restored = max(m.epoch, next.epoch), next.holds.restored
	m.trace, m.recent, m.recentStreams, m.last = next.trace, next.recent, next.recentStreams, nil
	m.tookStreams(next)
}

// Apply carries out op and writes its reply to w, which is nil in replay. What happens is a function of the state and op
// alone. An op that answers an error has changed nothing.
func (m *Machine) Apply(op *Op, w *resp.Writer) Result {
	if !op.Kind.Writes() || op.DB < 0 || op.DB >= len(m.dbs) {
		return Refuse(w, resp.ErrDBIndex)
	}
	rule := &opRules[op.Kind]
	if rule.apply == nil || op.Err == nil && !rule.wellFormed(op) {
		return Refuse(w, errUnknownOp) // so that what is applied and logged can also be decoded and applied again
	}
	if len(m.holds.list) > 0 && m.holds.applying == 0 {
		return m.applyBesideHolds(op, w)
	}
	m.readMS, m.atMS = 0, op.ClockMS()
	m.nowS = uint32(m.atMS / 1000)
	res := rule.apply(m, op, w)
	m.settle()
	m.packIdle()
	if res&Changed != 0 {
		m.ops++
		m.lastMS = max(m.lastMS, op.AtMS)
		if m.trace.on && op.Kind != Check {
			m.account(op, res)
		}
	}
	return res
}

const errUnknownOp resp.Error = "ERR unknown operation"

// Query answers op, which only reads, as of nowMS: keys whose deadline has passed are not there.
func (m *Machine) Query(op *Op, w *resp.Writer, nowMS int64) Result {
	if op.Kind.Writes() || op.DB < 0 || op.DB >= len(m.dbs) {
		return Refuse(w, resp.ErrDBIndex)
	}
	if m.AsOf(nowMS); len(m.holds.list) > 0 {
		m.readBeforeExpiry(op)
	}
	if answer := queries[op.Kind]; answer != nil {
		return answer(m, op, w)
	}
	return Refuse(w, errUnknownOp)
}

// keyQueries has the queries about keys of any type.
var keyQueries = map[Kind]QuerySpec{
	Dump:        {Answer: (*Machine).queryDump, Long: LongSpec{Aside: (*Machine).longDump}},
	Exists:      {Answer: (*Machine).queryExists},
	Touch:       {Answer: (*Machine).queryExists, Traits: AlwaysTouches},
	Type:        {Answer: (*Machine).queryType},
	TTL:         {Answer: (*Machine).queryTTL},
	Keys:        {Answer: (*Machine).queryKeys},
	Scan:        {Answer: (*Machine).queryScan, Long: LongSpec{Bound: boundScan}},
	RandomKey:   {Answer: (*Machine).queryRandomKey},
	ImportNext:  {Answer: (*Machine).queryImportNext},
	BlessGet:    {Answer: (*Machine).queryBlessed},
	DBSize:      {Answer: (*Machine).queryDBSize},
	ObjectInfo:  {Answer: (*Machine).queryObject},
	MemoryUsage: {Answer: (*Machine).queryMemoryUsage},

	FunctionList: {Answer: (*Machine).queryLibraries},
	FunctionDump: {Answer: (*Machine).queryLibraries},
}

// Refuse answers err; the caller has changed nothing.
func Refuse(w *resp.Writer, err error) Result {
	w.Error(err)
	return Refused
}

// AtMS returns the time of the op under way. It is 0 while a snapshot is read, and while a packed
// stream is unpacked: then nothing begins anew.
func (m *Machine) AtMS() int64 { return m.atMS }

// AsOf makes a function that looks at keys outside of a query see them as of nowMS.
func (m *Machine) AsOf(nowMS int64) { m.readMS, m.nowS = nowMS, uint32(nowMS/1000) }

// AsOfMS returns the time that a query answers as of: what has expired by then is not there.
func (m *Machine) AsOfMS() int64 { return m.readMS }

// Digits returns n as text, which is good until the next call.
func (m *Machine) Digits(n int64) []byte {
	m.keyBuf = strconv.AppendInt(m.keyBuf[:0], n, 10)
	return m.keyBuf
}

// Databases returns how many there are.
func (m *Machine) Databases() int { return len(m.dbs) }

// LastMS returns the largest AtMS that changed something: the sequencer starts from it.
func (m *Machine) LastMS() int64 { return m.lastMS }

// Ops returns how many ops have changed something since the machine was empty.
func (m *Machine) Ops() uint64 { return m.ops }

// Len returns the number of keys in db, those included whose deadline has passed.
func (m *Machine) Len(db int) int64 { return int64(m.dbs[db].keys.n) }

// Has tells whether key exists, even if its deadline has passed.
func (m *Machine) Has(db int, key []byte) bool {
	o, p, _ := m.seek(db, key)
	return o != nil || p != nil
}

// BytesOf is SizeBytes for one database.
func (m *Machine) BytesOf(db int) int64 { return m.dbs[db].bytes }

// SizeBytes estimates the memory that keys and values take.
func (m *Machine) SizeBytes() int64 {
	n := int64(0)
	for _, d := range m.dbs {
		n += d.bytes
	}
	return n
}
