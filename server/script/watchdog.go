package script

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/collector"
)

const (
	// lookEvery is how often a script that takes its time is looked at.
	lookEvery = 10 * time.Millisecond
	// mostBetween is the most that counts between two looks. Whatever is more, the process was stopped or got no processor.
	mostBetween = 5 * lookEvery
	// maxGrowth is how much a script may make the heap grow, beyond the growth that the garbage collector lets pass by itself.
	maxGrowth = 1 << 30
)

// watchdog ends scripts that compute too long or take too much memory. Most end before it looks.
//
// Only what a script computes counts against its limit, whatever the clock says: a stopped process, a suspended machine or one that is busy with others
// must not end a script. So two measures have to reach the limit: the CPU time of the thread that runs the script, to which its goroutine is bound from
// the first look on, and the time between looks, of which a pause is one. The second alone decides on systems that do not tell the first.
//
// The timer is not stopped after each script, which would take longer than a short script does. It
// goes on while scripts come, and looks only at one that was running at its last tick.
type watchdog struct {
	ask     atomic.Bool   // the goroutine that runs the script is to call check
	maxHeap atomic.Uint64 // see Run.MaxHeapBytes

	bufferMiB int              // at the last keepRoom
	arguments int              // of commands since countArguments last measured
	firstHeap uint64           // its size at the script's first checkHeap; 0: none yet
	fits      func(int64) bool // see Run.Fits

	most  uint64                       // maxGrowth, but in tests
	clock func() time.Time             // likewise time.Now
	cpu   func() (time.Duration, bool) // likewise threadTime

	mu     sync.Mutex // guards what follows
	timer  *time.Timer
	armed  bool // the timer runs
	active bool
	fresh  bool  // the script has begun since the last tick
	reason error // why the script has to end
	limit  time.Duration
	looked time.Time     // the last look, zero: none yet
	passed time.Duration // between looks
	next   time.Duration // what passed has to be for the next measurement
	bound  bool          // the goroutine is bound to its thread
	from   time.Duration // passed when it was
	begun  time.Duration // CPU time of the thread then
	base   uint64        // bytes of the heap at the first look
}

// timeoutError ends a script that has computed for so long.
type timeoutError time.Duration

func (e timeoutError) Error() string {
	return fmt.Sprintf("Script killed: it took more than %d milliseconds (busy-reply-threshold)", time.Duration(e).Milliseconds())
}

func newWatchdog() *watchdog {
	d := &watchdog{most: maxGrowth, clock: time.Now, cpu: threadTime}
	d.timer = time.AfterFunc(time.Hour, d.tick)
	d.timer.Stop()
	return d
}

// check returns why the script under way has to end, nil if it may go on.
func (d *watchdog) check() error {
	if !d.ask.Load() {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reason == nil {
		d.ask.Store(false)
		d.checkHeap(0)
	}
	if d.reason == nil && d.limit > 0 && d.passed >= d.next {
		d.measure()
	}
	return d.reason
}

// start begins to watch a script, which may compute for limit; 0: for ever.
func (d *watchdog) start(limit time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.arguments = 0
	d.firstHeap = 0
	d.active, d.limit, d.looked, d.passed, d.next = true, limit, time.Time{}, 0, 0
	if d.fresh, d.reason = d.armed, nil; !d.armed {
		d.armed = true
		d.timer.Reset(lookEvery)
	}
}

// stop ends the watch and returns why the script had to end, nil if it had not.
func (d *watchdog) stop() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active = false
	if d.ask.Load() {
		d.ask.Store(false)
	}
	if d.bound {
		d.bound = false
		runtime.UnlockOSThread()
	}
	return d.reason
}

// end has the script under way end. Only the first reason counts.
func (d *watchdog) end(reason error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.endLocked(reason)
}

func (d *watchdog) endLocked(reason error) {
	if d.reason == nil {
		d.reason = reason
		d.ask.Store(true)
	}
}

// tick is called by the timer.
func (d *watchdog) tick() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.armed = d.active || d.fresh; d.armed {
		d.timer.Reset(lookEvery)
	}
	if d.active && !d.fresh && d.reason == nil {
		d.look()
	}
	d.fresh = false
}

// look measures a script that takes its time.
func (d *watchdog) look() {
	size := uint64(collector.ReadHeap().All)
	now := d.clock()
	if d.looked.IsZero() {
		d.base = size
	} else {
		d.passed += min(now.Sub(d.looked), mostBetween)
	}
	d.looked = now
	if size > 2*d.base+d.most {
		d.endLocked(errors.New("Script killed: it took more than 1 GiB of memory"))
		return
	}
	if d.limit > 0 && d.passed >= d.next || d.maxHeap.Load() > 0 {
		d.ask.Store(true)
	}
}

// minLoadBytes is what the code of a library may take however full the process is.
const minLoadBytes = 16 << 20

// loadRoom returns Run.MaxBytes and MaxHeapBytes for the code of a library. That code runs outside
// of the executor, so the garbage collector's limit stands in for that of the process.
func loadRoom() (bytes, maxHeapBytes int64) {
	heap := collector.ReadHeap().Live
	bytes = max((collector.ReadProcess().Limit-heap)/4, minLoadBytes)
	return bytes, heap + 3*bytes
}

// errNoMemory ends a script that has reached Run.MaxHeapBytes.
const errNoMemory resp.Error = "ERR Script killed: it took more than three quarters of the memory that the process " +
	"had left, with its undo: work on smaller parts, or add memory"

// freeAfter frees the memory of a script that was ended for its size. Until the next collection,
// the server would count it as live, and refuse writes.
func freeAfter(reason error) {
	if errors.Is(reason, errNoMemory) {
		collector.Release()
	}
}

// allocate implements lua.State.Allocate.
func (d *watchdog) allocate(bytes int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.active {
		return true
	}
	d.checkHeap(uint64(bytes))
	return d.reason == nil
}

// keepRoom ends the script if a growing buffer could no longer be copied.
func (d *watchdog) keepRoom(bufferBytes int) {
	if mib := bufferBytes >> 20; mib != d.bufferMiB {
		d.bufferMiB = mib
		d.allocate(bufferBytes)
	}
}

// measuredArguments is after how many arguments of commands the heap is measured. Each may name a
// key that the undo keeps, and a look may come too late for those.
const measuredArguments = 1000

func (d *watchdog) countArguments(n int) {
	d.arguments += n
	if d.arguments >= measuredArguments {
		d.arguments = 0
		d.allocate(0)
	}
}

// sparedBytes is the growth of the heap up to which a refusal of Run.Fits ends no script. A full
// process is slow, so even the small scripts that drain it get a look.
const sparedBytes = 512 << 10

// checkHeap ends the script if the process has no room for more bytes, even without its garbage.
func (d *watchdog) checkHeap(more uint64) {
	limit := d.maxHeap.Load()
	if limit == 0 {
		return
	}
	fits := func() bool { return uint64(collector.ReadHeap().All)+more <= limit }
	heap := uint64(collector.ReadHeap().All)
	d.firstHeap = cmp.Or(d.firstHeap, heap)
	grows := heap+more > d.firstHeap+sparedBytes
	// The runtime's own memory and its partly used spans are no part of the heap's size.
	// Run.Fits is asked for a spared script too, because the server judges it by that answer later.
	if heap+more > limit && !collector.Retry(collector.Collect, fits) || d.fits != nil && !d.fits(int64(more)) && grows {
		d.endLocked(errNoMemory)
	}
}

// measure binds the goroutine that runs the script to its thread, and later ends the script if it has computed for as long as it may.
func (d *watchdog) measure() {
	if !d.bound {
		runtime.LockOSThread()
		d.bound, d.from, d.next = true, d.passed, d.passed+d.limit
		d.begun, _ = d.cpu()
		return
	}
	computed := d.passed - d.from
	if now, known := d.cpu(); known {
		computed = min(computed, now-d.begun)
	}
	if computed >= d.limit {
		d.endLocked(timeoutError(d.limit))
		return
	}
	d.next = d.passed + d.limit - computed
}
