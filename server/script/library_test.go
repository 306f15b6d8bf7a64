package script

import (
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script/lua"
)

func TestValkeyNames(t *testing.T) {
	const text = "return {server.call('OK'), server == redis, server.SERVER_NAME, server.VALKEY_VERSION_NUM}"
	if got := run(New(), text, 0); got != "*4\r\n+OK\r\n:1\r\n$7\r\nstreamd\r\n:589824\r\n" {
		t.Errorf("%q", got)
	}
}

// TestLibraryVariables: a library keeps values from call to call, until it is loaded again or the
// server ends one of its functions.
func TestLibraryVariables(t *testing.T) {
	e := New()
	var all library.Set
	load := func() {
		l, err := ReadLibrary([]byte(`#!lua name=notes
			local seen = {}
			server.register_function('note', function(_, args)
				seen[#seen + 1] = args
				while args[1] == 'spin' do end
				return {ok = seen[1][1] .. #seen}
			end)`))
		if err != nil {
			t.Fatal(err)
		}
		all, _ = library.NewSet(l)
	}
	call := func(arg string, limit time.Duration, want string) {
		t.Helper()
		f, err := e.Function(all, []byte("note"), nil)
		if err != nil {
			t.Fatal(err)
		}
		var w resp.Writer
		e.Run(f, &Run{Args: [][]byte{[]byte(arg)}, Replies: new(resp.Writer), Limit: limit}, &w)
		if !strings.HasPrefix(string(w.Buf), want) {
			t.Errorf("%s: %q, want %q", arg, w.Buf, want)
		}
	}
	load()
	call("a", 0, "+a1")
	e.Flush()
	call("b", 0, "+a2")
	call("spin", time.Millisecond, "-ERR Script killed")
	call("c", 0, "+c1")
	load()
	call("d", 0, "+d1")
	if len(e.libraries) != 1 {
		t.Errorf("%d libraries are kept", len(e.libraries))
	}
}

// TestLibraryIsCompiledOnce counts allocations, of which the compiler needs many for each line.
func TestLibraryIsCompiledOnce(t *testing.T) {
	const lines = 1000
	code := []byte("#!lua name=jobs\nredis.register_function('f', function(keys)\n" +
		strings.Repeat("redis.call('GET', keys[1])\n", lines) + "end)")
	e := New()
	allocations := testing.AllocsPerRun(5, func() {
		l, err := ReadLibrary(code)
		if err != nil {
			t.Fatal(err)
		}
		all, _ := library.NewSet(l)
		if _, err := e.Function(all, []byte("f"), nil); err != nil {
			t.Fatal(err)
		}
	})
	if allocations > lines {
		t.Errorf("loading the same code again takes %.0f allocations", allocations)
	}
}

func TestProgramCacheKeepsWhatIsUsed(t *testing.T) {
	for _, size := range []int{1, maxLibrary / 4} {
		var c programCache
		c.add("used", lua.Program{})
		for i := range 2 * maxCachedPrograms {
			c.add(strings.Repeat(" ", size+i), lua.Program{})
			if _, found := c.find("used"); !found || len(c.all) > min(maxCachedPrograms, maxCachedCodeBytes/size) {
				t.Fatalf("%d programs of %d bytes are kept; the used one: %t", len(c.all), size, found)
			}
		}
	}
}

func TestLibraryLimits(t *testing.T) {
	const head = "#!lua name=a\n"
	_, endless := newLibraryEnvironment().load(head+"while true do end", &Run{Limit: time.Millisecond})
	_, long := ReadLibrary([]byte(head + strings.Repeat(" ", maxLibrary)))
	_, deep := ReadLibrary([]byte(head + strings.Repeat(" ", maxText) + "return " + strings.Repeat("#", 20_000) + "a"))
	for want, err := range map[string]error{"FUNCTION LOAD timeout": endless, "can have 1 MiB": long, "too many syntax levels": deep} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
