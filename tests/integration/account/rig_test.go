package account

import (
	"cmp"
	"encoding/base64"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const (
	// slots is how many jobs an application's workers run at once.
	slots = 4
	// pollEvery is the pause of a client after an error, and of the rig between two looks.
	pollEvery = 100 * time.Millisecond
	// Workers stand still if they take no new job for defaultStall.
	defaultStall = 20 * time.Second
	// With room they get drainStall, which outlasts BullMQ's lock and its next check for stalled jobs.
	drainStall = 90 * time.Second
	// maxDowntime is how long a producer waits for a server. Our own producers retry a little longer.
	maxDowntime = 25 * time.Second
)

// application is a producer and its workers. Their handlers call rig.handle, and succeed.
type application interface {
	// add offers a job, or a flow of jobs with consecutive numbers.
	add(first int, payload string) answer
	startWorkers()
	// backlog returns how many jobs wait for a worker, or are in its hands.
	backlog() (int, error)
	// remains returns the jobs that are marked as failed, and how many finished ones the server has.
	remains() (failed map[int]bool, history int)
}

// restarter is an application whose workers need an operator once they stand still.
type restarter interface {
	restartAround(giveRoom func())
}

// rig plays one scene on one program.
type rig struct {
	scene
	*servers
	app    application
	ledger ledger
	noise  *rand.ChaCha8

	handlers     chan chan struct{} // a handler sends a channel, and waits until it is closed
	producerDone chan struct{}
	hasWorker    atomic.Bool // a handler was called
	workerExits  atomic.Int32
	down         bool // the producer has given up after maxDowntime
}

// outcome is the account of a scene.
type outcome struct {
	counts
	left        int // the backlog in the end
	history     int
	kills       int
	workerExits int
	checkFails  bool
}

func play(t *testing.T, p program, sc scene) outcome {
	r := &rig{
		scene:        sc,
		servers:      startServers(t, p, sc),
		noise:        rand.NewChaCha8([32]byte{}),
		handlers:     make(chan chan struct{}),
		producerDone: make(chan struct{}),
	}
	r.stall = cmp.Or(r.stall, suite.Scale(0, suite.Timeout, defaultStall)) // CI has a busy machine
	r.app = sc.newApp(r)
	begin := time.Now()
	logStep := func(name string) {
		c := r.ledger.count(nil)
		t.Logf("%s after %.0f s: %d accepted, %d refused, %d run, %d kills",
			name, time.Since(begin).Seconds(), c.accepted, c.refused, c.ran, r.kills.Load())
	}

	r.begin()
	logStep("full")
	stalled := r.holdAtLimit()
	logStep("the producer stops")
	if !stalled {
		stalled = r.drain(r.stall) > 0
	}
	logStep("room")
	r.ledger.noteRoom()
	if app, ok := r.app.(restarter); ok && stalled {
		app.restartAround(r.giveRoom)
	} else {
		r.giveRoom()
	}
	left := r.drain(drainStall)
	logStep("the end")

	checkFails := !p.isRedis && !r.passCheck()
	failed, history := r.app.remains()
	return outcome{
		counts:      r.ledger.count(failed),
		left:        left,
		history:     history,
		kills:       int(r.kills.Load()),
		workerExits: int(r.workerExits.Load()),
		checkFails:  checkFails,
	}
}

// handle is the work of a handler, which gets the numbers of its jobs.
func (r *rig) handle(numbers ...string) {
	r.hasWorker.Store(true)
	r.awaitTurn()
	for _, number := range numbers {
		job, err := strconv.Atoi(number)
		if err != nil {
			r.t.Errorf("a worker got a damaged job: %v", err)
			continue
		}
		r.ledger.noteRun(job)
	}
}

// awaitTurn waits until the producer has filled the server, or has stopped.
func (r *rig) awaitTurn() {
	proceed := make(chan struct{})
	select {
	case r.handlers <- proceed:
		select {
		case <-proceed:
		case <-r.producerDone:
		}
	case <-r.producerDone:
	case <-r.t.Context().Done():
	}
}

// begin fills the server and starts the workers, in the scene's order.
func (r *rig) begin() {
	if r.lateWorkers {
		r.fill()
		r.app.startWorkers()
		return
	}
	r.app.startWorkers()
	r.offer()
	kit.Until(r.t, "a worker takes the first job", r.hasWorker.Load)
	r.fill()
}

// offer adds a job whose payload hardly compresses.
func (r *rig) offer() answer {
	payload := make([]byte, r.jobBytes*3/4)
	_, _ = r.noise.Read(payload)
	return r.ledger.offer(max(r.flowJobs, 1), func(first int) answer {
		return r.app.add(first, base64.RawURLEncoding.EncodeToString(payload))
	})
}

// fill adds jobs until one is refused, or until the server is down.
func (r *rig) fill() {
	offerBytes := max(r.flowJobs, 1) * r.jobBytes
	for range 2 * (r.mib << 20) / offerBytes {
		deadline := time.Now().Add(maxDowntime)
		a := r.offer()
		if a == uncertain {
			r.awaitReturn(deadline)
		}
		r.down = a != accepted && time.Now().After(deadline)
		if r.down || a == refused {
			return
		}
	}
	r.t.Fatal("the server has taken twice its limit")
}

// holdAtLimit lets the scene's number of handlers return, and fills the server before each. It
// reports whether the workers stood still before that.
func (r *rig) holdAtLimit() (stalled bool) {
	defer close(r.producerDone)
	lastRun := time.Now()
	for left := r.runsAtLimit; left > 0 && !r.down; {
		select {
		case proceed := <-r.handlers:
			r.fill()
			close(proceed)
			left--
			lastRun = time.Now()
		case <-time.After(pollEvery):
			if time.Since(lastRun) > r.stall {
				return true
			}
			r.fill()
		}
	}
	if r.limit == disk {
		// A refused XADD counts as arriving for a second, and would delete what workers finish then.
		kit.Pause(r.t.Context(), 2*time.Second)
	}
	return false
}

// drain waits until the backlog is empty or has not shrunk for the given time, and returns it.
func (r *rig) drain(stall time.Duration) (left int) {
	left = r.ledger.count(nil).accepted // if the server never answers
	lowest := math.MaxInt
	for progress := time.Now(); time.Since(progress) < stall; kit.Pause(r.t.Context(), pollEvery) {
		backlog, err := r.app.backlog()
		if err != nil {
			continue
		}
		if backlog < lowest {
			lowest = backlog
			progress = time.Now()
		}
		left = backlog
		if left == 0 && r.ledger.count(nil).lost == 0 {
			break
		}
		// Some workers remove a job before they run it, so an empty server is not yet the end.
		if left == 0 && time.Since(progress) > defaultStall/2 {
			break
		}
	}
	return left
}

// answerOf judges the text of a producer's error.
func answerOf(problem string) answer {
	if problem == "" {
		return accepted
	}
	for _, code := range []string{"OOM ", "EXECABORT ", "MISCONF ", "TRYAGAIN ", "LOADING ", "Script killed"} {
		if strings.Contains(problem, code) {
			return refused
		}
	}
	return uncertain
}

// answerTo is answerOf for a producer in Go.
func answerTo(err error) answer {
	if err == nil {
		return accepted
	}
	return answerOf(err.Error())
}
