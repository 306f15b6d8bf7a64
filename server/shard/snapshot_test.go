package shard_test

import (
	"fmt"
	"io"
	"runtime"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// TestSnapshotTakesLittleMemory: a snapshot may begin when the process is full.
func TestSnapshotTakesLittleMemory(t *testing.T) {
	sh, _ := newShard(t, true)
	for i := range 5000 {
		set := machine.Logged{Kind: machine.Set, Key: fmt.Append(nil, i), Args: [][]byte{make([]byte, 3000)}}
		sh.Machine.Apply(&machine.Op{Logged: set}, &resp.Writer{})
	}
	image, err := sh.Freeze(func() {})
	if err != nil {
		t.Fatal(err)
	}
	defer image.Release()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := image.Write(io.Discard); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if bytes := after.TotalAlloc - before.TotalAlloc; bytes > 12<<20 {
		t.Errorf("the snapshot has allocated %d bytes", bytes)
	}
}
