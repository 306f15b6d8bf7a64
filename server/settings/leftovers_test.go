package settings

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRemoveLeftovers(t *testing.T) {
	dir := t.TempDir()
	stays := map[string]bool{"a.conf": true, "a.conf.123.tmp": false, "a.conf.old.tmp": true, "b.conf.1.tmp": true}
	for name := range stays {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, _, err := Load(filepath.Join(dir, "a.conf"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.RemoveLeftovers()
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
