package store

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/streamd/streamd/aof"
)

func TestRemoveLeftovers(t *testing.T) {
	dir := t.TempDir()
	stays := map[string]bool{"node": true, "holds": true, "notes.tmp": true, "node.tmp": false, "holds.tmp": false, "received-1.tmp": false}
	for name := range stays {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := RemoveLeftovers(aof.OS(), dir); err != nil {
		t.Fatal(err)
	}
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
