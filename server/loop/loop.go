package loop

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

const (
	// batchConns is how many sockets are read before the executor is locked: their input stays in the cache until it is executed.
	batchConns = 16
	// replyConns is after how many sockets a round that needs no sync sends its replies. The sockets
	// are still in the processor's cache then, and their clients work while the round goes on.
	replyConns = 4 * batchConns
	// readBytes is the size of an ordinary read buffer.
	readBytes = 64 << 10
	// mostRead bounds one read into a large buffer. The kernel goes on as long as the client sends,
	// and other clients would wait.
	mostRead  = 512 << 10
	maxEvents = 1024
	// looksForMore is how often a round whose end is a sync looks whether more clients are ready: a sync costs the same for all of them.
	looksForMore = 2
	// slowEvery is how often clients that may be too slow are looked at.
	slowEvery = time.Second
)

// Loop is one event loop.
type Loop struct {
	executor *executor.Executor
	node     *session.Node
	settings *settings.Settings
	logger   *slog.Logger
	listen   *Listener // accepts on this loop; nil on others
	relay    *relay    // nil without standalone-port, and outside of clusters
	ticks    bool      // this loop runs the executor's timer

	poller  poller
	conns   connTable
	buffers [][]byte // free read buffers of readBytes
	scratch
	argBuffer resp.Room

	output   outputBudget
	laggards laggards

	ready       []*conn // have input to execute in this round
	pending     []*conn // ran out of their share in the last round, or were resumed
	sending     []*conn // have output to write after this commit
	bulk        []*conn // have output that others are not to wait for, in the order they are served
	turn        int64   // counts the calls of catchUp
	held        []*conn // have output that waits for the log
	loads       replyLoads
	going       []*conn // have a reply that goes on, and room for the next piece
	slow        []*conn // have more output waiting than their soft limit, a reply that goes on, or are starved
	slowChecked time.Time
	now         time.Time // when the last command ended
	began       time.Time // the round under way
	away        bool      // nobody had looked at the sockets for a while before it
	failures    int       // what the executor said of the log's failures

	// Of cluster-forward.
	forwards      bool                  // a command was forwarded; else all below are empty
	upstreams     map[int]*upstreamConn // by descriptor
	idleUpstreams []*upstreamConn       // those that nobody has, the one used last at the end
	heard         []*upstreamConn       // have input
	writing       []*upstreamConn       // have output
	failing       []*upstreamConn       // ended, and their clients do not know yet
	pumping       []*forwarder          // have requests to send
	waiting       []*forwarder          // likewise, but no upstream
	delayed       []*forwarder          // have refused commands that are to be offered again
	deadAt        map[string]time.Time  // when a node could not be reached; by ClusterNode.ID
	secureDials   map[string]int        // encrypted upstreams that are not yet connected; by ClusterNode.ID
	lookedAt      time.Time             // when upstreams were last looked after

	growing []*conn // a goroutine makes their input buffers larger, one of
	growers sync.WaitGroup

	messages []executor.Message // for other nodes, that wait for the log

	// Of TLS.
	certs  *certs.Store // nil without
	turns  turns        // of handshakes, shared by all loops
	shakes handshakes

	draining bool // takes no input any more

	// toldHTTP is when an HTTP request was last logged. The loops of a listener share it, and the
	// executor's lock guards it.
	toldHTTP *time.Time

	// Guarded by the executor's lock.
	dirty   []*conn // have bytes in Session.W
	resumed []*conn
	closing []*conn
	joining []*conn // accepted for this loop
	running bool    // the loop's goroutine, which alone changes it, holds the lock, so its mailbox needs no wake-up

	sent          int   // bytes, and what else takes as long, since sockets were looked at last
	reads, writes int64 // of sockets, not yet in the statistics

	started  atomic.Bool
	stopping atomic.Bool
	pausing  atomic.Bool
	done     chan struct{} // of the goroutine that Start began, closed when it ends
}

// New returns a loop; ticks tells whether it runs the executor's timer (one loop does).
func New(ex *executor.Executor, node *session.Node, st *settings.Settings, logger *slog.Logger, ticks bool) (*Loop, error) {
	l := &Loop{
		executor: ex, node: node, settings: st, logger: logger, ticks: ticks,
		toldHTTP: new(time.Time),
	}
	var err error
	l.shakes.wake = l.Wake
	l.poller, err = newPoller(st.PortablePoller(), st.ClusterEnabled())
	return l, err
}

// Sooner makes a loop that sleeps look at the executor's deadlines. Under the executor's lock.
func (l *Loop) Sooner() {
	if !l.running {
		l.Wake()
	}
}

// Wake makes the loop look at its mailbox; safe from any goroutine.
func (l *Loop) Wake() { l.poller.wake() }

// Stop makes Run close every connection, after what is durable was sent, and return.
func (l *Loop) Stop() {
	l.stopping.Store(true)
	l.Wake()
}

// Wait returns when the loop has stopped, at once if it was never started.
func (l *Loop) Wait() {
	if l.started.Load() {
		<-l.done
	}
}

// Start runs the loop on a goroutine of its own.
func (l *Loop) Start() {
	l.done = make(chan struct{})
	l.started.Store(true)
	if l.ticks {
		l.Wake() // the first round sets the alarm, and no client may come to cause one
	}
	go l.run()
}

// Pause returns when the loop has ended its round and no goroutine runs it. Its connections stay, and what they send waits in the kernel:
// Start has it go on.
func (l *Loop) Pause() {
	l.pausing.Store(true)
	l.Wake()
	l.Wait()
	l.started.Store(false)
	l.pausing.Store(false)
}

// Switch has another executor carry out what the connections ask from now on. The loop is paused, and the last one has handed over.
func (l *Loop) Switch(to *executor.Executor) {
	for c := range l.conns.all {
		to.Memory().CountOutput(c.outputBytes)
	}
	to.Memory().CountOutput(l.output.counted)
	l.executor, l.failures = to, 0
}

// run serves until Pause or Stop.
func (l *Loop) run() {
	defer close(l.done)
	runningLoops.Add(1)
	defer runningLoops.Add(-1)
	y := yielder{last: time.Now()}
	for !l.stopping.Load() {
		l.round(l.wait())
		if l.pausing.Load() {
			return
		}
		y.yield(l.now)
	}
	l.drain()
}

// wait returns the sockets that are ready.
func (l *Loop) wait() []event {
	timeout := -1
	if len(l.laggards.list) > 0 {
		timeout = int(probeEvery.Milliseconds())
	} else if len(l.slow) > 0 {
		timeout = int(slowEvery.Milliseconds())
	}
	if len(l.pending) > 0 || len(l.going) > 0 || len(l.bulk) > 0 || len(l.failing) > 0 {
		timeout = 0
	}
	return l.poll(timeout)
}

// poll returns the sockets that are ready, after timeout ms at most; -1: any time.
func (l *Loop) poll(timeout int) []event {
	events, err := l.poller.wait(timeout)
	if err != nil {
		l.logger.Error("wait for sockets", "err", err)
	}
	return events
}

// round is read, execute, commit, send.
func (l *Loop) round(events []event) {
	l.begin()
	if len(l.growing) > 0 {
		l.takeGrown()
	}
	l.ready, l.pending = l.pending, l.ready[:0]
	for _, c := range l.ready {
		c.queued = true
	}
	l.take(events)
	if l.listen != nil {
		l.listen.resume()
	}
	if l.forwards {
		l.fillUpstreams()
	}
	for done, looks := 0, 0; ; {
		batch := l.ready[done:min(done+batchConns, len(l.ready))]
		done += len(batch)
		for _, c := range batch {
			c.queued = false
			c.fill()
		}
		if !l.running {
			l.lock()
		}
		l.executor.BeginBatch()
		for _, c := range batch {
			c.execute()
		}
		through := done == len(l.ready)
		if through && (looks == looksForMore || !l.executor.WillSync()) {
			break // the lock is kept to the end of the round
		}
		l.executor.EndBatch()
		full := l.executor.RoundOver() || done%replyConns == 0 && !l.settings.ClusterEnabled() && !l.executor.WillSync()
		if full {
			l.commit()
		} else if l.executor.Ahead() {
			continue
		}
		l.unlock()
		if full {
			l.send()
		}
		if through {
			looks++
			if l.take(l.poll(0)); done == len(l.ready) {
				looks = looksForMore
			}
		}
	}
	if l.ticks {
		l.executor.Tick()
	}
	l.executor.EndBatch()
	if l.forwards {
		l.forwardRound()
	}
	l.mailbox()
	l.node.Stats.LoopCycles++
	l.commit()
	l.unlock()
	l.send()
	if l.shakes.take() { // at the end, for a look in between may have taken the news of it
		l.Wake()
	}
}

func (l *Loop) lock() {
	l.executor.Lock()
	l.executor.InRound(true)
	l.running = true
}

func (l *Loop) unlock() {
	l.running = false
	l.executor.InRound(false)
	l.executor.Unlock()
}

// take notes what the poller said about sockets.
func (l *Loop) take(events []event) {
	l.sent = 0
	for i := range events {
		l.event(&events[i])
	}
}

// event notes what the poller said about one socket.
func (l *Loop) event(ev *event) {
	fd := int(ev.fd)
	c := l.conns.get(fd)
	if c == nil {
		if l.listen != nil && l.listen.has(fd) {
			l.listen.accept(fd)
		} else if x := l.upstreams[fd]; x != nil {
			x.event(ev.events)
		}
		return
	}
	if (c.closing || l.draining || c.goesOn() || c.forwarder.busy()) && ev.events&(hungUp|broken) != 0 {
		c.hangUp() // nobody is there to take what waits
	}
	if c.closed {
		return
	}
	if ev.events&writable != 0 {
		c.wantOut = false
		c.sendLater()
	}
	if ev.events&(readable|halfEnded|hungUp|broken) != 0 {
		c.readable = true
		if c.starved && ev.events&(halfEnded|hungUp|broken) != 0 {
			c.ending = true
			c.rearm()
		}
		if !c.queued {
			c.queued = true
			l.ready = append(l.ready, c)
		}
	}
}

// mailbox takes what other loops and the executor left: new and resumed connections. Under the lock.
func (l *Loop) mailbox() {
	for _, c := range l.joining {
		l.adopt(c)
	}
	l.joining = l.joining[:0]
	for _, c := range l.resumed {
		c.resuming = false
		if !c.idle() || c.mustFollow() {
			c.look()
		}
	}
	l.resumed = l.resumed[:0]
}

// commit ends the round: the frame is written, and what is in the sessions' writers moves to the connections, marked with
// the index it waits for. Under the lock.
func (l *Loop) commit() {
	l.node.Stats.Reads, l.node.Stats.Writes = l.node.Stats.Reads+l.reads, l.node.Stats.Writes+l.writes
	l.reads, l.writes = 0, 0
	l.now = l.executor.Now()
	index, doubt := l.executor.EndRound(&l.failures)
	l.takeMessages(index)
	for _, c := range l.going {
		c.account()
	}
	for _, c := range l.dirty {
		c.dirty = false
		if doubt && !c.sentinel {
			c.doubt()
		}
		c.unsolicited = c.s.Answers == 0 && (c.unsolicited || !c.owes())
		c.take(index)
		if !c.overLimit() {
			c.noteSlow()
			l.sending = append(l.sending, c)
		}
	}
	l.dirty = l.dirty[:0]
	if l.forwards {
		l.pump()
	}
	if len(l.resumed) > 0 {
		l.Wake() // the mailbox was emptied before
	}
	l.checkSlow()
	l.reviewOutput()
	closing := l.closing
	l.closing = nil
	for _, c := range closing {
		c.closing = true
		if c.closeNow {
			c.shut()
		} else if !c.closed {
			if c.s.Dismissed {
				c.forwarder.end() // its remaining commands only wait
			}
			c.rearm()
			l.sending = append(l.sending, c)
		}
	}
	if l.ticks {
		l.poller.alarm(l.executor.NextTick())
	}
}

// send writes what may leave, and what the log released since.
func (l *Loop) send() {
	held := l.held
	l.held = nil
	for _, c := range held {
		c.held = false
		c.offer()
	}
	for _, c := range l.sending {
		c.offer()
	}
	l.sending = l.sending[:0]
	l.catchUp()
	if l.forwards {
		l.writeUpstreams()
	}
	l.tellMessages()
	if len(l.loads.list) > 0 {
		l.takeLoaded()
	}
	if len(l.going) > 0 {
		l.goOn()
	}
}

// drain sends what was answered, as far as clients take it in time, and closes every connection.
func (l *Loop) drain() {
	l.draining = true
	if l.listen != nil {
		l.listen.watch(0)
	}
	for c := range l.conns.all {
		c.rearm()
	}
	l.lock()
	l.commit()
	l.unlock()
	deadline := time.Now().Add(time.Duration(l.settings.ShutdownTimeout()) * time.Second)
	for l.send(); l.closeIdle() && time.Now().Before(deadline); l.send() {
		timeout := 10
		if len(l.going) > 0 || len(l.bulk) > 0 {
			timeout = 0
		}
		events, _ := l.poller.wait(timeout)
		l.take(events)
		if len(l.upstreams) > 0 {
			l.fillUpstreams()
			l.lock()
			l.forwardRound()
			l.commit()
			l.unlock()
		}
	}
	l.lock()
	for c := range l.conns.all {
		c.shut()
	}
	l.closeUpstreams()
	l.unlock()
}

// closeIdle closes the connections whose output was sent, at once: what a client still sends is not carried out, and the sooner it
// hears of that the better. It tells whether others are left, whose output waits for the log or for the client.
func (l *Loop) closeIdle() (left bool) {
	var idle []*conn
	for c := range l.conns.all {
		if c.owes() || c.forwarder.answering() {
			left = true
		} else {
			idle = append(idle, c)
		}
	}
	if len(idle) == 0 {
		return left
	}
	l.lock()
	defer l.unlock()
	for _, c := range idle {
		c.shut()
	}
	return left
}

// Close releases what the loop has of the system. Call it when it has stopped and nobody calls Wake any more: the number of
// its descriptor may mean another file by then.
func (l *Loop) Close() {
	l.lock()
	for c := range l.conns.all {
		c.shut() // it was paused, and never went on
	}
	for _, c := range l.joining {
		c.shut() // accepted by another loop after this one stopped
	}
	l.unlock()
	l.shakes.close()
	l.growers.Wait()
	l.loads.close()
	l.poller.free()
}
