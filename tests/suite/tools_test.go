package suite

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUntriedToolsAreSkipped(t *testing.T) {
	for _, c := range []struct {
		name, run, program, script string
		used                       bool
	}{
		{"oldest", "", "redis-server", "echo Redis server v=7.0.15 bits=64", true},
		{"newest", "", "redis-server", "echo Redis server v=8.8.0 bits=64", true},
		{"newer", "", "redis-server", "echo Redis server v=8.80.0 bits=64", false},
		{"another product", "", "redis-server", "echo Valkey server v=8.8.0", false},
		{"broken", "", "redis-server", "exit 1", false},
		{"unlisted", "", "ruby", "echo ruby 3.1.2", false},
		{"full run", "all", "redis-server", "echo Redis server v=9.0.0", !testing.Short()},
	} {
		t.Run(c.name, func(t *testing.T) {
			used := false // Tool does not return if it skips
			dir := t.TempDir()
			path := filepath.Join(dir, c.program)
			if err := os.WriteFile(path, []byte("#!/bin/sh\n"+c.script), 0o700); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", dir)
			t.Setenv("TESTS", c.run)
			t.Cleanup(func() {
				if used != c.used {
					t.Errorf("the program is used: %v, want %v", used, c.used)
				}
			})
			used = Tool(t, c.program) == path
		})
	}
}
