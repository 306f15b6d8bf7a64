package server_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
)

// TestFailedFirstStart: if files of a Redis are missing, each start fails, until they are back.
// None begins without data.
func TestFailedFirstStart(t *testing.T) {
	dir := t.TempDir()
	logs := filepath.Join(dir, "appendonlydir")
	if err := os.Mkdir(logs, 0o700); err != nil {
		t.Fatal(err)
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(logs, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("appendonly.aof.manifest", "file appendonly.aof.1.incr.aof seq 1 type i\n")
	// The parameters of the state differ from the defaults, so that the log has something at once.
	lines := []string{"dir " + dir, "stream-node-max-entries 7"}
	for range 2 {
		if s, err := inprocess.Open(t, server.Options{}, lines...); err == nil ||
			!strings.Contains(err.Error(), "appendonly.aof.1.incr.aof") {
			t.Fatalf("%v, %v", s, err)
		}
	}
	write("appendonly.aof.1.incr.aof", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n")
	c := dial(t, inprocess.Start(t, server.Options{}, lines...).Socket)
	c.ask("GET k", "$1")
	c.hears("v")
}

// TestFirstStartFiles: a first start loads what Redis loads, and fails if it leaves something out.
func TestFirstStartFiles(t *testing.T) {
	request := func(line string) string { return string(resp.AppendRequest(nil, bytes.Fields([]byte(line))...)) }
	set, zeros := request("SET k v"), strings.Repeat("\x00", 50)
	for _, test := range []struct{ name, log, beside, setting, keys, fails string }{
		{name: "a copy of a dump", log: set, beside: "dump.rdb.bak", keys: ":1"},
		{name: "only a copy", beside: "dump.rdb.bak", keys: ":0"},
		{name: "any other file", log: set, beside: "monday.rdb", keys: ":1"},
		{name: "only another dump", beside: "monday.rdb", fails: "monday.rdb"},
		{name: "an empty appendonlydir", keys: ":0"},
		{name: "a lost manifest", beside: "appendonlydir/appendonly.aof.1.incr.aof", fails: "no data of a Redis"},
		{name: "annotations", log: "#it's\r\n#\"" + strings.Repeat("x", 1<<19) + "\r\n" + set, keys: ":1"},
		{name: "a zeroed end", log: set + zeros, setting: "aof-load-corrupt-tail-max-size 50", keys: ":1"},
		{
			name:    "a zeroed transaction",
			log:     set + request("MULTI") + request("DEL k") + zeros,
			setting: "aof-load-corrupt-tail-max-size 100",
			keys:    ":1",
		},
		{name: "a long zeroed end", log: set + zeros, setting: "aof-load-corrupt-tail-max-size 49", fails: "the 50 bytes"},
		{name: "a script", log: set + request("EVAL redis.call('del','k') 0"), fails: "EVAL is not copied"},
		{name: "a script, accepted", log: set + request("EVAL return 0"), setting: "import-accept-skipped yes", keys: ":1"},
		{name: "a far database", log: request("SELECT 20") + set, fails: "in database 20"},
		{name: "a polygon", log: request("GEOSEARCHSTORE a b BYPOLYGON 3 0 0 0 1 1 1"), fails: "GEOSEARCHSTORE a"},
		{name: "a module", log: set + request("JSON.SET j $ 1"), keys: ":1"},
		{name: "the year 9999", log: request("HSETEX h PXAT 253402300799000 FIELDS 1 f v"), keys: ":1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			err := os.Mkdir(filepath.Join(dir, "appendonlydir"), 0o700)
			for name, text := range map[string]string{"appendonly.aof": test.log, test.beside: "x"} {
				if err == nil && name != "" && text != "" {
					err = os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			lines := []string{"dir " + dir}
			if test.setting != "" {
				lines = append(lines, test.setting)
			}
			s, err := inprocess.Open(t, server.Options{}, lines...)
			if (err == nil) != (test.fails == "") || err != nil && !strings.Contains(err.Error(), test.fails) {
				t.Fatalf("%v, want %q", err, test.fails)
			}
			if err != nil {
				return
			}
			s.Run()
			dial(t, s.Socket).ask("DBSIZE", test.keys)
			if err := s.End(); err != nil {
				t.Error(err)
			}
		})
	}
}
