package script

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script/lua"
)

// Run is what a script is run with.
type Run struct {
	Keys, Args [][]byte
	// Call carries out a command of the script, or refuses it, and writes the reply to Replies. It
	// may read the arguments until it returns.
	Call func(args [][]byte)
	// Replies is where Call writes. Engine.Run overwrites it first.
	Replies *resp.Writer
	// MayCall tells whether the script's user may run a command, and whether there is such a command at all.
	MayCall func(args [][]byte) (may, known bool)
	// Log writes a line of the script to the server's log; level is one of LogDebug to LogWarning.
	Log func(level int, text string)
	// Failed hears of each error that the script is answered with, but for those of its commands.
	Failed func(resp.Error)
	// Limit ends the script when it has computed for so long; 0: it may do so for ever.
	Limit time.Duration
	// MaxBytes bounds each string and the reply. MaxHeapBytes ends the script when the process has
	// more live bytes; Call may raise it. With 0, only the fixed limits hold.
	MaxBytes, MaxHeapBytes int64
	// Fits reports whether the whole process has memory for so many more bytes. It may be nil.
	Fits func(bytes int64) bool
	// LogBytes is the size of the script's entry in the log so far, which Call updates. The heap
	// keeps room for a copy of it.
	LogBytes int

	stop  error // see Stop
	panic *crash
}

// Stop has Call end the script, which cannot catch reason: the server is unable to go on with it.
func (r *Run) Stop(reason error) { r.stop = reason }

// largeReply is the size above which the buffer of a reply is not used again.
const largeReply = 4 << 20

// crash is a panic of Call. Other panics end only the script, but the server must not live on with
// half a change.
type crash struct {
	reason any
	stack  []byte
}

// Run carries out a script and writes what it returns, or why it failed, to w. It reports whether the server has ended the script, which is no error of
// the script's own: then nothing that it did may stay.
func (e *Engine) Run(s *Script, r *Run, w *resp.Writer) (ended bool) {
	v := e.env
	if s.library != nil {
		v = e.libraryEnv
	}
	L := v.state
	v.run, v.json, r.stop, *r.Replies = r, jsonDefaults, nil, resp.Writer{Buf: v.replies}
	keys, args := &v.keys, &v.args
	var params []lua.Value
	if s.library != nil { // a function may keep these tables
		keys, args = L.NewTable(0, 0), L.NewTable(0, 0)
		params = []lua.Value{keys.Value(), args.Value()}
	}
	L.Fill(keys, r.Keys)
	L.Fill(args, r.Args)
	v.startWatch(r)
	err := v.carryOut(s.main, params)
	if r.panic != nil {
		panic(fmt.Sprintf("in a script: %v\n%s", r.panic.reason, r.panic.stack))
	}
	from := w.Len()
	if err == nil {
		writeReply(L.Interrupt, w, L.Get(1), r.Replies.RESP3, L.MaxString, r.Failed)
	}
	reason := v.dog.stop()
	if err != nil || reason != nil {
		w.Rewind(from)
		if w.Error(v.failure(s, err, reason)); reason != nil && r.stop == nil || reason == nil && !isCounted(err) {
			r.fail(w.LastError)
		}
	}
	L.Reset()
	v.run, v.keys, v.args, L.Globals = nil, lua.Table{}, lua.Table{}, v.globals
	if s.library == nil {
		s.main.Env = v.globals
	} else if reason != nil {
		delete(e.libraries, s.library) // its variables may be half changed, or fill the memory
	}
	if v.replies = r.Replies.Buf; cap(v.replies) > keptRoom {
		v.replies = nil
	}
	if cap(v.room) > keptRoom {
		v.room, v.arguments = nil, nil
	}
	freeAfter(reason)
	return reason != nil
}

// startWatch puts the limits of r in force.
func (v *environment) startWatch(r *Run) {
	v.state.MaxString = longestBytes
	if r.MaxBytes > 0 {
		v.state.MaxString = int(min(r.MaxBytes, int64(longestBytes)))
	}
	v.dog.maxHeap.Store(uint64(r.MaxHeapBytes))
	v.dog.fits = r.Fits
	v.dog.start(r.Limit)
}

func (r *Run) fail(err resp.Error) {
	if r.Failed != nil {
		r.Failed(err)
	}
}

// isCounted reports whether err is that of a command of the script, which it did not catch.
func isCounted(err *lua.Error) bool {
	t := err.Value.AsTable()
	return t != nil && t.Field(countedField).IsTrue()
}

// keptRoom is how much memory for arguments of commands, and for replies, is kept for the next script.
const keptRoom = 64 << 10

// errBroken is the reason for ending a script that has met a defect of the interpreter.
var errBroken = errors.New("the interpreter failed")

// carryOut leaves what the script returns on the stack.
func (v *environment) carryOut(f *lua.Function, params []lua.Value) *lua.Error {
	defer func() {
		if reason := recover(); reason != nil {
			v.dog.end(fmt.Errorf("%w: %v", errBroken, reason))
			v.state.Reset()
		}
	}()
	return v.state.Try(0, func() {
		for _, p := range params {
			v.state.Push(p)
		}
		v.state.Call(f.Value(), len(params))
	})
}

// failure is the reply to a script that has failed with err, or that the server has ended.
func (v *environment) failure(s *Script, err *lua.Error, ended error) error {
	text := failureText(err, ended)
	if err != nil && err.Line > 0 {
		text += fmt.Sprintf(" script: %s, on @%s:%d.", s.name, v.state.Main, err.Line)
	}
	return resp.Error(text).Safe()
}

// failureText is that reply without the place of the failure.
func failureText(err *lua.Error, ended error) string {
	text := "ERR unknown error"
	switch {
	case errors.As(ended, new(resp.Error)):
		text = ended.Error()
	case ended != nil:
		text = "ERR " + ended.Error()
	case err.Value.AsTable() == nil:
		text = "ERR " + err.Value.String()
	case isError(err.Value):
		text = strings.Clone(err.Value.AsTable().Field("err").String())
	}
	return text
}

// ask gives the server a command and returns its reply as a value.
func (v *environment) ask(args [][]byte) lua.Value {
	r := v.run
	if r.call(args); r.stop != nil {
		v.dog.end(r.stop)
		v.state.Poll()
	}
	if limit := uint64(r.MaxHeapBytes); limit != v.dog.maxHeap.Load() {
		v.dog.maxHeap.Store(limit)
	}
	v.dog.keepRoom(r.LogBytes)
	v.dog.countArguments(len(args))
	v.state.Count(len(r.Replies.Buf))
	reply := replyReader{v.state, r.Replies.Buf}
	if cap(r.Replies.Buf) > largeReply {
		r.Replies.Buf = nil // or it would count against the script until its end
	}
	return reply.value()
}

func (r *Run) call(args [][]byte) {
	defer func() {
		if reason := recover(); reason != nil {
			r.panic = &crash{reason, debug.Stack()}
			panic(reason)
		}
	}()
	r.Replies.Buf = r.Replies.Buf[:0]
	r.Call(args)
}
