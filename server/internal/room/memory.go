package room

import "math"

// Percentages of the memory that the process may use.
const (
	// dataPercent may be live while commands add data. The rest is for garbage until it is collected,
	// for snapshots, and for the kernel's buffers of sockets.
	dataPercent = 80
	// criticalPercent is how much workers may add to that.
	criticalPercent = 4
	// temporaryPercent may be live together with all reservations.
	temporaryPercent = 90
)

// minHeadroom is the least size of the rest, unless it would be more than half of the limit. The
// runtime and a start need about as much in a small process as in a large one. Small objects add up
// to half of it.
const minHeadroom = 32 << 20

// The rest grows by 1/scannedShare of the bytes that a collection has to scan. Those are mostly
// small objects, for which the runtime needs 7 % on top. They also make a collection slow, so much
// garbage arises while it runs. Entries lie in blocks without pointers, and add almost nothing.
const scannedShare = 8

// Process has the measurements of a process, in bytes.
type Process struct {
	Limit int64 // of its container or machine; 0: unknown

	// The next fields are as of the last garbage collection.
	Live     int64
	Scanned  int64 // the part of Live that may contain pointers
	Data     int64 // keys and values
	Reserved int64 // large temporary uses
}

// Budget divides the memory of a server. A size of 0 means that there is no such limit.
type Budget struct {
	MaxMemory    int64 // the setting, which bounds only keys and values
	Limit        int64 // see Process
	ProcessBytes int64 // what Limit leaves for keys and values
	// TemporaryBytes is what Limit leaves for all reservations together.
	TemporaryBytes int64
}

// Budget returns the budget without MaxMemory, while keys and values take `used` bytes.
func (p Process) Budget(used int64) Budget {
	if p.Limit <= 0 {
		return Budget{}
	}
	headroom := minHeadroom + min(p.Scanned, minHeadroom)/2
	live := min(p.Limit/100*dataPercent-p.Scanned/scannedShare, max(p.Limit-headroom, p.Limit/2))
	return Budget{
		Limit:          p.Limit,
		ProcessBytes:   max(live-max(p.Live-p.Data, 0), 1),
		TemporaryBytes: max(p.Limit/100*temporaryPercent-max(p.Live-p.Reserved, 0)-max(used-p.Data, 0), 1),
	}
}

// DataBytes returns how many bytes keys and values may take.
func (b Budget) DataBytes() int64 {
	if b.MaxMemory == 0 || b.ProcessBytes > 0 && b.ProcessBytes < b.MaxMemory {
		return b.ProcessBytes
	}
	return b.MaxMemory
}

// Above returns the size of keys and values above which a stage holds.
func (b Budget) Above(s Stage) int64 {
	data := min(b.DataBytes(), 1<<62)
	switch {
	case data == 0:
	case s == Crowded && b.Limit > 0: // a snapshot may keep as many finished entries again
		return min(data/4*3, b.Limit/2)
	case s == Crowded:
		return data / 4 * 3
	case s == Tight:
		return data / 16 * 15
	case s == Full:
		return data
	case s == Overfull: // producers can keep a server full, and a waiting letter stops its key
		return data + data/32
	case s == Critical && b.Limit > 0: // Redis serves workers above maxmemory, so that does not count
		return b.ProcessBytes + b.Limit/100*criticalPercent
	}
	return math.MaxInt64
}

// Stage returns the stage in which keys and values take `used` bytes.
func (b Budget) Stage(used int64) Stage {
	s := Ample
	for used > b.Above(s+1) {
		s++
	}
	return s
}

// OpBytes returns machine.Op.RoomBytes: at least 1, or 0 without a limit.
func (b Budget) OpBytes(used int64) int64 {
	if b.DataBytes() == 0 {
		return 0
	}
	return max(b.Above(ownRules[Letters].memoryBounds)-used, 1)
}

// ErrorBytes returns the free bytes that the errors of workers may share.
func (b Budget) ErrorBytes(used int64) int64 { return max(b.DataBytes()/8*7-used, 0) }

// minScriptBytes is what a script may take however full the process is.
const minScriptBytes = 4 << 20

// ScriptBytes returns the size of a script's longest string, and how large it may make the heap. Both
// are 0 without a Limit. A script may take three quarters of what is not reserved. The rest is for
// its entry in the log, and for the small allocations between two measurements.
func (b Budget) ScriptBytes(reserved int64) (bytes, heapBytes int64) {
	if b.Limit == 0 {
		return 0, 0
	}
	free := b.TemporaryBytes - reserved
	bytes = max(free/4, minScriptBytes)
	return bytes, b.Limit/100*temporaryPercent - free + max(free/4*3, 2*bytes)
}

// WithLog returns the heapBytes of ScriptBytes once a script was granted so many bytes for its entry
// in the log.
func (b Budget) WithLog(heapBytes, logBytes int64) int64 {
	return max(heapBytes, min(heapBytes+logBytes, b.Limit/100*temporaryPercent))
}
