package storage

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// Kind is a kind of file that can be recognized by its first bytes.
type Kind struct {
	magic string
	at    int
	what  string
	next  string // advice; FILE stands for the file's name
}

const (
	fromDump = "`streamd import FILE --to HOST:PORT` loads it into a running server (docs/migration.md)"
	fromLog  = "an empty streamd loads it when it starts in the directory of that Redis, with `appendonly yes` (docs/migration.md)"
)

// The files of streamd.
var (
	Segment = Kind{
		"STREAMDL",
		0,
		"a segment of streamd's log",
		"`streamd inspect FILE` shows it. To restore it, give `streamd restore` the whole data directory",
	}
	Bundle = Kind{
		bundles.Magic,
		0,
		"a bundle of streamd, with old entries of one stream",
		"`streamd inspect FILE` verifies it. To restore it, give `streamd restore` the whole backup",
	}
	Snapshot = Kind{
		"STREAMDS",
		0,
		"a snapshot or backup of streamd",
		"`streamd inspect FILE` reads all of it, `streamd restore FILE NEW-DIR` makes a data directory of it",
	}
)

// fileKinds lists the kinds of file that users may pass in as their data.
var fileKinds = []Kind{
	Segment,
	Snapshot,
	Bundle,
	{
		"streamd-history ",
		0,
		"one object of an encrypted or continuous backup",
		"give `streamd restore` or `streamd backup verify` the whole target",
	},
	{"REDIS", 0, "an RDB file of Redis", fromDump},
	{"VALKEY", 0, "an RDB file of Valkey", fromDump},
	{"\r\n$", 2, "a log of commands (AOF), as Redis writes it", "if it is the only one, " +
		"`redis-cli --pipe < FILE` sends them to a running server; otherwise " + fromLog},
	{"#TS:", 0, "a log of commands (AOF), as Redis writes it", fromLog},
	{"file ", 0, "the list of Redis's AOF files", fromLog},
	{"\x1f\x8b", 0, "compressed with gzip", "`gunzip -k FILE` unpacks it"},
	{"\x28\xb5\x2f\xfd", 0, "compressed with zstd", "`unzstd FILE` unpacks it"},
	{"\xfd7zXZ\x00", 0, "compressed with xz", "`unxz -k FILE` unpacks it"},
	{"BZh", 0, "compressed with bzip2", "`bunzip2 -k FILE` unpacks it"},
	{"PK\x03\x04", 0, "a zip archive", "`unzip FILE` unpacks it"},
	{"ustar", 257, "a tar archive", "`tar -xf FILE` unpacks it"},
}

// KindOf returns the kind of a file. It returns an error only if the file cannot be read.
func KindOf(path string) (Kind, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return Kind{}, cmp.Or(err, os.ErrInvalid) // reading a pipe would block
	}
	f, err := os.Open(path)
	if err != nil {
		return Kind{}, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	head := make([]byte, 512)
	n, err := io.ReadFull(f, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return Kind{}, err
	}
	head = head[:n]
	for _, k := range fileKinds {
		if len(head) >= k.at && bytes.HasPrefix(head[k.at:], []byte(k.magic)) {
			return k, nil
		}
	}
	if len(head) == 0 {
		return Kind{what: "empty"}, nil
	}
	return Kind{}, nil
}

// WantKind returns an error if a file is not of a wanted kind. It returns nil for an unreadable
// file, because the code that reads the file reports that error. It also returns nil for a file of
// unknown kind that is named like a snapshot or a log: such a file counts as damaged.
func WantKind(path string, wanted ...Kind) error {
	k, err := KindOf(path)
	if err != nil {
		return nil
	}
	for _, w := range wanted {
		if k.magic == w.magic && k.magic != "" {
			return nil
		}
	}
	switch {
	case k.next != "":
		return fmt.Errorf("%s is %s: %s", path, k.what, strings.ReplaceAll(k.next, "FILE", cli.Quote(path)))
	case k.what == "" && (strings.Contains(path, ".snap") || strings.Contains(path, ".log") || strings.HasSuffix(path, ".bundle")):
		return nil
	case k.what == "":
		k.what = "not a streamd file"
	}
	return fmt.Errorf("%s is %s", path, k.what)
}

// RefuseImport returns an error that suggests `streamd restore`, if the source of an import is a
// backup of streamd.
func RefuseImport(source string) error {
	if strings.HasPrefix(source, "s3://") {
		if err := objects.CheckTarget(source); err != nil {
			return cli.Usage(err)
		}
	} else if k, _ := KindOf(source); k != Snapshot && !backup.Is(aof.OS(), source) {
		return nil
	}
	return fmt.Errorf("import reads the data of Redis, not a backup of streamd: "+
		"`streamd restore %s NEW-DIR` makes a data directory of one, and "+
		"`streamd restore %[1]s --match '*' --to HOST:PORT` brings its keys into a server", cli.Quote(source))
}
