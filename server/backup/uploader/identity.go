package uploader

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/streamd/streamd/aof"
)

const (
	// folder is the folder of a data directory that has the note and the spool.
	folder = aof.UploadsName

	noteName, noteMagic = "identity", "STREAMDU"
	maxNoteBytes        = 1 << 16
	// maxWriters is how many times the machine may boot before its server reaches the target again.
	maxWriters = 64
)

// note is the file in which a data directory records the state of its backup.
type note struct {
	ID       string   `json:"id"` // names a single server as an owner
	Place    location `json:"place"`
	Writers  []string `json:"writers"`  // writer ids that this directory has had; see identity.writer
	Target   string   `json:"target"`   // the last target in which it had a history
	Era      int      `json:"era"`      // the last one that it wrote there
	Yielded  string   `json:"yielded"`  // token of an era that a copy has continued
	Unlogged bool     `json:"unlogged"` // the state may have changed without a frame in the log
}

// location distinguishes a directory from its copies.
type location struct {
	Inode uint64 `json:"inode"`
	Path  string `json:"path"` // with the name of the host
}

// identity is the note, together with the location and the writer id of this process.
type identity struct {
	note
	location location
	// writer identifies this directory until the machine boots again. Even a clone of the whole
	// machine has another value. It is "" until load has succeeded.
	writer string

	fs  aof.FS
	dir string
}

// copied reports whether the note was written in another location. Both the path and the inode must
// differ, because either can change alone: a container gets another host name, and some file
// systems renumber their inodes at each mount.
func (id *identity) copied() bool {
	return id.Place.Inode != id.location.Inode && id.Place.Path != id.location.Path
}

// load reads or makes the note, once.
func (id *identity) load(fsys aof.FS, dir string) error {
	if id.writer != "" {
		return nil
	}
	id.fs, id.dir = fsys, dir
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	if err := id.read(); err != nil {
		return err
	}
	var stat syscall.Stat_t
	_ = syscall.Stat(dir, &stat) // each of these values may be unavailable
	host, _ := os.Hostname()
	path, _ := filepath.Abs(dir)
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	sum := sha256.Sum256(fmt.Appendf(boot, " %d %d", stat.Dev, stat.Ino))
	writer := hex.EncodeToString(sum[:8])
	id.location = location{stat.Ino, host + ":" + path}
	err := id.change(func(n *note) {
		if n.ID == "" {
			n.ID, n.Place = rand.Text(), id.location
		}
		if !slices.Contains(n.Writers, writer) {
			n.Writers = append(n.Writers[max(len(n.Writers)-maxWriters, 0):], writer)
		}
	})
	if err == nil {
		id.writer = writer
	}
	return err
}

// read leaves the note empty if its file is missing or damaged. The server is then a new one.
func (id *identity) read() error {
	text, err := aof.LoadFile(id.fs, id.dir, noteName, noteMagic, maxNoteBytes)
	if errors.Is(err, fs.ErrNotExist) || aof.IsDamage(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, &id.note)
}

// change edits the note durably, or not at all.
func (id *identity) change(edit func(*note)) error {
	next := id.note
	before, _ := json.Marshal(next) // cannot fail: it contains only numbers and strings
	edit(&next)
	if text, _ := json.Marshal(next); !bytes.Equal(text, before) {
		if err := aof.SaveFile(id.fs, id.dir, noteName, noteMagic, text); err != nil {
			return err
		}
	}
	id.note = next
	return nil
}

// Off cleans up a data directory whose server runs without a target. logged is true if all its
// changes go into the log, so that a later backup can continue from there.
func Off(fsys aof.FS, dir string, logged bool) error {
	var s spool
	s.open(fsys, filepath.Join(dir, folder))
	s.drop(func(spooled) bool { return true })
	id := identity{fs: fsys, dir: s.dir}
	if logged || id.read() != nil || id.ID == "" {
		return nil
	}
	return id.change(func(n *note) { n.Unlogged = true })
}
