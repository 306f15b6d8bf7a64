package executor

import (
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Reading the clock costs a fifth as much as an XADD. So quick commands share one reading with
// their neighbours, and each is charged an equal share of the time. Commands are timed one by one
// if more precision is needed: with MONITOR, or with a threshold of the slow log or latency monitor
// below Redis's default.
const (
	sharedMost  = 16 // most commands that share a reading of the clock
	quickArgs   = 32 // a quick command has at most this many arguments
	quickBytes  = 16 << 10
	closeMicros = 10000 // below this slowlog-log-slower-than (µs), commands are timed one by one
	closeMillis = 10    // below this latency-monitor-threshold (ms), commands are timed one by one
)

// timing measures how long commands take, and reports them to statistics, slow log and monitors.
type timing struct {
	node   *session.Node
	clock  *batchClock
	ticks  *ticks
	parked *parking

	untimed untimed
	samples []sample // of commands in scripts, by their IDs
	cpu     cpuClock
	coarse  bool // quick commands may share a reading of the clock
}

// untimed holds the commands that ended since the clock was last read.
type untimed struct {
	n    int
	runs []run
}

// run counts executions of one command that all failed, or all succeeded.
type run struct {
	id, n  int
	failed bool
}

// add notes one execution.
func (u *untimed) add(id int, failed bool) {
	u.n++
	if last := len(u.runs) - 1; last >= 0 && u.runs[last].id == id && u.runs[last].failed == failed {
		u.runs[last].n++
		return
	}
	u.runs = append(u.runs, run{id, 1, failed})
}

// BeginBatch reads the clock; call it under the lock before the first Execute of a batch, and
// EndBatch after the last.
func (ex *Executor) BeginBatch() {
	ex.startBatch()
	ex.timing.lookCloser()
}

// EndBatch measures and counts the commands that were not counted yet.
func (ex *Executor) EndBatch() {
	if ex.timing.untimed.n > 0 {
		ex.timing.settle()
	}
}

// lookCloser decides whether quick commands may share a reading of the clock.
func (t *timing) lookCloser() {
	slow, latency := t.node.Settings.SlowlogMicros(), t.node.Settings.LatencyMillis()
	t.coarse = (slow < 0 || slow >= closeMicros) && (latency == 0 || latency >= closeMillis) && len(t.node.Monitors.All()) == 0
}

// settle reads the clock and counts the untimed commands. It returns the time that they took
// together.
func (t *timing) settle() time.Duration {
	t.ticks.stir()
	took := t.clock.advance()
	t.charge(took)
	return took
}

// charge counts the untimed commands. took is the time of all of them.
func (t *timing) charge(took time.Duration) {
	u := &t.untimed
	for _, r := range u.runs {
		t.node.Stats.Calls(r.id, r.n, took/time.Duration(u.n), r.failed)
	}
	u.n, u.runs = 0, u.runs[:0]
}

// quick reports whether a command is sure to end soon. cost is the CostBytes of its arguments.
func quick(spec *command.Spec, args [][]byte, cost int) bool {
	return (spec.Flags&command.Fast != 0 || spec.Traits.Has(command.Quick)) && len(args) <= quickArgs && cost <= quickBytes
}

// wasQuick reports whether a quick command did little work, so that it can share a reading of the
// clock. op is what it carried out.
func wasQuick(spec *command.Spec, op *machine.Op, written int) bool {
	if written > quickBytes {
		return false
	}
	if spec.Parse == nil {
		return true
	}
	return !op.Kind.Has(machine.DeletesKeys) && (op.Flags&(machine.TrimMaxLen|machine.TrimMinID) == 0 || op.Flags&machine.TrimApprox != 0)
}

// runTimed runs a command, counts it, and notes slow ones. A parked command is counted when its
// wait ends. cost is the CostBytes of its arguments.
func (ex *Executor) runTimed(c *call, cost int) Outcome {
	s, spec, args := c.s, c.spec, c.args
	shares := ex.timing.coarse && quick(spec, args, cost)
	if !shares {
		ex.EndBatch()
		ex.timing.readCPU()
	}
	failures, before, cpu := s.W.Failed, s.W.Len(), ex.timing.cpu.used
	out := ex.run(c)
	if out == Again { // it was undone, and waits for the disk
		s.Commands--
		ex.timing.settle()
		return out
	}
	if out != Parked {
		ex.timing.count(s, spec, failures)
	}
	if shares && wasQuick(spec, &c.op, s.W.Len()-before) {
		if ex.timing.untimed.n >= sharedMost {
			ex.timing.settle()
		}
		return out
	}
	took := ex.timing.settle()
	ex.timing.examine(s, spec, args, took, cpu, out == Parked)
	ex.timing.lookCloser()
	return out
}

// Commands of a script cannot share a reading of the clock, because the script computes between
// them. So only some executions of a quick command are timed, and stand for the next ones.
const (
	sampleEvery   = 8
	longestSample = 50 * time.Microsecond // a longer execution stands for no other
)

// sample is the last measurement of a command in a script.
type sample struct {
	took time.Duration
	left int // number of further executions that are taken to last as long
}

// runSampled runs a command of a script, and returns its duration or an estimate of it.
func (ex *Executor) runSampled(c *call) time.Duration {
	if ex.timing.samples == nil {
		ex.timing.samples = make([]sample, len(ex.table.Specs()))
	}
	last := &ex.timing.samples[c.spec.ID]
	sampled := ex.timing.coarse && quick(c.spec, c.args, shard.CostBytes(c.args))
	if sampled && last.left > 0 {
		last.left--
		ex.run(c)
		return last.took
	}
	begun := time.Since(ex.rawStart) // half the price of time.Now
	ex.run(c)
	took := time.Since(ex.rawStart) - begun
	if sampled && took < longestSample {
		*last = sample{took, sampleEvery - 1}
	}
	return took
}

// count notes that a command has ended. failures is the error count of its session before the
// command. settle adds the time.
func (t *timing) count(s *session.Session, spec *command.Spec, failures int) {
	if s.Sentinel {
		return // its commands are of another table
	}
	failed := s.W.Failed != failures
	if failed && spec.Step != command.StepEval { // eval counts each error of a script once, whoever caught it
		t.node.Stats.Error(s.W.LastError.Code())
	}
	t.untimed.add(spec.ID, failed)
}

// examine shows a command to monitors. It also adds a slow command to the slow log, unless the
// command is parked. cpu is the processor time of the process before the command.
func (t *timing) examine(s *session.Session, spec *command.Spec, args [][]byte, took, cpu time.Duration, waits bool) {
	n := t.node
	if spec.Flags&(command.Admin|command.SkipMonitor) == 0 {
		t.feedMonitors(s, spec, args)
	}
	if s.Unseen {
		return
	}
	if waits {
		t.examineLater(s, spec, args, took)
		return
	}
	if t.slow(spec, took) {
		computed := t.cpuSince(cpu, took)
		entry := session.NewSlowEntry(n, s, spec.Redacted(args, nil))
		entry.CPUMicros = computed.Microseconds()
		n.Slowlog.Add(n, entry, took, t.clock.nowMS)
	}
	if limit := n.Settings.LatencyMillis(); limit > 0 && took.Milliseconds() >= limit {
		event := "command"
		if spec.Flags&command.Fast != 0 {
			event = "fast-command"
		}
		n.Latency.Add(event, t.clock.nowMS, took.Milliseconds())
	}
}

// feedMonitors shows a command to the clients that sent MONITOR, without its secrets.
func (t *timing) feedMonitors(s *session.Session, spec *command.Spec, args [][]byte) {
	if len(t.node.Monitors.All()) == 0 || s.Unseen {
		return
	}
	var buf [8][]byte
	t.node.FeedMonitors(s, spec.Redacted(args, buf[:0]), t.clock.batchStart.Add(t.clock.lastMono).UnixMicro())
}

// examineLater prepares the slow log entry of a command that waits for data or replicas. The entry
// is added when the wait ends; the time spent waiting does not count. This is needed only if the
// threshold of the slow log is low.
func (t *timing) examineLater(s *session.Session, spec *command.Spec, args [][]byte, took time.Duration) {
	w, limit := t.parked.bySession[s], t.node.Settings.SlowlogMicros()
	if w == nil || w.kind == waitDelay || limit < 0 || limit >= closeMicros || spec.Flags&command.SkipSlowlog != 0 {
		return
	}
	entry := session.NewSlowEntry(t.node, s, spec.Redacted(args, nil))
	w.slow, w.took = &entry, took
}

// slow reports whether a command belongs in the slow log, and counts it if so.
func (t *timing) slow(spec *command.Spec, took time.Duration) bool {
	limit := t.node.Settings.SlowlogMicros()
	if limit < 0 || took.Microseconds() < limit || spec.Flags&command.SkipSlowlog != 0 {
		return false
	}
	t.node.Stats.Slow(spec.ID, took)
	return true
}

// Now returns the last reading of the clock.
func (ex *Executor) Now() time.Time { return ex.batchStart.Add(ex.lastMono) }
