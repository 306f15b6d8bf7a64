package resp

// Joined joins several replies into one, for a command that is carried out in pieces. It owns the
// memory of the replies.
type Joined struct {
	parts []Rest
	size  int  // bytes of the parts that are text
	long  bool // a part of some reply was deferred already
}

// Take moves the output of w, from an index in Buf on, to the end of j. Afterwards w is empty.
func (j *Joined) Take(w *Writer, from int) {
	for _, gap := range w.Gaps {
		j.text(w.Buf[from:gap.At])
		j.parts, from, j.long = append(j.parts, gap.Rest), gap.At, true
	}
	j.text(w.Buf[from:])
	w.Buf, w.Gaps = nil, nil
}

func (j *Joined) text(b []byte) {
	if len(b) > 0 {
		j.parts, j.size = append(j.parts, &Bytes{b}), j.size+len(b)
	}
}

// Size returns how many bytes j holds.
func (j *Joined) Size() int { return j.size }

// WriteTo writes all joined replies as a part of a reply that has begun. If they are too large, it
// defers them.
func (j *Joined) WriteTo(w *Writer) {
	if w.Piece > 0 && (j.long || j.size > w.Room()) {
		w.PutOff(j)
		return
	}
	for j.Append(w, keptWhole) {
	}
}

// keptWhole is how many bytes each call of Append writes if nothing is deferred.
const keptWhole = 1 << 20

// Append implements Rest.
func (j *Joined) Append(w *Writer, limit int) (more bool) {
	for start := w.Len(); len(j.parts) > 0 && w.Len()-start < limit; {
		if !j.parts[0].Append(w, limit-(w.Len()-start)) {
			j.parts[0] = nil // free the memory of this part
			j.parts = j.parts[1:]
		}
	}
	return len(j.parts) > 0
}

// HeadAt reads the number in the head of a reply at an index in Buf, such as `:12` or `*12`. next
// is the index after the head.
func (w *Writer) HeadAt(at int) (n int64, next int) {
	digits := at + 1
	for next = digits; w.Buf[next] != '\r'; next++ {
	}
	n, _ = ParseInt(w.Buf[digits:next])
	return n, next + len("\r\n")
}
