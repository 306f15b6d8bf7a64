package machine

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/streamd/streamd/resp"
)

// TestGoldenBlessed has the bytes of a snapshot with a marked key. Only such a snapshot needs
// version 4.
func TestGoldenBlessed(t *testing.T) {
	x := newWorld(t)
	x.fill("k", "v")
	plain := x.m.Digest()
	x.want(on(Bless, "k"), ":1")
	if got := hex.EncodeToString(snapshotOf(t, x.m)); got != goldenBlessed {
		t.Errorf("the snapshot is %s", got)
	}
	if x.m.Digest() == plain {
		t.Error("the mark does not count in the digest")
	}
	x.want(on(Bless, "k").with(BlessClear), ":1")
	if version := snapshotOf(t, x.m)[len(snapshotMagic)]; version != 1 || x.m.Digest() != plain {
		t.Errorf("without the mark, the snapshot has version %d, or the digest is another", version)
	}
}

const goldenBlessed = "5354524d534e4150040480897a028040c801c801c8010000000000000000a29a0eb1a6cdc20e0100016b00000176ff00016b0002bb3370f5bc51d32b930d8193351e6436cbe47300"

func TestSnapshotWithMarkOfNoKey(t *testing.T) {
	x := newWorld(t)
	x.fill("k", "v")
	x.m.bless(x.m.dbs[0], "none")
	if err := New(4).Restore(bytes.NewReader(snapshotOf(t, x.m))); !errors.Is(err, ErrBadSnapshot) {
		t.Errorf("the snapshot is read with %v", err)
	}
}

// TestBlessedScan walks over more marked keys than stay objects, while others lose their marks.
func TestBlessedScan(t *testing.T) {
	const keys = 2000
	x := newWorld(t)
	for i := range keys {
		x.fill(fmt.Sprint("k", i), "v", fmt.Sprint("plain", i), "v", fmt.Sprint("cleared", i), "v")
		x.want(on(Bless, fmt.Sprint("k", i)), ":1")
		x.want(on(Bless, fmt.Sprint("cleared", i)), ":1")
	}
	m := loaded(t, x.m)
	seen := map[string]int{}
	for cursor, i := uint64(0), 0; i == 0 || cursor != 0; i++ {
		var w resp.Writer
		m.Query(&Op{Logged: Logged{Kind: Scan, Flags: ScanBlessed, N: [4]int64{int64(cursor), 7}}}, &w, 1)
		v, err := resp.NewReader(bytes.NewReader(w.Buf)).Read()
		if err != nil {
			t.Fatal(err)
		}
		if cursor, _ = strconv.ParseUint(string(v.Elems[0].Text), 10, 64); cursor&ScanTags != 0 {
			t.Fatalf("cursor %x uses the bits that name a shard", cursor)
		}
		for _, key := range v.Elems[1].Elems {
			seen[string(key.Text)]++
		}
		m.Apply(&Op{Logged: Logged{Kind: Bless, Flags: BlessClear, Key: fmt.Append(nil, "cleared", i)}}, nil)
	}
	for i := range keys {
		if marked, plain := seen[fmt.Sprint("k", i)], seen[fmt.Sprint("plain", i)]; marked != 1 || plain != 0 {
			t.Fatalf("k%d came %d times, plain%d %d times", i, marked, i, plain)
		}
	}
}
