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
	AppendOnly     bool   // appendonly yes: in its directory, the log has later changes than the dump
	DBFilename     string // dbfilename, "dump.rdb"
	AppendFilename string // appendfilename, "appendonly.aof"
	AppendDirname  string // appenddirname, "appendonlydir"
}

// Files are those that have the data of a Redis. They are only read.
type Files struct {
	names   []string // in the order of the changes
	total   int64    // bytes of all
	dump    bool     // the only file is a dump, not a log that begins with a snapshot
	read    atomic.Int64
	leftOut string
}

// Open finds the data of a Redis. The path is that of a file, which can be a dump, a log or the
// manifest of a log, or that of a directory:
//
//	dump.rdb                             a snapshot
//	appendonly.aof                       commands, or a snapshot with commands behind it; before 7.0
//	appendonlydir/appendonly.aof.manifest and the files that it names, since 7.0
//
// In a directory with a dump and a log, only one of them has all changes. That is the log if the
// server had `appendonly yes`, which the caller has to say, and otherwise the dump. If only one is
// there, Open takes it whatever the caller says. If none is there, the error is fs.ErrNotExist.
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
	if strings.HasSuffix(path, manifestSuffix) {
		if f.names, err = readManifest(path); err != nil {
			return nil, err
		}
	}
	for _, name := range f.names {
		info, err := os.Stat(name)
		switch {
		case errors.Is(err, fs.ErrNotExist) && name != path: // not wrapped: there is data, though not all of it
			return nil, fmt.Errorf("%s names %s, which is missing", path, filepath.Base(name))
		case err != nil:
			return nil, err
		case !info.Mode().IsRegular():
			return nil, fmt.Errorf("%s is no file", name)
		}
		f.total += info.Size()
	}
	return f, nil
}

const manifestSuffix = ".manifest"

// find returns the file in a directory that has the data, or the manifest of the files that have
// it.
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

// readManifest returns the files of a log: the base, if there is one, and then the increments. A
// line is a list of words and their values, of which later releases may have more:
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
			err = errors.New("a second base")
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
	var p resp.Parser // names with blanks have the quotes of requests that people type
	words, _, err := p.Parse([]byte(line+"\n"), &resp.Limits{})
	if err != nil || len(words)%2 != 0 {
		return f, errors.New("it is no list of words and values")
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
		return f, errors.New("it has no name of a file, or no number above 0")
	}
	return f, nil
}
