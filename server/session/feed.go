package session

import "weak"

// feed holds messages for clients that all get the same ones, such as the subscribers of a channel.
// It has one copy in RESP2 and one in RESP3. The connections refer to these copies, so a message
// takes the same memory however many clients are slow to read it.
type feed [2]sharedFrames

// sharedFrames appends frames to buffers whose written part never changes. So the unread messages
// of a client form a few contiguous slices, not one slice per message.
type sharedFrames struct {
	buf   weak.Pointer[sharedBuffer] // the newest buffer; freed when no connection refers to it
	used  int                        // bytes of buf that are used
	total int64                      // bytes of all frames so far
}

type sharedBuffer [16 << 10]byte

// add returns a copy of frame and its position in the feed. The copy must not be changed.
func (f *sharedFrames) add(frame []byte) ([]byte, Place) {
	at := Place{f, f.total}
	f.total += int64(len(frame))
	if len(frame) > len(sharedBuffer{}) {
		return append([]byte(nil), frame...), at
	}
	buf := f.buf.Value()
	if buf == nil || f.used+len(frame) > len(buf) {
		buf = new(sharedBuffer)
		f.buf, f.used = weak.Make(buf), 0
	}
	from := f.used
	f.used += copy(buf[from:], frame)
	return buf[from:f.used], at
}

// Place is the position of a text in a feed.
type Place struct {
	of *sharedFrames
	at int64
}

// Behind returns the position after text, which begins at p.
func (p Place) Behind(text []byte) Place { return Place{p.of, p.at + int64(len(text))} }

// SharedText is output that a session shares with others. It is sent before the output in
// Session.W.
type SharedText struct {
	Text  []byte // must be neither changed nor appended to
	Place Place
	Known bool   // the round that produced the text is over, and Index is set
	Index uint64 // log index that the text waits for, as in a ReplySpan
}

// share adds a frame of a feed to the output of s.
func (s *Session) share(frame []byte, at Place) {
	s.SharedBytes += len(frame)
	if last := len(s.Shared) - 1; last >= 0 && !s.Shared[last].Known && Follows(s.Shared[last].Text, frame) {
		before := &s.Shared[last]
		before.Text = before.Text[:len(before.Text)+len(frame)]
		return
	}
	s.Shared = append(s.Shared, SharedText{Text: frame, Place: at})
}

// Follows reports whether b directly follows a in the same buffer of a feed.
func Follows(a, b []byte) bool {
	return cap(a)-len(a) >= len(b) && len(b) > 0 && &a[:len(a)+1][len(a)] == &b[0]
}

// SealShared records the log index that the shared texts of the last round wait for.
func (s *Session) SealShared(index uint64) {
	for i := range s.Shared {
		if at := &s.Shared[i]; !at.Known {
			at.Known, at.Index = true, index
		}
	}
}

// DropShared removes the shared texts, after they were taken or if they are not to be sent.
func (s *Session) DropShared() {
	clear(s.Shared)
	s.Shared, s.SharedBytes = s.Shared[:0], 0
}

// Unsent returns how many bytes of output the connection has not taken yet.
func (s *Session) Unsent() int { return s.W.Len() + s.SharedBytes }
