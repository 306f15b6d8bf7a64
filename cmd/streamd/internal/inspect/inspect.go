// Package inspect shows log segments, snapshots and bundles as text, and turns a segment back into
// commands.
package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// File shows a file. It returns an error if the file is damaged.
func File(out io.Writer, path string, databases int) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return cli.Usagef("%s is a directory, and inspect takes a file: `streamd check %s` says what is in it", path, cli.Quote(path))
	}
	if err := storage.WantKind(path, storage.Segment, storage.Snapshot, storage.Bundle); err != nil {
		return err
	}
	w := &cli.Printer{Out: out}
	k, err := storage.KindOf(path)
	switch {
	case err == nil && (k == storage.Segment || k != storage.Snapshot && strings.Contains(filepath.Base(path), ".log")):
		err = showLog(w, path)
	case k == storage.Bundle || k != storage.Snapshot && strings.HasSuffix(path, aof.BundleSuffix):
		err = showBundle(w, path)
	default:
		err = showSnapshot(w, path, databases)
	}
	return cmp.Or(err, w.Err)
}

// showLog shows one line for each frame and each op in it.
func showLog(w *cli.Printer, path string) error {
	bad, newer := 0, error(nil)
	err := aof.ReadSegment(aof.OS(), path, func(r aof.Record) error {
		if r.Bad != "" {
			bad++
			w.Linef("offset %d: %s", r.Offset, r.Bad)
			return w.Err
		}
		what, ops := r.Header.Type.String(), r.Payload
		var of store.Record
		if r.Header.Type == aof.FrameGroup {
			var err error
			if of, err = store.DescribeRecord(&r.Header, r.Payload); err != nil {
				bad++
				of.Text = err.Error()
			}
			what, ops = fmt.Sprintf("group %d %s", r.Header.Group, of.Text), of.Ops
		}
		w.Linef("%d offset %d %s, %d bytes, synced up to %d", r.Header.Index, r.Offset, what, len(r.Payload), r.Header.Synced)
		switch {
		case r.Header.Type == aof.FrameGroup && of.Meta():
			return cluster.EachMetaOp(ops, func(line string) error {
				w.Linef("    %s", line)
				return w.Err
			})
		case r.Header.Type == aof.FrameOps, r.Header.Type == aof.FrameGroup:
			if wrong := showOps(w, ops); errors.Is(wrong, machine.ErrNewer) {
				newer = cmp.Or(newer, wrong)
			} else if wrong != nil {
				bad++
			}
		}
		return w.Err
	})
	if err == nil && bad > 0 {
		return fmt.Errorf("damaged places in the file: %d", bad)
	}
	return cmp.Or(err, newer)
}

// showOps shows the ops of a frame as commands, each with its time and database in front.
func showOps(w *cli.Printer, ops []byte) (err error) {
	var op machine.Op
	for len(ops) > 0 {
		if ops, err = machine.DecodeOp(ops, &op); err != nil {
			w.Linef("    %v", err)
			return err
		}
		var text []byte
		for _, word := range op.Command() {
			text = appendWord(append(text, ' '), word)
		}
		w.Linef("    %d [%d]%s", op.AtMS, op.DB, text)
	}
	return nil
}

// shownBytes is how much of a long word is shown.
const shownBytes = 80

// appendWord appends a word in the syntax of redis-cli, with quotes only if it needs them. A long
// word is cut to its beginning, followed by its length.
func appendWord(text, word []byte) []byte {
	if len(word) > 2*shownBytes {
		return fmt.Appendf(resp.AppendQuoted(text, word[:shownBytes]), "…(%d bytes)", len(word))
	}
	special := func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\'' }
	if len(word) == 0 || bytes.ContainsFunc(word, special) {
		return resp.AppendQuoted(text, word)
	}
	return append(text, word...)
}

// showBundle verifies the file of a bundle, and shows one line for each block.
func showBundle(w *cli.Printer, path string) error {
	d, faults, err := bundles.Examine(aof.OS(), path)
	if err != nil {
		return err
	}
	w.Linef("bundle %s, %s", d.Name(), cli.Count(int64(d.Len()), "block", "blocks"))
	for n := range d.Len() {
		first, last := d.Range(n)
		state := ""
		if faults[n] != nil {
			state = ": " + faults[n].Error()
		}
		w.Linef("block %d: %v to %v, %d bytes%s", n, first, last, d.BlockBytes(n), state)
	}
	if len(faults) > 0 {
		err = fmt.Errorf("%s cannot be read", cli.Count(int64(len(faults)), "block", "blocks"))
	}
	return err
}
