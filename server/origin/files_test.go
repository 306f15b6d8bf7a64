package origin

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// place writes files into a new directory. Names with a slash are in a directory of their own.
func place(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// load returns what the files have, separated by commas.
func load(path string, o FileOptions) (data string, f *Files, err error) {
	if f, err = Open(path, o); err != nil {
		return "", nil, err
	}
	sink := newCollector()
	err = f.Load(sink)
	if !sink.loaded {
		return "", f, err
	}
	return strings.Join(append(sink.keys, sink.done...), ", "), f, err
}

const manifestOfTest = "file appendonly.aof.2.base.rdb seq 2 type b\r\n# a remark\nfile appendonly.aof.1.incr.aof seq 1 type h\n" +
	"file appendonly.aof.2.incr.aof seq 2 type i startoffset 0\nfile \"a b\" seq 3 type i\n"

func TestOpen(t *testing.T) {
	log := requests("SET a 1")
	dir := place(t, map[string]string{
		"both/dump.rdb":       snapshotOfMock,
		"both/appendonly.aof": log,

		"old/appendonly.aof": snapshotOfMock + log,
		"marked/dump.rdb":    snapshotOfMock + strings.Repeat("6c", 20),

		"new/dump.rdb": snapshotOfMock,
		"new/appendonlydir/appendonly.aof.manifest":   manifestOfTest,
		"new/appendonlydir/appendonly.aof.2.base.rdb": snapshotOfMock,
		"new/appendonlydir/appendonly.aof.2.incr.aof": requests("SELECT 3", "SET b 2"),
		"new/appendonlydir/a b": "#TS:1700000000\r\n" +
			requests("SET c 3", "MULTI", "EXEC", "MULTI", "SET d 4", "SELECT 1", "SET e 5", "EXEC"),
		"named/one.rdb":           snapshotOfMock,
		"named/logs/two.manifest": "file two.1 seq 1 type i\n",
		"named/logs/two.1":        log,
		"nothing/else":            "",
		"empty/dump.rdb":          "",
		"packed/dump":             "VCS\x01\x00\x00\x00\x00\x00\x00",
		"lost/appendonlydir/appendonly.aof.manifest":    "file x seq 1 type b\n",
		"outside/appendonlydir/appendonly.aof.manifest": "file ../x seq 1 type b\n",
		"twice/appendonly.aof.manifest":                 "file x seq 1 type b\nfile y seq 2 type b\n",
		"disorder/appendonly.aof.manifest":              "file x seq 2 type i\nfile y seq 1 type i\n",
		"unknown/appendonly.aof.manifest":               "file x seq 2 type z\n",
		"odd/appendonly.aof.manifest":                   "file x seq\n",
		"void/appendonly.aof.manifest":                  "\n",
	})
	const all = "2 k, 3: SET b 2, 0: SET c 3, 0: SET d 4, 1: SET e 5"
	named := FileOptions{DBFilename: "one.rdb", AppendDirname: "logs", AppendFilename: "two"}
	namedOn := named
	namedOn.AppendOnly = true
	for _, test := range []struct {
		path string
		o    FileOptions
		want string
	}{
		{"both", FileOptions{}, "2 k"},
		{"both", FileOptions{AppendOnly: true}, "0: SET a 1"},
		{"both/appendonly.aof", FileOptions{}, "0: SET a 1"},
		{"both/dump.rdb", FileOptions{AppendOnly: true}, "2 k"},
		{"old", FileOptions{}, "2 k, 0: SET a 1"},
		{"marked", FileOptions{}, "2 k"},
		{"new", FileOptions{}, "2 k"},
		{"new", FileOptions{AppendOnly: true}, all},
		{"new/appendonlydir", FileOptions{}, all},
		{"new/appendonlydir/appendonly.aof.manifest", FileOptions{}, all},
		{"named", named, "2 k"},
		{"named", namedOn, "0: SET a 1"},
		{"nothing", FileOptions{}, "DIR/nothing has no data of a Redis, such as a dump.rdb or an appendonlydir: file does not exist"},
		{
			"packed/dump",
			FileOptions{},
			"DIR/packed/dump: the RDB file is compressed as a whole, which is not supported: " +
				"switch the compression off at the server that writes it",
		},
		{"empty", FileOptions{}, "DIR/empty/dump.rdb: read the beginning of the RDB file: unexpected EOF"},
		{"lost", FileOptions{}, "DIR/lost/appendonlydir/appendonly.aof.manifest names x, which is missing"},
		{
			"outside",
			FileOptions{},
			"DIR/outside/appendonlydir/appendonly.aof.manifest, line 1: it lacks a valid file name, or a seq above 0",
		},
		{"twice", FileOptions{}, "DIR/twice/appendonly.aof.manifest, line 2: it names a second base file"},
		{"disorder", FileOptions{}, "DIR/disorder/appendonly.aof.manifest, line 2: the increments are not in order"},
		{"unknown", FileOptions{}, `DIR/unknown/appendonly.aof.manifest, line 1: the type "z" is not known`},
		{"odd", FileOptions{}, "DIR/odd/appendonly.aof.manifest, line 1: it is not a list of names and values"},
		{"void", FileOptions{}, "DIR/void/appendonly.aof.manifest names no files"},
	} {
		got, f, err := load(filepath.Join(dir, test.path), test.o)
		if err != nil {
			got = strings.ReplaceAll(err.Error(), dir, "DIR")
		}
		if got != test.want {
			t.Errorf("%s %+v: %s, want %s", test.path, test.o, got, test.want)
		}
		if missing := test.path == "nothing"; missing != errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v", test.path, err)
		}
		if err == nil && (f.LeftOut() != "" || f.Progress().Loaded != f.Progress().Total || f.Progress().Total == 0) {
			t.Errorf("%s: left out %q, progress %+v", test.path, f.LeftOut(), f.Progress())
		}
	}
}

// TestTornLog: a log may end anywhere if it is the last one. An incomplete command is left out.
func TestTornLog(t *testing.T) {
	commands := []string{"SELECT 3", "SET a 1", "MULTI", "SET b 2", "SET c 3", "EXEC", "SET d 4"}
	log := snapshotOfMock + requests(commands...)
	dir := place(t, map[string]string{"m.manifest": "file one seq 1 type b\nfile two seq 1 type i\n", "two": requests("SET e 5")})
	for n := len(snapshotOfMock); n <= len(log); n++ {
		whole, want := n == len(snapshotOfMock), "2 k"
		for i, done := range []string{"", ", 3: SET a 1", "", "", "", ", 3: SET b 2, 3: SET c 3", ", 3: SET d 4"} {
			end := len(snapshotOfMock) + len(requests(commands[:i+1]...))
			if n >= end {
				want += done
			}
			whole = whole || n == end && (i < 2 || i > 4)
		}
		if err := os.WriteFile(filepath.Join(dir, "one"), []byte(log[:n]), 0o600); err != nil {
			t.Fatal(err)
		}
		got, f, err := load(filepath.Join(dir, "one"), FileOptions{})
		if err != nil || got != want || (f.LeftOut() == "") != whole {
			t.Fatalf("%d bytes: %s, left out %q, %v, want %s", n, got, f.LeftOut(), err, want)
		}
		got, _, err = load(filepath.Join(dir, "m.manifest"), FileOptions{})
		if whole != (err == nil) || whole && got != want+", 0: SET e 5" {
			t.Fatalf("%d bytes, and another file behind them: %s, %v", n, got, err)
		}
	}
}

func TestDamagedLog(t *testing.T) {
	dir := place(t, map[string]string{
		"zeros": requests("SET a 1") + "\x00\x00\x00",
		"wrong": "*1\r\n$x\r\n",
		"text":  "SET a 1\r\n",
		"db":    requests("SELECT x"),
	})
	for name, want := range map[string]string{
		"zeros": `/zeros, command 2: it begins with '\x00', not with '*'`,
		"wrong": "/wrong, command 1: ERR Protocol error: invalid bulk length",
		"text":  "/text, command 1: it begins with 'S', not with '*'",
		"db":    `/db selects the database "x"`,
	} {
		if _, _, err := load(filepath.Join(dir, name), FileOptions{}); err == nil || err.Error() != dir+want {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
}

// TestSinkFails: Load returns the sink's error as it is, and nothing more is called.
func TestSinkFails(t *testing.T) {
	dir := place(t, map[string]string{"appendonly.aof": snapshotOfMock + requests("SET a 1", "MULTI", "SET b 2", "EXEC", "SET c 3")})
	full := errors.New("full")
	for n := range 5 {
		f, err := Open(dir, FileOptions{})
		if err != nil {
			t.Fatal(err)
		}
		sink, calls := newCollector(), 0
		sink.take = func(*Item) error {
			calls++
			if calls > n {
				return full
			}
			return nil
		}
		if err := f.Load(sink); !errors.Is(err, full) || calls != n+1 {
			t.Errorf("after %d items: %v, %d calls", n, err, calls)
		}
	}
}

// TestPositionOfDump: a dump tells where a replica goes on, if nothing is behind it.
func TestPositionOfDump(t *testing.T) {
	const notes = "REDIS0009\xfa\x07repl-id\x28" + idOne +
		"\xfa\x0brepl-offset\xc1\x39\x05\xfa\x0erepl-stream-db\xc0\x02\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	dir := place(t, map[string]string{"dump.rdb": notes, "log": notes + requests("SET a 1"), "no.rdb": snapshotOfMock})
	for name, want := range map[string]Position{"dump.rdb": {ID: idOne, Offset: 1337, DB: 2}, "log": {}, "no.rdb": {}} {
		f, err := Open(filepath.Join(dir, name), FileOptions{})
		if err != nil {
			t.Fatal(err)
		}
		sink := newCollector()
		if err := f.Load(sink); err != nil || !sink.loaded || sink.at != want {
			t.Errorf("%s: %+v, %v", name, sink.at, err)
		}
		if !slices.Equal(f.Names(), []string{filepath.Join(dir, name)}) {
			t.Errorf("%s: %q", name, f.Names())
		}
	}
}
