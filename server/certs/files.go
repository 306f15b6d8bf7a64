package certs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/streamd/streamd/internal/textfile"
)

// maxBytes bounds the size of a PEM file. A system's whole CA bundle is about a quarter of a
// megabyte.
const maxBytes = 4 << 20

// readFile reads a PEM file of limited size. It refuses devices and pipes, which might never end.
func readFile(name string) ([]byte, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a file", name)
	}
	return textfile.ReadPEM(name, maxBytes)
}

// fileStamp holds the file properties that are compared to detect a change.
type fileStamp struct {
	name    string
	changed time.Time
	size    int64
}

// stamps returns the stamps of all files in the options.
func stamps(o Options) (list []fileStamp, err error) {
	names := []string{o.Cert, o.Key, o.ClientCert, o.ClientKey, o.Authority, o.AuthorityDir}
	if o.AuthorityDir != "" {
		entries, err := os.ReadDir(o.AuthorityDir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			names = append(names, filepath.Join(o.AuthorityDir, e.Name()))
		}
	}
	for _, name := range names {
		if name == "" {
			continue
		}
		info, err := os.Stat(name)
		if err != nil {
			if o.AuthorityDir != "" && filepath.Dir(name) == filepath.Clean(o.AuthorityDir) {
				continue // a broken link among the authorities
			}
			return nil, err
		}
		list = append(list, fileStamp{name, info.ModTime(), info.Size()})
	}
	return list, nil
}

func equal(a, b []fileStamp) bool {
	return slices.EqualFunc(a, b, func(a, b fileStamp) bool { return a.name == b.name && a.size == b.size && a.changed.Equal(b.changed) })
}
