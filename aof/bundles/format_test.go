package bundles

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/stream"
)

func faultsOf(file []byte, name Name, how depth) []fault {
	_, faults := reader{bytes.NewReader(file), int64(len(file))}.verify(name, how, newCodec())
	return faults
}

func TestGoldenFiles(t *testing.T) {
	st, c := stream.New(), &collector{}
	fields := [][]byte{[]byte("f"), bytes.Repeat([]byte("ab"), 50)}
	noError(t, st.Append(stream.ID{MS: 1}, fields, stream.Limits{}))
	st.MakeBundle(c, 1<<20, true)
	const directory = "0101000001000100017401000074a1a3dafbcce0deefab01a6b8e69a8ec1ad84a801"
	for compression, golden := range []string{
		S2: "53545245414d4455010000002b0b420e01000000220000001900000016949ee700" + directory +
			"1ec22ae07444047100000001080124310d0a660d0a6461621102150052",
		Zstd: "53545245414d4455010000002b0b420e010000002200000023000000da5f1c7001" + directory +
			"5e53bc0c28b52ffd0000d500002401047100000001080124310d0a660d0a6461620154110229be",
	} {
		file, _ := hex.DecodeString(golden)
		if faults := faultsOf(file, c.made[0].Directory.Name(), hashes); faults != nil {
			t.Errorf("%v; today's file %d is %x", faults[0].err, compression,
				fileOf(c.made[0], Compression(compression)))
		}
	}
}

func TestEveryFlipAndCutIsFound(t *testing.T) {
	b, name := small(t)
	for c := range Uncompressed + 1 {
		file := fileOf(b, c)
		if faults := faultsOf(file, name, hashes); faults != nil {
			t.Fatal(faults)
		}
		for bit := range 8 * len(file) {
			file[bit/8] ^= 1 << (bit % 8)
			if f := faultsOf(file, name, checksums); len(f) != 1 || errors.Is(f[0].err, aof.ErrVersion) {
				t.Fatalf("compression %d, bit %d: %v", c, bit, f)
			}
			file[bit/8] ^= 1 << (bit % 8)
		}
		for size := range len(file) {
			if faultsOf(file[:size], name, checksums) == nil {
				t.Fatalf("compression %d: %d bytes pass", c, size)
			}
		}
		if faultsOf(file, Name{1}, checksums) == nil {
			t.Fatal("the file passes under another name")
		}
	}
}

func TestNewerVersion(t *testing.T) {
	b, name := small(t)
	file := fileOf(b, S2)
	file[8]++
	le.PutUint32(file[12:], checksum(file[:12]))
	if f := faultsOf(file, name, checksums); f == nil || !errors.Is(f[0].err, aof.ErrVersion) {
		t.Fatal(f)
	}
}

func TestLargeAndIncompressibleBlocks(t *testing.T) {
	st, c, noise := stream.New(), &collector{}, make([]byte, 2*pooledBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for i, value := range [][]byte{make([]byte, 900), noise, make([]byte, 2*pooledBytes), noise[:900]} {
		noError(t, st.Append(stream.ID{MS: uint64(i + 1)}, [][]byte{[]byte("f"), value}, stream.Limits{}))
	}
	st.MakeBundle(c, 8<<20, true)
	for compression := range Uncompressed + 1 {
		noError(t, readAll(t, open(t, newDisk(t), Options{Compression: compression}, c.made...), c.made...))
	}
}

func TestJSONShrinks(t *testing.T) {
	_, made := bundled(t, 2000, 4<<20)
	size := 2000 * len(order(rand.New(rand.NewPCG(1, 2))))
	fast, dense := len(fileOf(made[0], S2)), len(fileOf(made[0], Zstd))
	t.Logf("%d bytes: s2 %d, zstd %d", size, fast, dense)
	if fast > size*6/10 || dense >= fast {
		t.Fail()
	}
}

// FuzzFile also reads each input with its checksums made right, as a faulty peer could send it.
func FuzzFile(f *testing.F) {
	b, name := small(f)
	for c := range Uncompressed + 1 {
		f.Add(fileOf(b, c))
	}
	crcAt := headerBytes + rowBytes*len(b.Blocks) + len(b.Encoded)
	f.Fuzz(func(t *testing.T, file []byte) {
		faultsOf(file, name, hashes)
		if len(file) < crcAt+crcBytes {
			return
		}
		file = bytes.Clone(file)
		rest := file[crcAt+crcBytes:]
		for n := range b.Blocks {
			row := file[headerBytes+rowBytes*n:]
			size := min(int64(le.Uint32(row)), int64(len(rest)))
			le.PutUint32(row[4:], checksum(rest[:size]))
			rest = rest[size:]
		}
		le.PutUint32(file[crcAt:], checksum(file[:crcAt]))
		h, faults := reader{bytes.NewReader(file), int64(len(file))}.verify(name, hashes, newCodec())
		for n := 0; faults == nil && n < len(b.Blocks); n++ {
			if raw, _ := newCodec().expand(h, n, file[h.rows[n].from:h.rows[n].to]); !bytes.Equal(raw, b.Blocks[n]) {
				t.Fatalf("a wrong block %d passes", n)
			}
		}
	})
}

func BenchmarkEncode(b *testing.B) {
	st, made := bundled(b, 8000, 8<<20)
	for c, name := range compressionNames {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(st.DataBytes())
			var f memoryFile
			for cpu := newCodec(); b.Loop(); {
				must(encode(&f, made[0], Compression(c), cpu))
			}
		})
	}
}
