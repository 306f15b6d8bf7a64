package loop

import (
	"math/bits"
	"sync"
)

// widestBuffer is the size of the largest read buffers that are used again. It is below growAside,
// because another goroutine may still read a buffer of that size.
const widestBuffer = growAside / 2

// wideBuffers pools free read buffers of 2, 4 and 8 times readBytes, as *[]byte. The garbage
// collector frees them when large requests have stopped coming.
var wideBuffers [3]sync.Pool

// doublings returns how often readBytes has to be doubled to reach size bytes.
func doublings(size int) int { return bits.Len(uint((size - 1) / readBytes)) }

// buffer returns a free read buffer of readBytes.
func (l *Loop) buffer() []byte {
	if n := len(l.buffers); n > 0 {
		b := l.buffers[n-1]
		l.buffers = l.buffers[:n-1]
		return b[:0]
	}
	return make([]byte, 0, readBytes)
}

// bufferFor returns a free read buffer of at least size bytes.
func (l *Loop) bufferFor(size int) []byte {
	switch {
	case size <= readBytes:
		return l.buffer()
	case size > widestBuffer:
		return make([]byte, 0, size)
	}
	if b, ok := wideBuffers[doublings(size)-1].Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, 0, readBytes<<doublings(size))
}

// release takes back a read buffer.
func (l *Loop) release(b []byte) {
	switch size := cap(b); {
	case size == readBytes && len(l.buffers) < 4*batchConns:
		l.buffers = append(l.buffers, b)
	case size > readBytes && size <= widestBuffer && size == readBytes<<doublings(size):
		empty := b[:0]
		wideBuffers[doublings(size)-1].Put(&empty)
	}
}

// scratch has the buffers for output and for TLS that one goroutine uses again and again.
type scratch struct {
	outs   [][]byte // free output buffers
	sealed []byte   // holds the encrypted input of a socket
}

// outBuffer returns a free output buffer, or nil.
func (s *scratch) outBuffer() []byte {
	if n := len(s.outs); n > 0 {
		b := s.outs[n-1]
		s.outs = s.outs[:n-1]
		return b
	}
	return nil
}

// recycle keeps an output buffer for reuse unless it is large.
func (s *scratch) recycle(b []byte) {
	if cap(b) > 0 && cap(b) <= keepOut && len(s.outs) < 4*batchConns {
		s.outs = append(s.outs, b[:0])
	}
}
