package settings

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// loadIn writes files into a data directory, and loads its own.conf.
func loadIn(t *testing.T, dir string, files map[string]string, flags ...Pair) (*Settings, error) {
	t.Helper()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, _, err := Load(filepath.Join(dir, "own.conf"), nil, append(flags, Pair{"dir", dir}))
	return s, err
}

func TestRestoredFilesYieldToTheConfiguration(t *testing.T) {
	text, commented := FormatRestored(map[string]string{
		"timeout": "7", "maxclients": "70", "maxmemory": "7000", "port": "7", "replicaof": "old 7",
		"backup-target": "/a\nport 7", "of-a-later-release": "x\nport 7", "cluster-replicas": "5",
	}, false)
	if want := []string{"backup-target", "cluster-replicas", "of-a-later-release", "port", "replicaof"}; !slices.Equal(commented, want) {
		t.Errorf("commented: %q", commented)
	}
	dir := t.TempDir()
	s, err := loadIn(t, dir, map[string]string{RestoredSettings: text, RestoredUsers: "", "own.conf": "maxclients 10000"})
	if err == nil {
		_, _, err = s.Set([]Pair{{"maxmemory", "0"}})
	}
	if err == nil {
		err = s.Rewrite()
	}
	if err == nil {
		s, err = loadIn(t, dir, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"timeout": "7", "maxclients": "10000", "maxmemory": "0", "port": "6379", "aclfile": RestoredUsers,
	} {
		if got := s.text(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	for _, own := range []string{"user ann on", "aclfile own.acl"} {
		if _, err := loadIn(t, dir, map[string]string{"own.conf": own}); err == nil || !strings.Contains(err.Error(), "has users too") {
			t.Errorf("%s: %v", own, err)
		}
	}
}

func TestRecipientsAddUpWithinOneSource(t *testing.T) {
	files := map[string]string{"own.conf": "backup-recipient a\nbackup-recipient b c"}
	for want, flags := range map[string][]Pair{"a b c": nil, "d e": {{"backup-recipient", "d"}, {"backup-recipient", "e"}}} {
		s, err := loadIn(t, t.TempDir(), files, flags...)
		if err != nil {
			t.Fatal(err)
		}
		if b := s.Backup(); b.Recipients != want || !b.Users {
			t.Errorf("%+v, want %q", b, want)
		}
	}
}

func TestEmptyRecipientVariableWarns(t *testing.T) {
	_, warnings, err := Load("", []string{"STREAMD_BACKUP_RECIPIENT="}, nil)
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "not encrypted") {
		t.Errorf("%q, %v", warnings, err)
	}
}
