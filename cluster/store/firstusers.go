package store

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/streamd/streamd/aof"
)

// A restored directory keeps the users of its backup in a small file, until the meta group has
// them. A zero byte separates the users, because no ACL rule can contain one.
const (
	firstUsersName     = "users"
	firstUsersMagic    = "STREAMDA"
	maxFirstUsersBytes = 1 << 20
)

// SaveFirstUsers gives a directory of NewFromStates the users that its cluster begins with, as
// lines of an ACL file without the word "user".
func SaveFirstUsers(fsys aof.FS, dir string, lines []string) error {
	body := []byte(strings.Join(lines, "\x00"))
	switch {
	case len(lines) == 0:
		return nil
	case len(body) > maxFirstUsersBytes:
		return errors.New("the users take more than the 1 MiB that a cluster allows")
	case bytes.Count(body, []byte{0}) >= len(lines):
		return errors.New("the rules of a user contain a zero byte")
	}
	return aof.SaveFile(fsys, dir, firstUsersName, firstUsersMagic, body)
}

// LoadFirstUsers returns the lines of SaveFirstUsers, or nil if the directory has none.
func LoadFirstUsers(fsys aof.FS, dir string) ([]string, error) {
	body, err := aof.LoadFile(fsys, dir, firstUsersName, firstUsersMagic, maxFirstUsersBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return strings.Split(string(body), "\x00"), nil
}

// RemoveFirstUsers removes the file of SaveFirstUsers.
func RemoveFirstUsers(fsys aof.FS, dir string) error {
	return fsys.Remove(filepath.Join(dir, firstUsersName))
}
