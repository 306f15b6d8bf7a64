package kit

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFindMemoryController(t *testing.T) {
	root := t.TempDir()
	for dir, enabled := range map[string]string{"a": "cpu memory\n", "a/b": "memory pids\n", "a/b/c": "", "d": "cpu\n"} {
		Equal(t, "error", os.MkdirAll(filepath.Join(root, dir), 0o700), nil)
		Equal(t, "error", os.WriteFile(filepath.Join(root, dir, subtreeControl), []byte(enabled), 0o600), nil)
	}
	for own, want := range map[string]string{
		"5:pids:/\n4:memory:/x\n0::/a\n": root + "/memory/x/memory.limit_in_bytes",
		"0::/a/b/c\n":                    root + "/a/b/memory.max",
		"0::/a\n":                        root + "/a/memory.max",
		"0::/d\n":                        "",
		"0::/\n":                         "",
		"5:pids:/\n":                     "",
	} {
		found, err := findMemoryController(root, own)
		Equal(t, own, filepath.Join(found.dir, found.limitFile), want)
		Equal(t, own+"fails", err != nil, want == "")
	}
}
