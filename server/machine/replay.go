package machine

import "fmt"

// batchBytes is how many bytes of payloads a batch takes, unless one op is larger: little enough that what one core decodes is
// still in the cache when another applies it.
const batchBytes = 64 << 10

// batchOps bounds the ops of a batch of usual size. A decoded op takes hundreds of bytes however short
// it is in the log, and a start must not need much more memory than the server had.
const batchOps = 512

// batchDueOps bounds the StreamDue ops of a batch of usual size. Each may copy far more than its
// bytes in the log, and a start waits for the garbage collector only between batches and frames.
const batchDueOps = 16

// Batch is a run of logged ops, decoded by one goroutine to be applied by another. It owns the bytes that its ops refer to.
type Batch struct {
	buf    []byte
	ops    []Op // the first n are in use, the others keep their room
	n      int
	due    int // number of StreamDue ops
	frames []batchFrame
	index  uint64 // see Index
}

// batchFrame says up to which op a batch holds those of the frame with this index.
type batchFrame struct {
	index uint64
	end   int
}

// Decode takes the ops at the front of the payload of a frame, as many as there is room for, and returns the rest, which belongs
// into the next batch. Nothing refers to payload afterwards. At an error the ops before the malformed one are in the batch.
func (b *Batch) Decode(payload []byte, index uint64) (rest []byte, err error) {
	for {
		if b.buf == nil {
			b.buf = make([]byte, 0, batchBytes)
		}
		from := len(b.buf)
		part := payload[:min(len(payload), cap(b.buf)-from)]
		b.buf = append(b.buf, part...)
		left, err := b.decode(b.buf[from:])
		b.frames = append(b.frames, batchFrame{index, b.n})
		switch {
		case err == nil || len(part) == len(payload):
			return payload[len(part)-left:], err
		case b.n > 0:
			return payload[len(part)-left:], nil // an op that was cut off has no valid encoding
		}
		b.Reset()
		b.buf = make([]byte, 0, len(payload)) // for an op that is larger than all that is there
	}
}

// decode adds the ops in src and returns how many bytes of it are left.
func (b *Batch) decode(src []byte) (left int, err error) {
	for len(src) > 0 {
		if (b.n == batchOps || b.due == batchDueOps) && cap(b.buf) == batchBytes {
			return len(src), nil
		}
		if b.n == len(b.ops) {
			b.ops = append(b.ops, Op{})
		}
		rest, err := DecodeOp(src, &b.ops[b.n])
		if err != nil {
			return len(src), err
		}
		if op := &b.ops[b.n]; op.Kind.Has(KeepsInput) && 2*len(op.Args[0]) > max(cap(b.buf), 2*batchBytes) {
			op.Owned = true // Reset leaves the bytes to it
		}
		if b.ops[b.n].Kind == StreamDue {
			b.due++
		}
		b.n++
		src = rest
	}
	return 0, nil
}

// Len returns the number of ops in the batch.
func (b *Batch) Len() int { return b.n }

// Index returns the frame that ReplayBatch was applying when it ended, by an error or a panic.
func (b *Batch) Index() uint64 { return b.index }

// Reset empties the batch.
func (b *Batch) Reset() {
	if cap(b.buf) > batchBytes { // lets go of it
		clear(b.ops[:b.n])
		b.buf = nil
	}
	b.buf, b.n, b.frames = b.buf[:0], 0, b.frames[:0]
	b.due = 0
}

// ReplayBatch applies the ops of a batch as Replay does. At an error it returns the index of the frame.
func (m *Machine) ReplayBatch(b *Batch) (index uint64, err error) {
	return m.ReplayBatchWith(b, func() {})
}

// ReplayBatchWith is ReplayBatch for a full process. A short op may copy many entries, so it calls
// pace before each frame, which may wait for the collector.
func (m *Machine) ReplayBatchWith(b *Batch, pace func()) (index uint64, err error) {
	done := 0
	for _, f := range b.frames {
		pace()
		for b.index = f.index; done < f.end; done++ {
			if err := m.again(&b.ops[done]); err != nil {
				return f.index, err
			}
		}
	}
	// No ticks run during a start. Without this walk, all streams that were made after a policy
	// would stay unpacked. It has to go faster than they are made.
	passed := m.rollout.unpacked
	m.rollout.unpacked = 0
	m.RollOut(8 * passed)
	return 0, nil
}

// Replay applies the ops of one frame of the log, which were carried out before. An op that is refused now was logged by
// something that is not this machine: the state cannot be trusted after that.
func (m *Machine) Replay(payload []byte) error { return ReplayIf(m, payload, nil) }

// ReplayIf is m.Replay, but stops before an op for which admit returns an error. admit may be nil.
func ReplayIf(m *Machine, payload []byte, admit func(*Machine, *Op) error) error {
	op := &m.replay
	for len(payload) > 0 {
		rest, err := DecodeOp(payload, op)
		if err != nil {
			return err
		}
		op.Draft, m.foreseen = m.foreseen, nil
		if admit != nil {
			if err := admit(m, op); err != nil {
				return err
			}
		}
		if err := m.again(op); err != nil {
			return err
		}
		payload = rest
	}
	return nil
}

// again applies an op that was carried out before.
func (m *Machine) again(op *Op) error {
	m.reach(int64(op.DB))
	switch op.Kind {
	case Copy, Move:
		m.reach(op.N[TargetDB])
	case SwapDB:
		m.reach(max(op.N[SwapFirstDB], op.N[SwapSecondDB]))
	}
	if m.Apply(op, nil)&Refused != 0 {
		if op.Kind == Check {
			return ErrDiverged
		}
		return fmt.Errorf("an op that was carried out before is now refused (kind %d, key %q)", op.Kind, op.Key)
	}
	return nil
}
