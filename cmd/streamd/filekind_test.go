package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/server/machine"
)

// TestFilesOfOthers gives the tools files of other programs, which people may take for a backup.
// None of them is called damaged.
func TestFilesOfOthers(t *testing.T) {
	dir := t.TempDir()
	for _, f := range []struct{ name, text, want string }{
		{"dump.rdb", "REDIS0012\xfa", "an RDB file of Redis"},
		{"valkey.rdb", "VALKEY080\xfa", "an RDB file of Valkey"},
		{"appendonly.aof", "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n", "redis-cli --pipe < "},
		{"appendonly.aof.manifest", "file appendonly.aof.1.base.rdb seq 1 type b\n", "the list of Redis's AOF files"},
		{"backup.snap.gz", "\x1f\x8b\x08\x00", "gunzip -k "},
		{"backup.tar", "data/" + strings.Repeat("\x00", 252) + "ustar\x0000", "tar -xf "},
		{"notes.txt", "hello", "not a streamd file"},
		{"empty", "", "is empty"},
	} {
		path := filepath.Join(dir, f.name)
		if err := os.WriteFile(path, []byte(f.text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{
			{"inspect", path},
			{"restore", path, filepath.Join(dir, "new")},
			{"check", path},
			{"check", "--repair", path},
		} {
			code, stdout, stderr := streamd(args...)
			if code == 0 || !strings.Contains(stderr, f.want) || strings.Contains(stdout+stderr, "damage") ||
				strings.Contains(stderr, "%!") || strings.Contains(stderr, "`streamd check DIR") {
				t.Errorf("streamd %q: code %d, %s%s", args, code, stdout, stderr)
			}
		}
	}
}

// TestFileForAnotherCommand gives commands a file of streamd that belongs to another command.
func TestFileForAnotherCommand(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	if _, err := aof.Begin(dir, aof.OS(),
		func(w io.Writer) error { return restore.Encode(t.Context(), machine.New(1).Freeze(), w) }); err != nil {
		t.Fatal(err)
	}
	snapshot, segment := filepath.Join(dir, "00000000000000000001-0.snap"), filepath.Join(dir, "00000000000000000002.log")
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"check", snapshot}, "`streamd restore " + snapshot + " NEW-DIR` makes a data directory of it"},
		{[]string{"check", segment}, "`streamd inspect " + segment + "` shows it"},
		{[]string{"restore", segment, dir + "2"}, "a segment of streamd's log"},
		{[]string{"inspect", dir}, "`streamd check " + dir + "` says what is in it"},
	} {
		if code, stdout, stderr := streamd(tt.args...); code == 0 || !strings.Contains(stderr, tt.want) {
			t.Errorf("streamd %q: code %d, %s%s", tt.args, code, stdout, stderr)
		}
	}
	if err := os.Remove(segment); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"check", dir}, {"restore", dir, dir + "2"}} {
		if code, stdout, stderr := streamd(args...); code != 1 ||
			!strings.Contains(stdout+stderr, "`streamd restore "+snapshot+" NEW-DIR`") {
			t.Errorf("streamd %q, of a snapshot alone: code %d, %s%s", args, code, stdout, stderr)
		}
	}
}
