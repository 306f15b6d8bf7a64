package bundles

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// Compression says how a block is stored. The numbers are part of the file format.
type Compression uint8

// The values of the setting stream-compression.
const (
	S2 Compression = iota
	Zstd
	Uncompressed
)

var compressionNames = []string{S2: "s2", Zstd: "zstd", Uncompressed: "no"}

// ParseCompression reads a value of the setting stream-compression.
func ParseCompression(name string) (Compression, bool) {
	at := slices.Index(compressionNames, name)
	return Compression(max(at, 0)), at >= 0
}

// maxCompressedBytes bounds the blocks that are compressed. A larger block is one huge entry,
// which would be in memory twice.
const maxCompressedBytes = 64 << 20

// codec compresses and expands the blocks of one Store.
type codec struct {
	semaphore // leaves half of the cores to the clients
	// The coders of zstd take megabytes, so they are kept only while they are in use.
	encoders, decoders sync.Pool
}

func newCodec() *codec {
	return &codec{
		semaphore: make(semaphore, max(1, runtime.GOMAXPROCS(0)/2)),
		encoders: sync.Pool{New: func() any {
			return must(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false),
				zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20)))
		}},
		decoders: sync.Pool{New: func() any {
			return must(zstd.NewReader(nil, zstd.WithDecoderConcurrency(1),
				zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderMaxMemory(maxCompressedBytes)))
		}},
	}
}

// compute runs the work on one block under the semaphore. A huge block bypasses it, because all
// other blocks would have to wait.
func (k *codec) compute(blockBytes int, work func()) {
	if blockBytes <= pooledBytes {
		k.take()
		defer k.leave()
	}
	work()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// compress appends the compressed block to dst. It reports false, and appends nothing, if the block
// is better stored as it is.
func (k *codec) compress(c Compression, dst, raw []byte) ([]byte, bool) {
	at := len(dst)
	switch {
	case c == Uncompressed || len(raw) > maxCompressedBytes:
		return dst, false
	case c == S2:
		dst = slices.Grow(dst, s2.MaxEncodedLen(len(raw)))
		dst = dst[:at+len(s2.Encode(dst[at:cap(dst)], raw))] //nolint:staticcheck // S2 is part of the format
	default:
		e := k.encoders.Get().(*zstd.Encoder)
		dst = e.EncodeAll(raw, dst)
		k.encoders.Put(e)
	}
	if len(dst)-at >= len(raw) {
		return dst[:at], false
	}
	return dst, true
}

// expand returns the uncompressed block n, whose hash is still to be verified. The result shares no
// pooled buffer.
func (k *codec) expand(h head, n int, stored []byte) (raw []byte, err error) {
	c, rawBytes := h.rows[n].compression, h.directory.BlockBytes(n)
	switch {
	case c == Uncompressed && len(stored) > pooledBytes:
		raw = stored
	case c == Uncompressed:
		raw = bytes.Clone(stored)
	case rawBytes > maxCompressedBytes:
	case c == S2:
		var size int
		if size, err = s2.DecodedLen(stored); err == nil && size == rawBytes {
			raw, err = s2.Decode(nil, stored)
		}
	default:
		d := k.decoders.Get().(*zstd.Decoder)
		raw, err = d.DecodeAll(stored, make([]byte, 0, rawBytes))
		k.decoders.Put(d)
	}
	if err == nil && len(raw) != rawBytes {
		err = fmt.Errorf("it does not expand to %d bytes", rawBytes)
	}
	return raw, err
}

// pooledBytes is the size of the buffers for reading and writing files, and so of the largest read
// of several blocks.
const pooledBytes = 1 << 20

// smallPooledBytes is the size of the buffers for reads of a usual block. All readers together
// would otherwise take a large part of a small container.
const smallPooledBytes = 80 << 10

var (
	buffers      = sync.Pool{New: func() any { return new([pooledBytes]byte) }}
	smallBuffers = sync.Pool{New: func() any { return new([smallPooledBytes]byte) }}
)

// borrow returns a buffer of n bytes, and the function that gives it back.
func borrow(n int64) ([]byte, func()) {
	if n > pooledBytes {
		return make([]byte, n), func() {}
	}
	if n <= smallPooledBytes {
		b := smallBuffers.Get().(*[smallPooledBytes]byte)
		return b[:n], func() { smallBuffers.Put(b) }
	}
	b := buffers.Get().(*[pooledBytes]byte)
	return b[:n], func() { buffers.Put(b) }
}
