package session

// Queued is one command of a transaction; its arguments are copies.
type Queued struct {
	Args [][]byte
	Spec any // *command.Spec
}

// QueueRoom is memory for the commands of a small transaction. Job libraries send one for each job,
// so the next transaction uses the room again. Commands that do not fit get memory of their own.
type QueueRoom struct {
	commands  [8]Queued
	args      [48][]byte
	usedArgs  int
	usedTexts int
	texts     [4 << 10]byte
}

// Commands returns an empty queue.
func (r *QueueRoom) Commands() []Queued { return r.commands[:0] }

// Copy returns a copy of args, which is valid until Reset.
func (r *QueueRoom) Copy(args [][]byte) [][]byte {
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	kept, texts := cut(r.args[:], &r.usedArgs, len(args)), cut(r.texts[:], &r.usedTexts, size)
	for i, arg := range args {
		n := copy(texts, arg)
		kept[i], texts = texts[:n:n], texts[n:]
	}
	return kept
}

// cut returns the next n elements of buf, or new ones if buf has too few left.
func cut[T any](buf []T, used *int, n int) []T {
	from := *used
	if n > len(buf)-from {
		return make([]T, n)
	}
	*used += n
	return buf[from:*used:*used]
}

// Reset makes the room free for another transaction.
func (r *QueueRoom) Reset() {
	clear(r.commands[:])
	clear(r.args[:r.usedArgs])
	r.usedArgs, r.usedTexts = 0, 0
}
