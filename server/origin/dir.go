package origin

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/streamd/streamd/resp"
)

// FileOptions says how the Redis that wrote the files was configured. An empty name means the
// default.
type FileOptions struct {
	AppendOnly     bool   // appendonly yes: the log is newer than a dump in the same directory
	DBFilename     string // dbfilename, "dump.rdb"
	AppendFilename string // appendfilename, "appendonly.aof"
	AppendDirname  string // appenddirname, "appendonlydir"

	CorruptTailBytes int64 // aof-load-corrupt-tail-max-size
}

// Files are the data files of a Redis. They are only read, never changed.
type Files struct {
	names   []string // file paths, in the order in which they are loaded
	total   int64    // total size of the files, in bytes
	dump    bool     // the only file is a dump, not a log that begins with a snapshot
	read    atomic.Int64
	leftOut string

	corruptTailBytes int64 // see FileOptions
}

// Open finds the data files of a Redis. path names a dump, a log, the manifest of a log, or a
// directory that contains any of these:
//
//	dump.rdb                             a snapshot
//	appendonly.aof                       before 7.0: commands, optionally after a snapshot
//	appendonlydir/appendonly.aof.manifest since 7.0: the list of the log's files
//
// If a directory has both a dump and a log, only one of them has all changes. Open takes the log if
// o.AppendOnly says that the server ran with `appendonly yes`, and otherwise the dump. If only one
// of them exists, Open takes it regardless of o.AppendOnly. If neither exists, the error is
// fs.ErrNotExist.
func Open(path string, o FileOptions) (*Files, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		if path, err = o.find(path); err != nil {
			return nil, err
		}
	}
	f := &Files{names: []string{path}, dump: strings.HasSuffix(path, ".rdb") || filepath.Base(path) == o.DBFilename}
	f.corruptTailBytes = o.CorruptTailBytes
	if strings.HasSuffix(path, manifestSuffix) {
		if f.names, err = readManifest(path); err != nil {
			return nil, err
		}
	}
	for _, name := range f.names {
		info, err := os.Stat(name)
		switch {
		case errors.Is(err, fs.ErrNotExist) && name != path: // not ErrNotExist: some data does exist
			return nil, fmt.Errorf("%s names %s, which is missing", path, filepath.Base(name))
		case err != nil:
			return nil, err
		case !info.Mode().IsRegular():
			return nil, fmt.Errorf("%s is not a regular file", name)
		}
		f.total += info.Size()
	}
	return f, nil
}

const manifestSuffix = ".manifest"

// find returns the path of the data file or manifest in a directory.
func (o *FileOptions) find(dir string) (string, error) {
	name := func(set, usual string) string {
		if set != "" {
			return set
		}
		return usual
	}
	log := name(o.AppendFilename, "appendonly.aof")
	places := []string{
		filepath.Join(dir, name(o.AppendDirname, "appendonlydir"), log+manifestSuffix),
		filepath.Join(dir, log+manifestSuffix), // dir is the log's own directory
		filepath.Join(dir, log),
	}
	dump := filepath.Join(dir, name(o.DBFilename, "dump.rdb"))
	if o.AppendOnly {
		places = append(places, dump)
	} else {
		places = append([]string{dump}, places...)
	}
	for _, place := range places {
		if _, err := os.Stat(place); !errors.Is(err, fs.ErrNotExist) {
			return place, err
		}
	}
	return "", fmt.Errorf("%s has no data of a Redis, such as a dump.rdb or an appendonlydir: %w", dir, fs.ErrNotExist)
}

// readManifest returns the files of a log: the base, if there is one, and then the increments. Each
// line of the manifest is a list of keys and values. Later Redis releases may add keys. For
// example:
//
//	file appendonly.aof.1.base.rdb seq 1 type b
func readManifest(path string) (names []string, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var base string
	last := int64(0)
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSuffix(line, "\r")
		if line == "" || line[0] == '#' {
			continue
		}
		file, err := parseManifestLine(line)
		switch {
		case err != nil:
		case file.kind == "b" && base != "":
			err = errors.New("it names a second base file")
		case file.kind == "b":
			base = file.name
		case file.kind == "i" && file.seq <= last:
			err = errors.New("the increments are not in order")
		case file.kind == "i":
			last = file.seq
			names = append(names, filepath.Join(filepath.Dir(path), file.name))
		case file.kind != "h": // history, which Redis will delete
			err = fmt.Errorf("the type %q is not known", file.kind)
		}
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", path, i+1, err)
		}
	}
	if base != "" {
		names = append([]string{filepath.Join(filepath.Dir(path), base)}, names...)
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s names no files", path)
	}
	return names, nil
}

type manifestFile struct {
	name, kind string
	seq        int64
}

func parseManifestLine(line string) (f manifestFile, err error) {
	var p resp.Parser // names with spaces are quoted as in inline commands
	words, _, err := p.Parse([]byte(line+"\n"), &resp.Limits{})
	if err != nil || len(words)%2 != 0 {
		return f, errors.New("it is not a list of names and values")
	}
	for i := 0; i < len(words); i += 2 {
		value := string(words[i+1])
		switch strings.ToLower(string(words[i])) {
		case "file":
			f.name = value
		case "type":
			f.kind = value
		case "seq":
			f.seq, _ = resp.ParseInt(words[i+1])
		}
	}
	if f.name == "" || f.name != filepath.Base(f.name) || f.name == ".." || f.seq <= 0 {
		return f, errors.New("it lacks a valid file name, or a seq above 0")
	}
	return f, nil
}
