// Package pages makes large buffers whose memory is there. It knows the kernel so that those who keep state need not.
//
// The first write to each page of fresh memory waits for the kernel, 0.5 to 8 µs depending on the machine; asked for all pages at once, it takes
// less (docs/internals/decisions/0005-speed.md).
package pages

// least is the size from which a buffer gets its memory at once.
const least = 16 << 10

// NewBuffer returns an empty buffer with room for size bytes.
func NewBuffer(size int) []byte {
	buf := make([]byte, 0, size)
	if size >= least {
		populate(buf[:size])
	}
	return buf
}
