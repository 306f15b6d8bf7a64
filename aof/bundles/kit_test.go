package bundles

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/stream"
)

const dataDir = "/data"

// collector is a Source that only takes bundles.
type collector struct {
	stream.Source
	made []*stream.Bundle
}

func (c *collector) Keep(b *stream.Bundle) { c.made = append(c.made, b) }

// order returns about 500 bytes of JSON.
func order(r *rand.Rand) []byte {
	b := fmt.Appendf(nil, `{"order_id":"%016x","customer":{"id":%d,"email":"user%d@example.com",`+
		`"country":"DE"},"status":"created","currency":"EUR","items":[`, r.Uint64(), r.IntN(1e6), r.IntN(1e6))
	for range 4 {
		b = fmt.Appendf(b, `{"sku":"SKU-%05d","quantity":%d,"unit_price":%d.%02d,"warehouse":"north"},`,
			r.IntN(1e5), r.IntN(9), r.IntN(200), r.IntN(100))
	}
	return fmt.Appendf(b[:len(b)-1], `],"trace":"%016x%016x"}`, r.Uint64(), r.Uint64())
}

// bundled returns a stream of orders with the ids 1-0, 2-0 …, all in bundles of up to bundleBytes.
func bundled(t testing.TB, entries int, bundleBytes int64) (*stream.Stream, []*stream.Bundle) {
	st, r, c := stream.New(), rand.New(rand.NewPCG(1, 2)), &collector{}
	for i := range entries {
		noError(t, st.Append(stream.ID{MS: uint64(i + 1)}, [][]byte{[]byte("o"), order(r)}, stream.Limits{}))
	}
	for st.MakeBundle(c, bundleBytes, true) {
	}
	return st, c.made
}

// small returns a bundle of a few short blocks.
func small(t testing.TB) (*stream.Bundle, Name) {
	st, c := stream.New(), &collector{}
	for i := range 30 {
		value := bytes.Repeat([]byte{byte('a' + i%26)}, 50)
		noError(t, st.Append(stream.ID{MS: uint64(i + 1)}, [][]byte{[]byte("f"), value}, stream.Limits{}))
	}
	st.MakeBundle(c, 1<<20, true)
	if len(c.made[0].Blocks) < 3 {
		t.Fatalf("only %d blocks", len(c.made[0].Blocks))
	}
	return c.made[0], c.made[0].Directory.Name()
}

func fileOf(b *stream.Bundle, c Compression) []byte {
	var f memoryFile
	must(encode(&f, b, c, newCodec()))
	return f
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDisk(t testing.TB) *crashfs.FS {
	disk := crashfs.New()
	noError(t, disk.MkdirAll(dataDir))
	return disk
}

// open returns a store in which the given bundles are durable.
func open(t testing.TB, disk aof.FS, o Options, keep ...*stream.Bundle) *Store {
	t.Helper()
	s, err := Open(disk, dataDir, o)
	noError(t, err)
	t.Cleanup(s.Close)
	for _, b := range keep {
		s.Keep(b)
	}
	noError(t, s.Flush(t.Context()))
	return s
}

// readAll loads every part of the bundles. A part that loads has the right hash.
func readAll(t testing.TB, s *Store, all ...*stream.Bundle) error {
	p := s.NewPins()
	defer p.Release()
	for _, b := range all {
		p.Directory(b.Directory.Name())
		for n := range b.Blocks {
			p.Block(b.Directory.Name(), n)
		}
	}
	return p.Load(t.Context())
}

// spoil flips a bit in the last block of a file.
func spoil(disk *crashfs.FS, path string) {
	b := bytes.Clone(disk.ReadFile(path))
	b[len(b)-1] ^= 1
	disk.WriteFile(path, b)
}

func copyOf(b *stream.Bundle, c Compression) io.Reader { return bytes.NewReader(fileOf(b, c)) }

func unused(Name) bool { return false }
