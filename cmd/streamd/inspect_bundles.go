package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// shownOfBundled is the COUNT of XINFO STREAM FULL for a stream that may be larger than the memory.
const shownOfBundled = 10

// bundlesBeside returns the bundles of the data directory or the backup in which a snapshot lies.
func bundlesBeside(path string) *bundles.Store {
	dir := filepath.Dir(path)
	for _, at := range []string{dir, filepath.Join(dir, "..")} {
		if _, err := os.Stat(filepath.Join(at, bundles.Folder)); err == nil {
			dir = at
			break
		}
	}
	return bundles.New(aof.OS(), dir, bundles.Options{ReadOnly: true})
}

// inspectBundled shows a stream with bundles after the beginning of its line: op's answer if the
// first entries can be read, and then the bundles.
func inspectBundled(w io.Writer, m *machine.Machine, op *machine.Op, s *stream.Stream) error {
	op.N[machine.ShowCount] = shownOfBundled
	err := bundles.Catch(func() error {
		value, err := ask(m, op)
		if err == nil {
			_, err = fmt.Fprintf(w, "%s\n", value)
		}
		return err
	})
	if restore.LostBundle(err) != nil {
		_, err = fmt.Fprintf(w, "of %s; %v\n", count(s.Len(), "entry", "entries"), err)
	}
	for b := range s.Bundles(stream.MinID) {
		if err == nil {
			_, err = fmt.Fprintf(w, "    bundle %s: %s, %v to %v, %d bytes\n",
				b.Name, count(b.Entries, "entry", "entries"), b.First, b.Last, b.DataBytes)
		}
	}
	return err
}

// inspectBundle verifies the file of a bundle, and shows one line for each block.
func inspectBundle(w io.Writer, path string) error {
	d, faults, err := bundles.Examine(aof.OS(), path)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "bundle %s, %s\n", d.Name(), count(int64(d.Len()), "block", "blocks"))
	for n := 0; n < d.Len() && err == nil; n++ {
		first, last := d.Range(n)
		state := ""
		if faults[n] != nil {
			state = ": " + faults[n].Error()
		}
		_, err = fmt.Fprintf(w, "block %d: %v to %v, %d bytes%s\n", n, first, last, d.BlockBytes(n), state)
	}
	if err == nil && len(faults) > 0 {
		err = fmt.Errorf("%s cannot be read", count(int64(len(faults)), "block", "blocks"))
	}
	return err
}
