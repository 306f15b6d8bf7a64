package holdfile_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/holdfile"
	"github.com/streamd/streamd/server/machine"
)

func TestFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, aof.HoldsName)
	holds := []machine.Hold{{DB: 1, Key: "k\xff", Work: machine.WorkExpiry, Cause: "bug", SinceMS: 5, Ops: 6, LastMS: 4}}
	f, err := holdfile.Open(aof.OS(), dir)
	err = errors.Join(err, f.Add(2, holds), f.Add(2, holds))
	if err != nil {
		t.Fatal(err)
	}
	const golden = `[{"shard":2,"db":1,"key":"a/8=","work":"expiry","cause":"bug","since_ms":5,"ops":6,"last_ms":4}]`
	b, err := os.ReadFile(path)
	if err != nil || string(b[:10]) != "STREAMDH\x01\x00" || string(b[16:]) != golden {
		t.Fatalf("%q, %v", b, err)
	}
	if f, err = holdfile.Open(aof.OS(), dir); err != nil || !slices.Equal(f.Of(2), holds) || f.Of(0) != nil {
		t.Errorf("read %v, %v", f.Keys(), err)
	}
	if err := os.WriteFile(path, b[:len(b)-1], 0o600); err != nil {
		t.Fatal(err)
	}
	if f, err = holdfile.Open(aof.OS(), dir); !errors.As(err, new(*aof.DamageError)) || len(f.Keys()) > 0 {
		t.Errorf("a damaged file: %v, %v", f.Keys(), err)
	}
}
