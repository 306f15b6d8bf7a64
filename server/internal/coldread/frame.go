package coldread

import "github.com/streamd/streamd/server/machine"

// Most frames miss one directory and one block at most, so probes begin after that many loads. They
// end after a few rounds, because they do not help ops that depend on each other.
const firstProbe, lastProbe = 2, 10

// ProbeFrame adds the parts that the ops of a frame are likely to read to a Job that has missed
// one. Otherwise each stream of the frame would make a replica repeat all ops before it. Each op is
// tried alone on the state before the frame; undone must run its argument and roll it back.
func (j *Job) ProbeFrame(m *machine.Machine, frame []byte, undone func(work func())) {
	if j.loads < firstProbe || j.loads > lastProbe {
		return
	}
	var op machine.Op
	for len(frame) > 0 && !j.Full() {
		rest, err := machine.DecodeOp(frame, &op)
		if err != nil {
			return
		}
		// Errors do not count here: the replay of the whole frame reports those that are real.
		switch encoded := frame[:len(frame)-len(rest)]; {
		case op.DB >= m.Databases() || op.Kind == machine.Restore:
		case op.Kind == machine.StreamRewrite:
			_ = j.reader.Try(j, nil, func() { m.AskForBundles(&op) })
		case m.NeedsOf(&op, op.ClockMS()) != machine.NeedsNothing:
			undone(func() { _ = j.reader.Try(j, m, func() { _ = m.Replay(encoded) }) })
		}
		frame = rest
	}
}
