package script

import (
	"container/list"
	"crypto/sha1"
	"encoding/hex"

	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script/lua"
)

const (
	// keptEvals is how many scripts are kept that came with EVAL and not with SCRIPT LOAD, as in Redis since 7.4.
	keptEvals = 500
	// maxText bounds the text of a script: the compiler takes more stack and time than text, the deeper that is nested.
	maxText = 256 << 10
	// maxBytes bounds the text of all that SCRIPT LOAD keeps.
	maxBytes = 64 << 20

	// fewBytes of text may be kept however full the process is. The scripts of job libraries fit.
	fewBytes = 1 << 20
	// compiledFactor is about how much more memory a script takes than its text.
	compiledFactor = 8

	sourceName = "user_script" // what errors call a script
)

const (
	errTooLong resp.Error = "ERR a script can have 256 KiB"
	errTooMany resp.Error = "ERR scripts of 64 MiB are loaded, which is the most: SCRIPT FLUSH removes them"
	errNoSpace resp.Error = "OOM the process has no memory for another script: SCRIPT FLUSH removes the loaded ones"
)

// Script is a script that was compiled, or a function of a library, which has no SHA and no Text.
type Script struct {
	SHA   string // 40 hex digits: the SHA-1 of Text
	Text  string
	Flags Flags

	main  *lua.Function
	place *list.Element // among those that came with EVAL; nil: loaded

	name    string           // in errors: SHA, or the name of the function
	library *library.Library // of a function; nil for a script
}

// Name returns the SHA of a script, or the name of a function.
func (s *Script) Name() string { return s.name }

// Engine keeps scripts and runs them. Owner: whoever holds the node's lock.
type Engine struct {
	// Admits reports whether the process may keep so many more bytes. It may be nil.
	Admits func(bytes int) bool

	byText map[string]*Script
	bySHA  map[string]*Script
	evals  *list.List // of *Script, the one used last at the back
	bytes  int        // of all texts
	// evalBytes is the part of bytes that came with EVAL.
	evalBytes int
	evicted   int64
	env       *environment // made for the first script
	declare   Flags        // that any of the scripts has declared since Flush

	libraryEnv *environment                  // made for the first function
	libraries  map[*library.Library][]Script // the functions of each library that was called
}

// New returns an Engine without scripts.
func New() *Engine {
	e := &Engine{}
	e.Flush()
	return e
}

// Flush forgets all scripts (SCRIPT FLUSH).
func (e *Engine) Flush() {
	e.byText, e.bySHA, e.evals, e.bytes, e.declare = map[string]*Script{}, map[string]*Script{}, list.New(), 0, 0
	e.evalBytes = 0
}

// Load returns the script with a text, compiled. keep makes it stay until Flush (SCRIPT LOAD); otherwise it goes when 500 others have been
// used since. An error is the reply.
func (e *Engine) Load(text []byte, keep bool) (*Script, error) {
	if s := e.byText[string(text)]; s != nil {
		e.use(s, keep)
		return s, nil
	}
	switch {
	case len(text) > maxText:
		return nil, errTooLong
	case keep && e.bytes+len(text) > maxBytes:
		return nil, errTooMany
	}
	if e.bytes > fewBytes && e.Admits != nil && !e.Admits(compiledFactor*len(text)) {
		before := e.bytes
		e.Shrink()
		if keep && e.bytes == before {
			return nil, errNoSpace
		}
	}
	s, err := e.compile(string(text))
	if err != nil {
		return nil, err
	}
	for !keep && e.evals.Len() >= keptEvals {
		e.evict(e.evals.Front().Value.(*Script))
	}
	e.byText[s.Text], e.bySHA[s.SHA] = s, s
	e.bytes += len(s.Text)
	e.declare |= s.Flags
	if !keep {
		s.place = e.evals.PushBack(s)
		e.evalBytes += len(s.Text)
	}
	return s, nil
}

// Shrink drops the scripts that came with EVAL, because memory is short. A few that were used last
// stay, and so do all of SCRIPT LOAD.
func (e *Engine) Shrink() {
	for e.evalBytes > fewBytes {
		e.evict(e.evals.Front().Value.(*Script))
	}
}

func (e *Engine) evict(s *Script) {
	e.evals.Remove(s.place)
	delete(e.byText, s.Text)
	delete(e.bySHA, s.SHA)
	e.bytes -= len(s.Text)
	e.evalBytes -= len(s.Text)
	e.evicted++
}

// use notes that s is needed, and that it is to stay.
func (e *Engine) use(s *Script, keep bool) {
	switch {
	case s.place == nil:
	case keep:
		e.evals.Remove(s.place)
		e.evalBytes -= len(s.Text)
		s.place = nil
	default:
		e.evals.MoveToBack(s.place)
	}
}

// Find returns the script with a SHA-1, in hexadecimal digits of either case; nil if there is none.
func (e *Engine) Find(sha []byte) *Script {
	var low [2 * sha1.Size]byte
	if len(sha) != len(low) {
		return nil
	}
	for i, c := range sha {
		if 'A' <= c && c <= 'F' {
			c += 'a' - 'A'
		}
		low[i] = c
	}
	s := e.bySHA[string(low[:])]
	if s != nil {
		e.use(s, false)
	}
	return s
}

// Declares tells whether the script with a SHA-1 is there and has declared one of some flags.
func (e *Engine) Declares(sha []byte, flags Flags) bool {
	if e.declare&flags == 0 {
		return false
	}
	s := e.Find(sha)
	return s != nil && s.Flags&flags != 0
}

// Figures are how many scripts are kept, the bytes of their texts, and how many had to go.
func (e *Engine) Figures() (scripts int, bytes, evicted int64) {
	return len(e.bySHA), int64(e.bytes), e.evicted
}

func (e *Engine) compile(text string) (*Script, error) {
	sum := sha1.Sum([]byte(text))
	s := &Script{SHA: hex.EncodeToString(sum[:]), Text: text}
	code, err := s.readShebang()
	if err != nil {
		return nil, err
	}
	if e.env == nil {
		e.env = newEnvironment()
	}
	program, err := e.env.state.Compile(code, sourceName, true)
	if err != nil {
		return nil, resp.Error("ERR Error compiling script (new function): " + err.Error()).Safe()
	}
	s.main, s.name = program.Function(e.env.globals), s.SHA
	return s, nil
}
