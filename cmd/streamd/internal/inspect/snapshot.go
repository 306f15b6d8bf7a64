package inspect

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// showSnapshot shows every key: a string with its value, a stream as XINFO STREAM FULL shows it. A
// backup has several states; the snapshot of the members' group has none with keys, and is shown as
// it is.
func showSnapshot(w *cli.Printer, path string, databases int) error {
	if databases < 1 {
		return cli.Usagef("--databases must be at least 1")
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
	w.Linef("%s, written %s", what, cli.UTC(info.Created()))
	if head, err := body.Peek(1); err == nil && info.Term > 0 && head[0] == '{' {
		return cluster.CopyMetaState(w.Out, body)
	} else if errors.Is(err, io.EOF) && info.Term > 0 {
		w.Linef("no state: the shard has moved to other nodes")
		return w.Err
	}
	files := bundlesBeside(path)
	defer files.Close()
	for _, size := range sizes {
		if err := showState(w, io.LimitReader(body, size), databases, files); err != nil {
			return err
		}
	}
	return snapshot.Verify()
}

// showState shows the keys of a state.
func showState(w *cli.Printer, state io.Reader, databases int, files *bundles.Store) error {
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
			if err := showKey(w, m, db, key.Text); err != nil {
				return err
			}
		}
	}
	return nil
}

func showKey(w *cli.Printer, m *machine.Machine, db int, key []byte) error {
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
	s := m.StreamAt(db, key)
	if s != nil && s.Stream.Bundled() {
		op.N[machine.ShowCount] = shownOfBundled
	}
	value, err := ask(m, &op)
	text := value.String()
	if restore.LostBundle(err) != nil {
		text = fmt.Sprintf("of %s; %v", cli.Count(s.Stream.Len(), "entry", "entries"), err)
	} else if err != nil {
		return err
	}
	w.Linef("db %d %s %s%s %s", db, kind.Text, resp.Quote(key), expiry, text)
	if s != nil {
		for b := range s.Stream.AllBundles() {
			w.Linef("    bundle %s: %s, %v to %v, %d bytes", b.Name, cli.Entries(b.Entries, b.Delayed), b.First, b.Last, b.DataBytes)
		}
	}
	return w.Err
}

// ask runs a query at the time of the last op, so that no key in the state counts as expired.
func ask(m *machine.Machine, op *machine.Op) (resp.Value, error) {
	w := resp.Writer{RESP3: true}
	if err := bundles.Catch(func() error {
		m.Query(op, &w, m.LastMS())
		return nil
	}); err != nil {
		return resp.Value{}, err
	}
	return resp.NewReader(bytes.NewReader(w.Buf)).Read()
}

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
