package migration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// loadLibrary loads a library with one function, which has its name and returns a number.
func loadLibrary(c *kit.Client, name string, result int) {
	code := fmt.Sprintf("#!lua name=%s\nredis.register_function{function_name='%[1]s', flags={'no-writes'}, "+
		"callback=function() return %d end}", name, result)
	c.Want(`"`+name+`"`, "FUNCTION", "LOAD", "REPLACE", code)
}

// TestImportLibraries: libraries are copied and compared, and one that cannot come fails the copy.
func TestImportLibraries(t *testing.T) {
	t.Parallel()
	old, to := redisWithPort(t), kit.StartTCP(t, kit.Binary)
	r, c := old.Client(), to.Client()
	says := func(out string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if !strings.Contains(out, text) {
				t.Errorf("%q is not in:\n%s", text, out)
			}
		}
	}
	loadLibrary(r, "a", 1)
	loadLibrary(r, "b", 2)
	loadLibrary(c, "b", 0)
	loadLibrary(c, "own", 3)
	says(importing(t, 4, old, to, "--verify"), "library a: missing", "library b: its code differs", "library own: extra")
	importing(t, 0, old, to, "--scan")
	to.Restart()
	c = to.Client()
	c.Want("+OK", "SAVE")
	to.Restart()
	c = to.Client()
	for i, name := range []string{"a", "b", "own"} {
		c.Want(fmt.Sprint(":", i+1), "FCALL", name, "0")
	}

	r.Want("+OK", "FUNCTION", "RESTORE", string(c.Do("FUNCTION", "DUMP").Text), "FLUSH")
	c.Want("+OK", "FUNCTION", "RESTORE", string(r.Do("FUNCTION", "DUMP").Text), "FLUSH")
	importing(t, 0, old, to, "--verify")

	// The next copy deletes a library whose function has moved to another one.
	for name, way := range map[string][]string{"a": nil, "b": {"--scan"}} {
		r.Want("+OK", "FUNCTION", "DELETE", name)
		r.Do("FUNCTION", "LOAD", "#!lua name=new_"+name+"\nredis.register_function('"+name+"', function() return 9 end)")
		importing(t, 0, old, to, way...)
		c.Want(":9", "FCALL", name, "0")
	}

	r.Want(`"long"`, "FUNCTION", "LOAD", "#!lua name=long\nredis.register_function('f', function() end)"+strings.Repeat(" ", 1<<20))
	says(importing(t, 1, old, to, "--scan"), "library long: ERR a library can have 1 MiB")
	_, out := kit.RunStreamd(t, "import", "--check", old.Addr)
	says(out, "cannot load this library")
	r.Want("+OK", "ACL", "SETUSER", "default", "-function|list")
	says(importing(t, 1, old, to, "--scan"), "must allow FUNCTION LIST")
	r.Want("+OK", "FUNCTION", "FLUSH")
	importing(t, 0, old, to, "--scan")
}
