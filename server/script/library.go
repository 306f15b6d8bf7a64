package script

import (
	"bytes"
	"errors"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script/lua"
)

// The code of a library runs twice. ReadLibrary runs it to learn which functions it registers, and
// the result is logged. Each node runs it again before the first call of one of these functions.
// Both runs register the same functions, because the code sees no keys, clock or random numbers.

const (
	libraryName = "user_function" // what errors call a library
	// maxLibrary bounds the code of a library.
	maxLibrary = 1 << 20
	// loadLimit is how long the code of a new library may compute, as in Redis.
	loadLimit = 500 * time.Millisecond

	badName = "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"
)

// readers has environments for ReadLibrary.
var readers = sync.Pool{New: func() any { return newLibraryEnvironment() }}

// ReadLibrary runs the code of a library, and returns what it registers. Any goroutine may call it.
// An error is the reply.
func ReadLibrary(code []byte) (*library.Library, error) {
	name, err := LibraryName(code)
	if err != nil {
		return nil, err
	}
	if len(code) > maxLibrary {
		return nil, resp.Error("ERR a library can have 1 MiB: divide it into several")
	}
	v := readers.Get().(*environment)
	defer readers.Put(v)
	l := &library.Library{Name: name, Code: string(code)}
	r, err := v.load(l.Code, &Run{Limit: loadLimit, Log: func(int, string) {}})
	if err != nil {
		return nil, err
	}
	l.Functions = r.functions
	return l, library.CheckSize(l.SizeBytes(), library.MaxBytes)
}

// LibraryName returns the name in the first line of a library: #!lua name=jobs. An error is the
// reply.
func LibraryName(code []byte) (string, error) {
	line, _, whole := bytes.Cut(code, []byte("\n"))
	if !bytes.HasPrefix(line, []byte("#!")) {
		return "", resp.Error("ERR Missing library metadata")
	}
	words, err := resp.SplitWords(line)
	if !whole || err != nil {
		return "", resp.Error("ERR Invalid library metadata")
	}
	name := ""
	for i, word := range words[1:] {
		key, value, ok := strings.Cut(word, "=")
		switch {
		case !ok || !strings.EqualFold(key, "name"):
			return "", resp.Error("ERR Invalid metadata value given: " + word).Safe()
		case i > 0:
			return "", resp.Error("ERR Invalid metadata value, name argument was given multiple times")
		}
		name = value
	}
	switch engine := words[0][len("#!"):]; {
	case len(words) == 1:
		return "", resp.Error("ERR Library name was not given")
	case !library.ValidName(name):
		return "", resp.Error("ERR " + badName)
	case !strings.EqualFold(engine, "lua"):
		return "", resp.Error("ERR Engine '" + engine + "' not found").Safe()
	}
	return name, nil
}

// newLibraryEnvironment returns an environment for libraries. It has no arena, because a library
// may keep any value in its variables from one call to the next.
func newLibraryEnvironment() *environment {
	v := baseEnvironment(libraryName)
	L := v.state
	api := lockedTable(L, map[string]lua.Go{"register_function": v.register, "log": v.log}, redisConstants())
	v.loadGlobals = lockedTable(L, nil, map[string]lua.Value{"redis": api.Value(), "server": api.Value()})
	api.Meta, v.loadGlobals.Meta = v.globals.Meta, v.globals.Meta
	return v
}

// load runs the code of a library. It uses only Limit and Log of run.
func (v *environment) load(code string, run *Run) (*registry, error) {
	L, r := v.state, &registry{callbacks: map[string]*lua.Function{}}
	program, err := programs.compile(L, code)
	if err != nil {
		return nil, resp.Error("ERR Error compiling function: " + err.Error()).Safe()
	}
	// Functions keep the table of globals that they were made with, so its contents are swapped.
	all := *v.globals
	*v.globals, v.run, v.registry = *v.loadGlobals, run, r
	run.MaxBytes, run.MaxHeapBytes = loadRoom()
	v.startWatch(run)
	failed := v.carryOut(program.Function(v.globals), nil)
	ended := v.dog.stop()
	L.Reset()
	*v.globals, v.run, v.registry = all, nil, nil
	freeAfter(ended)
	if errors.As(ended, new(timeoutError)) {
		ended = errors.New("FUNCTION LOAD timeout")
	}
	switch {
	case failed != nil || ended != nil:
		return nil, resp.Error("ERR Error registering functions: " + failureText(failed, ended)).Safe()
	case len(r.functions) == 0:
		return nil, resp.Error("ERR No functions registered")
	}
	return r, nil
}

// FlagsOfFunction returns the flags that a function has declared.
func FlagsOfFunction(f *library.Function) Flags { return Declared | Flags(f.Flags)*NoWrites }

// Function returns the function with a name, ready for Run. log gets the lines that the code of its
// library logs. An error is the reply.
func (e *Engine) Function(all library.Set, name []byte, log func(level int, text string)) (*Script, error) {
	l, at := all.Find(name)
	if functions := e.libraries[l]; functions != nil {
		return &functions[at], nil
	}
	maps.DeleteFunc(e.libraries, func(old *library.Library, _ []Script) bool { return all.Get(old.Name) != old })
	if l == nil {
		return nil, resp.Error("ERR Function not found")
	}
	if e.libraryEnv == nil {
		e.libraryEnv, e.libraries = newLibraryEnvironment(), map[*library.Library][]Script{}
	}
	r, err := e.libraryEnv.load(l.Code, &Run{Limit: 10 * loadLimit, Log: log}) // this node may be slower
	if err != nil {
		return nil, err
	}
	functions := make([]Script, len(l.Functions))
	for i := range l.Functions {
		f := &l.Functions[i]
		if r.callbacks[f.Name] == nil {
			return nil, resp.Error("ERR library " + l.Name + " no longer registers " + f.Name + ": load it again with REPLACE")
		}
		functions[i] = Script{Flags: FlagsOfFunction(f), main: r.callbacks[f.Name], name: f.Name, library: l}
	}
	e.libraries[l] = functions
	return &functions[at], nil
}
