package memwatch

import (
	"sync/atomic"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
)

// ErrProcessFull answers commands that could make the system kill the process.
const ErrProcessFull resp.Error = "OOM command not allowed when the process takes nearly all memory of its container or machine." +
	oom.Quote

// fullShare is the percentage of the process's memory limit up to which commands may add data. The
// rest is for garbage until it is collected, for snapshots, and for the kernel's buffers of
// sockets.
const fullShare = 80

// minHeadroom is the least size of that rest, unless it would be more than half of the limit. The
// runtime and a start need about as much in a small process as in a large one.
const minHeadroom = 48 << 20

// The rest grows by 1/scannedShare of the bytes that a collection has to scan. Those are mostly
// small objects, for which the runtime needs 7 % on top. They also make a collection slow, so much
// garbage arises while it runs. Entries lie in blocks without pointers, and add almost nothing.
const scannedShare = 8

// fullBytes returns the live bytes from which a process with a limit refuses commands.
func fullBytes(limit, scanned int64) int64 {
	return min(limit/100*fullShare-scanned/scannedShare, max(limit-minHeadroom, limit/2))
}

// inputShare is the percentage of the process's memory limit up to which large requests are
// accepted. Above it, they are refused before they have arrived completely.
const inputShare = 90

// processMemory tracks the memory of the whole process: keys and values, and all requests and
// replies.
type processMemory struct {
	limit    int64 // bytes that the process may use; 0: unknown
	live     int64 // live bytes after the last run of the garbage collector
	scanned  int64 // those of them that may contain pointers
	used     int64 // bytes of keys and values at the last run of the garbage collector
	maxBytes int64 // bytes that keys and values may use; 0: the process has no known limit
	full     bool  // keys and values use more than maxBytes, and the log has said so
	nearFull bool  // they used more than half of maxBytes at the last tick

	// room is how many bytes the buffers of large requests may use, 0 without a known limit. input
	// is how many they use now. Loops access both without the lock.
	room, input atomic.Int64
	held        int64       // value of input at the last run of the garbage collector
	refused     atomic.Bool // a large request was refused since memory was last given back
}

// lacks reports whether memory is short, so that garbage should be collected soon.
func (p *processMemory) lacks() bool { return p.full || p.refused.Load() }

// HasRoom reports whether the process has memory for size more bytes of a large request. If so,
// they count as used until Freed is called. Any goroutine may call it.
func (w *Watch) HasRoom(size int) bool {
	p := &w.process
	if input, room := p.input.Add(int64(size)), p.room.Load(); room == 0 || input < room {
		return true
	}
	p.input.Add(int64(-size))
	p.refused.Store(true)
	return false
}

// Freed records that large requests use size fewer bytes, because those bytes are now garbage or
// belong to a value. Any goroutine may call it.
func (w *Watch) Freed(size int) { w.process.input.Add(int64(-size)) }

// watchProcess computes how much of the process's memory limit is left for keys and values, and for
// large requests.
func (w *Watch) watchProcess(used int64, h goHeap) {
	p, limit := &w.process, w.options.Limit()
	if h.live != p.live {
		p.live, p.used, p.held = h.live, used, p.input.Load()
		p.scanned = min(h.scanned, h.live)
	}
	p.maxBytes = 0
	if limit > 0 {
		p.maxBytes = max(fullBytes(limit, p.scanned)-max(p.live-p.used, 0), 1)
		p.room.Store(max(limit/100*inputShare-max(p.live-p.held, 0)-max(used-p.used, 0), 1))
	} else {
		p.room.Store(0)
	}
	p.limit = limit
	p.nearFull = limit > 0 && used > p.maxBytes/2
	full := p.maxBytes > 0 && used > p.maxBytes
	if full == p.full {
		return
	}
	p.full = full
	if full {
		w.options.Logger.Warn("nearly all memory is used: commands that need more are refused",
			"keys", used, "most", p.maxBytes, "limit", limit)
	} else {
		w.options.Logger.Info("memory is available again: commands that need more are accepted",
			"keys", used, "most", p.maxBytes, "limit", limit)
	}
}

// Most returns how many bytes keys and values may use, 0 if there is no limit.
func (w *Watch) Most() int64 {
	maxBytes, process := w.settings.MaxMemory(), w.process.maxBytes
	if maxBytes == 0 || process > 0 && process < maxBytes {
		return process
	}
	return maxBytes
}

// ProcessFull reports whether keys and values use all that the limit of the process leaves them.
func (w *Watch) ProcessFull() bool { return w.process.maxBytes > 0 && w.Used() > w.process.maxBytes }
