package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

func inspectCommand() *cobra.Command {
	var databases int
	var commands bool
	var after uint64
	cmd := &cobra.Command{
		Use:   "inspect FILE",
		Short: "Show a log segment, a snapshot or a backup as text",
		Long: `inspect shows a file of a single server, or of a node of a cluster: a segment of the log (.log), a snapshot or a backup.
Of a stream with bundles it shows the first ten entries and the bundles, and of a bundle (.bundle) the blocks.

With --commands it writes what a segment of a single server holds as clients send it, so that a running server carries it
out again. Entries keep their ids, unless their stream has newer entries: so send the commands before clients write.
An entry that cannot keep its id is added under a new one. A note here, or the reply NEWID, says so.`,
		Example: `  streamd inspect data/00000000000000000042.log
  streamd inspect --commands --after 980 data/00000000000000000042.log.dropped | redis-cli --pipe`,
		Args: usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if commands {
				return writeCommands(cmd.OutOrStdout(), cmd.ErrOrStderr(), args[0], after)
			}
			return inspect(cmd.OutOrStdout(), args[0], databases)
		},
	}
	cmd.Flags().IntVar(&databases, "databases", 16, "number of databases in a snapshot")
	cmd.Flags().BoolVar(&commands, "commands", false, "write the commands of a segment, for redis-cli --pipe")
	cmd.Flags().Uint64Var(&after, "after", 0, "with --commands: only those of frames above this `INDEX`")
	return cmd
}

func inspect(w io.Writer, path string, databases int) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return usageError{fmt.Errorf("%s is a directory, and inspect takes a file: `streamd check %s` says what is in it", path, quoted(path))}
	}
	if err := wantKind(path, segmentKind, snapshotKind, bundleKind); err != nil {
		return err
	}
	show := func() error { return inspectSnapshot(w, path, databases) }
	if k, err := kindOf(path); err == nil && (k == segmentKind || k != snapshotKind && strings.Contains(filepath.Base(path), ".log")) {
		show = func() error { return inspectLog(w, path) }
	} else if k == bundleKind || k != snapshotKind && strings.HasSuffix(path, aof.BundleSuffix) {
		show = func() error { return inspectBundle(w, path) }
	}
	if err := show(); err != nil {
		return backupError{err}
	}
	return nil
}

// inspectLog shows one line for each frame and each op in it.
func inspectLog(w io.Writer, path string) error {
	bad, newer := 0, error(nil)
	err := aof.ReadSegment(aof.OS(), path, func(r aof.Record) error {
		if r.Bad != "" {
			bad++
			_, err := fmt.Fprintf(w, "offset %d: %s\n", r.Offset, r.Bad)
			return err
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
		if _, err := fmt.Fprintf(w, "%d offset %d %s, %d bytes, synced up to %d\n", r.Header.Index, r.Offset, what, len(r.Payload), r.Header.Synced); err != nil {
			return err
		}
		var err error
		switch {
		case r.Header.Type == aof.FrameGroup && of.Meta():
			err = cluster.EachMetaOp(ops, func(line string) error {
				_, err := fmt.Fprintf(w, "    %s\n", line)
				return err
			})
		case r.Header.Type == aof.FrameOps, r.Header.Type == aof.FrameGroup:
			var wrong error
			if wrong, err = inspectOps(w, ops); errors.Is(wrong, machine.ErrNewer) {
				newer = cmp.Or(newer, wrong)
			} else if wrong != nil {
				bad++
			}
		}
		return err
	})
	if err == nil && bad > 0 {
		return fmt.Errorf("%d places are not what was written", bad)
	}
	return cmp.Or(err, newer)
}

// inspectOps shows the ops of a frame, up to one that it cannot read, whose error is wrong.
func inspectOps(w io.Writer, ops []byte) (wrong, err error) {
	var op machine.Op
	for rest := ops; len(rest) > 0; {
		if rest, wrong = machine.DecodeOp(rest, &op); wrong != nil {
			_, err = fmt.Fprintf(w, "    %v\n", wrong)
			return wrong, err
		}
		if _, err = fmt.Fprintf(w, "    %s\n", opText(&op)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// opText shows an op as the command that it is, with its time and database in front.
func opText(op *machine.Op) string {
	text := fmt.Appendf(nil, "%d [%d]", op.AtMS, op.DB)
	for _, word := range op.Command() {
		text = appendWord(append(text, ' '), word)
	}
	return string(text)
}

// shownBytes is how much of a long word is shown.
const shownBytes = 80

// appendWord appends a word as redis-cli takes it: in quotes only if it needs them. Of a long one it shows the beginning and the length.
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

// inspectSnapshot shows every key: a string with its value, a stream as XINFO STREAM FULL shows it. A backup has several states; the
// snapshot of the members' group has none with keys, and is shown as it is.
func inspectSnapshot(w io.Writer, path string, databases int) error {
	if databases < 1 {
		return usageError{errors.New("--databases must be at least 1")}
	}
	snapshot, err := aof.OpenSnapshot(aof.OS(), path)
	if err != nil {
		return err
	}
	defer func() { _ = snapshot.Close() }() // it was only read
	info, what := snapshot.Info(), fmt.Sprintf("snapshot index %d", snapshot.Info().Index)
	body, sizes := bufio.NewReader(snapshot), []int64{math.MaxInt64}
	if info.Term > 0 {
		text, err := store.DescribeSnapshot(snapshot)
		if err != nil {
			return err
		}
		what += " " + text
	} else if head, err := body.Peek(8); err == nil && cluster.IsBackup(head) {
		contents, err := cluster.ReadBackup(body)
		if err != nil {
			return err
		}
		sizes = nil
		for _, sh := range contents.Shards {
			sizes = append(sizes, sh.Bytes)
		}
		text, err := json.Marshal(contents)
		if err != nil {
			return err
		}
		what = "backup " + string(text)
	}
	if _, err := fmt.Fprintf(w, "%s, written %s\n", what, info.Created().UTC().Format("2006-01-02 15:04:05 UTC")); err != nil {
		return err
	}
	if head, err := body.Peek(1); err == nil && info.Term > 0 && head[0] == '{' {
		return cluster.CopyMetaState(w, body)
	} else if errors.Is(err, io.EOF) && info.Term > 0 {
		_, err := fmt.Fprintln(w, "no state: the shard has moved to other nodes")
		return err
	}
	files := bundlesBeside(path)
	defer files.Close()
	for _, size := range sizes {
		if err := inspectState(w, io.LimitReader(body, size), databases, files); err != nil {
			return err
		}
	}
	return snapshot.Verify()
}

// inspectState shows the keys of a state.
func inspectState(w io.Writer, state io.Reader, databases int, files *bundles.Store) error {
	m := machine.New(databases)
	m.UseBundles(files.Source())
	if err := m.Restore(state); err != nil {
		return err
	}
	for db := range m.Databases() {
		keys, err := ask(m, &machine.Op{Logged: machine.Logged{Kind: machine.Keys, DB: db, Args: [][]byte{[]byte("*")}}})
		if err != nil {
			return err
		}
		for _, key := range keys.Elems {
			if err := inspectKey(w, m, db, key.Text); err != nil {
				return err
			}
		}
	}
	return nil
}

func inspectKey(w io.Writer, m *machine.Machine, db int, key []byte) error {
	op := machine.Op{Logged: machine.Logged{Kind: machine.Get, DB: db, Key: key}}
	kind, err := ask(m, &machine.Op{Logged: machine.Logged{Kind: machine.Type, DB: db, Key: key}})
	if err != nil {
		return err
	}
	if string(kind.Text) == "stream" {
		op.Kind, op.Flags = machine.XInfoStream, machine.InfoFull
	}
	expiry := ""
	if ms, ok := m.Deadline(db, key); ok {
		expiry = fmt.Sprintf(" expires at %d", ms)
	}
	if o := m.StreamAt(db, key); o != nil && o.Stream.Bundled() {
		_, _ = fmt.Fprintf(w, "db %d stream %s%s ", db, resp.Quote(key), expiry) // the next write fails too
		return inspectBundled(w, m, &op, o.Stream)
	}
	value, err := ask(m, &op)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "db %d %s %s%s %s\n", db, kind.Text, resp.Quote(key), expiry, value)
	return err
}

// ask carries out a query at the time of the last op, when no key that is there has expired.
func ask(m *machine.Machine, op *machine.Op) (resp.Value, error) {
	w := resp.Writer{RESP3: true}
	m.Query(op, &w, m.LastMS())
	return resp.NewReader(bytes.NewReader(w.Buf)).Read()
}
