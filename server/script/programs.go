package script

import (
	"slices"
	"strings"
	"sync"

	"github.com/streamd/streamd/server/script/lua"
)

// Limits of a programCache. A program takes about six times the size of its code.
const (
	maxCachedCodeBytes = 2 * maxLibrary
	maxCachedPrograms  = 64
)

// programs belongs to the process, because the parser of FUNCTION LOAD knows no Engine.
var programs programCache

// programCache keeps the libraries that were compiled last. Job libraries load the same code
// whenever they connect, and all clients wait while it is compiled. A program has no variables of
// its own, so each load still begins with new ones.
type programCache struct {
	mu        sync.Mutex      // guards all and codeBytes
	all       []cachedProgram // the one used last at the end
	codeBytes int
}

type cachedProgram struct {
	code    string
	program lua.Program
}

// compile returns the program for the code of a library.
func (c *programCache) compile(L *lua.State, code string) (lua.Program, error) {
	if program, found := c.find(code); found {
		return program, nil
	}
	_, body, _ := strings.Cut(code, "\n")
	program, err := L.Compile("\n"+body, libraryName, false) // lines keep their numbers
	if err == nil {
		c.add(code, program)
	}
	return program, err
}

func (c *programCache) find(code string) (lua.Program, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, cached := range c.all {
		if cached.code == code {
			c.all = append(slices.Delete(c.all, i, i+1), cached)
			return cached.program, true
		}
	}
	return lua.Program{}, false
}

func (c *programCache) add(code string, program lua.Program) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, cachedProgram{code, program})
	c.codeBytes += len(code)
	for len(c.all) > maxCachedPrograms || c.codeBytes > maxCachedCodeBytes {
		c.codeBytes -= len(c.all[0].code)
		c.all = slices.Delete(c.all, 0, 1)
	}
}
