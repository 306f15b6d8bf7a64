package combinations

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// finding is a broken promise. Findings of one kind probably have the same cause.
type finding struct{ kind, detail string }

// fail ends the run with a finding.
func fail(kind, format string, args ...any) { panic(&finding{kind, fmt.Sprintf(format, args...)}) }

func must(kind string, err error) {
	if err != nil {
		fail(kind, "%v", err)
	}
}

// ownFrame matches a function of this module in a stack, and its file and line.
var ownFrame = regexp.MustCompile(`\ngithub.com/streamd/streamd/(\S+)\(.*\n.*/(\S+:\d+)`)

// catch returns the finding or the panic that ends work, nil if there is none.
func catch(work func()) (found *finding) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case *finding:
			found = cause
		default:
			// The panic of a script brings the stack of its cause.
			message, stack, _ := strings.Cut(fmt.Sprintf("%v\n%s", cause, debug.Stack()), "\n")
			_, stack, _ = strings.Cut(stack, "\npanic(")
			frames := ownFrame.FindAllStringSubmatch(stack, 8)
			found = &finding{"a panic in " + frames[0][1], message}
			for _, frame := range frames {
				found.detail += "\n" + frame[1] + " " + frame[2]
			}
		}
	}()
	work()
	return nil
}

// run is a server with its clients.
type run struct {
	node    *node
	db      int
	client  *client
	blocked []*client
	reader  *client           // makes the views
	adds    map[body][]string // the command that has sent each message
	view    view
	seen    uint64 // frames that were written before the view

	// unwatched means that no reads come between the steps. Reads make the server catch up with
	// expiry, policies and timed work, and so hide the faults of a server that is behind.
	unwatched bool
	nacked    []stream.ID // XNACK has named them
	receipts  receiptBook
	corrected bool // the run has begun at correctedLevel or above

	log   *strings.Builder // takes the transcript; may be nil
	depth int              // of calls of do
}

func newRun(s setup) *run {
	r := &run{node: newNode(s), adds: map[body][]string{}, corrected: s.level >= correctedLevel}
	r.receipts = receiptBook{map[string][]string{}, map[pendingEntry]string{}}
	r.connect()
	return r
}

func (r *run) connect() {
	r.client, r.reader, r.blocked = r.node.connect(r.db), r.node.connect(0), nil
}

// play runs steps on a new server, and returns the first finding.
func play(s setup, steps []step, unwatched bool, log *strings.Builder) *finding {
	defer closeDisks()
	return catch(func() {
		r := newRun(s)
		r.unwatched, r.log = unwatched, log
		for _, next := range steps {
			r.do(next)
		}
		r.node.checkReplicas()
	})
}

// do carries out a step, checks its outcome, and returns its reply.
func (r *run) do(s step) (reply resp.Value) {
	r.depth++
	defer func() { r.depth-- }()
	r.record("", s)
	if len(s.commands) == 0 {
		r.direct(s)
		r.check(nil, true)
		return reply
	}
	reply, calls := r.call(s)
	r.check(calls, false)
	return reply
}

// record adds a line to the transcript. The steps within a step become comments.
func (r *run) record(prefix string, line fmt.Stringer) {
	if r.log != nil {
		fmt.Fprintf(r.log, "%s%s%v\n", strings.Repeat("# ", max(r.depth-1, 0)), prefix, line)
	}
}

// call sends the commands of a step, and returns those that were answered.
func (r *run) call(s step) (reply resp.Value, calls []call) {
	var replies []resp.Value
	s.commands = r.receipts.fill(s.commands)
	switch s.kind {
	case multi:
		reply = r.client.transaction(s.commands)
		replies = reply.Elems
	case script:
		reply = r.client.script(s.commands, s.n)
		replies = reply.Elems
	default:
		r.client.send(s.commands[0])
		var answered bool
		if reply, answered = r.client.reply(); !answered {
			r.blocked, r.client = append(r.blocked, r.client), r.node.connect(r.db)
			return reply, nil
		}
		replies = []resp.Value{reply}
	}
	r.record("", reply)
	for i, v := range replies {
		args := s.commands[i]
		r.adds[bodyIn(args)] = args
		calls = append(calls, call{r.db, args, v})
		r.receipts.note(calls[i])
		if args[0] == "XNACK" || args[0] == "XDELIVERY" && slices.Contains([]string{"SILENT", "FAIL", "FATAL"}, args[3]) {
			r.nacked = append(r.nacked, idsIn(args)...)
		}
	}
	return reply, calls
}

// direct carries out a step without commands.
func (r *run) direct(s step) {
	switch n := r.node; s.kind {
	case use:
		r.db = int(s.n) % n.databases()
		r.client.read("SELECT", itoa(int64(r.db)))
	case wait:
		for end := n.nowMS + s.n; n.nowMS < end; {
			n.pass(min(n.tick(), end-n.nowMS))
			n.tick()
			r.check(nil, false)
		}
	case stall:
		n.pass(s.n)
	case jump:
		n.jump(s.n)
	case restart:
		n.checkReplicas()
		n.pass(s.n)
		n.start()
		r.connect()
	case snapshot:
		n.snapshot()
		n.checkVersions(r.view)
	case upgrade:
		if n.level < machine.NewestLevel {
			n.level = machine.NewestLevel
			n.publish()
		}
	case drain:
		if r.unwatched {
			r.view = r.reader.look()
			r.woken()
			r.unwatched = false
		}
		r.drain()
	default:
		fail("the transcript is wrong", "%v is no step", s)
	}
}

// check audits a step. It reads a new view if the log has grown, or if always is set.
func (r *run) check(calls []call, always bool) {
	if r.unwatched {
		return
	}
	a := openAccount(r.view, r.adds, r.node.clock, r.node.level)
	if always || r.node.written() != r.seen {
		r.view = r.reader.look()
		r.seen = r.node.written()
		r.node.checkReplicas()
	}
	for _, c := range append(calls, r.woken()...) {
		a.note(c)
	}
	a.audit(r.view)
}

// woken returns the blocked commands that have got their replies.
func (r *run) woken() (calls []call) {
	r.blocked = slices.DeleteFunc(r.blocked, func(c *client) bool {
		reply, answered := c.reply()
		if answered {
			r.record("# a blocked "+c.last[0]+" gets ", reply)
			calls = append(calls, call{c.session.DB, c.last, reply})
			if !r.unwatched { // else the reply may be old
				r.receipts.note(calls[len(calls)-1])
			}
		}
		return answered
	})
	return calls
}
