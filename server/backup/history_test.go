package backup

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/backup/objects"
)

func positionOf(index uint64) journal.Position {
	return journal.Position{Index: index, Link: [2]uint64{7, 100 + index}}
}

func TestChangesAcrossBlocks(t *testing.T) {
	text := make([]byte, 3*blockBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(text)
	var p Packer
	for short := range 16 {
		sizes := []int{blockBytes - short, 0, 1, len(text), 0}
		p.Begin(positionOf(0), 0)
		for i, size := range sizes {
			p.Add(journal.Change{At: positionOf(uint64(i + 1)), Ops: text[:size]})
		}
		c, err := ParseChanges(p.End(1).Data)
		if err != nil {
			t.Fatal(err)
		}
		read := uint64(0)
		err = c.each(func(at journal.Position, ops []byte) bool {
			if at != positionOf(read+1) || !bytes.Equal(ops, text[:sizes[read]]) {
				t.Errorf("change %v has %d bytes, want %d", at, len(ops), sizes[read])
			}
			read++
			return true
		})
		if err != nil || read != 5 || !c.Continues(positionOf(2)) || c.Continues(journal.Position{Index: 2}) {
			t.Fatalf("%d changes: %v", read, err)
		}
	}
}

// goldenChanges has the changes 2 and 3, with the ops "ab" and none.
const goldenChanges = "\f\x00\x00\x00\n$\x01\x00f\x02ab\x01\x00g\x00streamd-history 1 b0a5238b\n" +
	`{"after":{"index":1,"link":[7,101]},"last":{"index":3,"link":[7,103]},"last_ms":0,"packed_ms":9,"raw_bytes":2}` +
	"\n\x8a\x00\x00\x00\x9f\xf5\x14\xd1"

func TestGoldenChanges(t *testing.T) {
	var p Packer
	p.Begin(positionOf(1), 3)
	p.Add(journal.Change{At: positionOf(2), Ops: []byte("ab")})
	p.Add(journal.Change{At: positionOf(3)})
	if got := string(p.End(9).Data); got != goldenChanges {
		t.Errorf("got %+q", got)
	}
	newer := strings.Replace(string(encodeRecord(&Owner{})), " 1 ", " 3 ", 1)
	if err := decodeRecord([]byte(newer), &Owner{}); err == nil || !strings.Contains(err.Error(), "format 3") {
		t.Errorf("a newer record: %v", err)
	}
}

// FuzzChanges reads blocks that have passed the checksum.
func FuzzChanges(f *testing.F) {
	f.Add([]byte(goldenChanges))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = ParseChanges(data)
		parseName(string(data))
		c := Changes{changesTrailer: changesTrailer{After: positionOf(1), Last: positionOf(3)}, blocks: data}
		_ = c.each(func(journal.Position, []byte) bool { return true })
	})
}

func TestSweepsAndWritersExcludeEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, s := t.Context(), objects.Dir(crashfs.New(), "/target")
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		sweep := func(want int) {
			t.Helper()
			check(sweepBundles(ctx, s, time.Now()))
			if left, err := StoredBundles(ctx, s); err != nil || len(left) != want {
				t.Fatalf("%d bundles are left, want %d: %v", len(left), want, err)
			}
		}
		check(s.Put(ctx, BundleObject(bundles.Name{1}), []byte("x")))
		_, err := putSign(ctx, s, sweepSign) // of a server that was killed
		check(err)
		began := time.Now()
		release, err := HoldBundles(ctx, s)
		check(err)
		if time.Since(began) < sweepLimit {
			t.Error("the writer has not waited for the sweep")
		}
		<-time.After(2*writeValid + time.Minute)
		sweep(1)
		release()
		sweep(0)
	})
}
