package script

import (
	"crypto/sha1"
	"encoding/hex"
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/streamd/streamd/resp"
)

// Levels of redis.log.
const (
	LogDebug = iota
	LogVerbose
	LogNotice
	LogWarning
)

// functions are those of the table redis.
func (v *environment) functions() map[string]lua.LGFunction {
	return map[string]lua.LGFunction{
		"call":               func(L *lua.LState) int { return v.call(L, true) },
		"pcall":              func(L *lua.LState) int { return v.call(L, false) },
		"acl_check_cmd":      v.mayCall,
		"log":                v.log,
		"setresp":            v.setResp,
		"sha1hex":            sha1Hex,
		"error_reply":        errorReply,
		"status_reply":       statusReply,
		"set_repl":           setRepl,
		"replicate_commands": func(L *lua.LState) int { L.Push(lua.LTrue); return 1 },
		"breakpoint":         func(L *lua.LState) int { L.Push(lua.LFalse); return 1 },
		"debug":              func(L *lua.LState) int { return 0 },
	}
}

// redisConstants are the other fields of that table.
func redisConstants() map[string]lua.LValue {
	values := map[string]lua.LValue{"REDIS_VERSION": lua.LString(resp.RedisVersion)}
	for name, n := range map[string]int{
		"REDIS_VERSION_NUM": versionNumber(resp.RedisVersion),
		"LOG_DEBUG":         LogDebug, "LOG_VERBOSE": LogVerbose, "LOG_NOTICE": LogNotice, "LOG_WARNING": LogWarning,
		"REPL_NONE": 0, "REPL_AOF": 1, "REPL_SLAVE": 2, "REPL_REPLICA": 2, "REPL_ALL": 3,
	} {
		values[name] = lua.LNumber(n)
	}
	return values
}

// versionNumber returns a release such as 8.12.0 as the number 0x00080c00.
func versionNumber(release string) (n int) {
	for part := range strings.SplitSeq(release, ".") {
		i, _ := strconv.Atoi(part)
		n = n<<8 | i
	}
	return n
}

// call is redis.call, which raises errors, and redis.pcall, which returns them.
func (v *environment) call(L *lua.LState, raise bool) int {
	var reply lua.LValue
	if args, problem := v.readArguments(); problem != "" {
		reply = errorTable(L, "ERR "+problem)
	} else {
		reply = v.ask(args)
	}
	if raise && isError(reply) {
		L.Error(reply, 1)
	}
	L.Push(reply)
	return 1
}

// mayCall is redis.acl_check_cmd.
func (v *environment) mayCall(L *lua.LState) int {
	args, problem := v.readArguments()
	may, known := false, false
	if problem == "" {
		if may, known = v.run.MayCall(args); !known {
			problem = "Invalid command passed to redis.acl_check_cmd()"
		}
	}
	if problem != "" {
		return raise(L, problem)
	}
	L.Push(lua.LBool(may))
	return 1
}

// readArguments returns what a script gave to redis.call, until it is asked again, or why it cannot be a command.
func (v *environment) readArguments() (args [][]byte, problem string) {
	L := v.state
	n := L.GetTop()
	if n == 0 {
		return nil, "Please specify at least one argument for this redis lib call"
	}
	room, args := v.room[:0], v.arguments[:0]
	for i := 1; i <= n; i++ {
		from := len(room)
		switch arg := L.Get(i).(type) {
		case lua.LString:
			room = append(room, arg...)
		case lua.LNumber:
			room = appendNumber(room, float64(arg))
		default:
			return nil, "Lua redis lib command arguments must be strings or integers"
		}
		args = append(args, room[from:len(room):len(room)])
	}
	v.room, v.arguments = room, args
	return args, ""
}

// errorTable is how scripts see an error: its text, which begins with a code.
func errorTable(L *lua.LState, text string) *lua.LTable {
	t := L.CreateTable(0, 1)
	t.RawSetString("err", lua.LString(text))
	return t
}

func isError(v lua.LValue) bool {
	t, ok := v.(*lua.LTable)
	return ok && t.RawGetString("err").Type() == lua.LTString
}

func (v *environment) log(L *lua.LState) int {
	n := L.GetTop()
	if n < 2 {
		return raise(L, "redis.log() requires two arguments or more.")
	}
	level, ok := numberOf(L.Get(1))
	if !ok {
		return raise(L, "First argument must be a number (log level).")
	}
	if level < LogDebug || level > LogWarning {
		return raise(L, "Invalid log level.")
	}
	var words []string
	for i := 2; i <= n; i++ {
		if arg := L.Get(i); lua.LVCanConvToString(arg) {
			words = append(words, arg.String())
		}
	}
	v.run.Log(int(level), strings.Join(words, " "))
	return 0
}

// raise ends a function of the table redis that was used wrongly.
func raise(L *lua.LState, text string) int {
	L.Error(errorTable(L, "ERR "+text), 1)
	return 0
}

func (v *environment) setResp(L *lua.LState) int {
	if L.GetTop() != 1 {
		return raise(L, "redis.setresp() requires one argument.")
	}
	version, _ := numberOf(L.Get(1))
	if version = math.Trunc(version); version == 2 || version == 3 {
		v.run.w.RESP3 = version == 3
		return 0
	}
	return raise(L, "RESP version must be 2 or 3.")
}

func sha1Hex(L *lua.LState) int {
	if L.GetTop() != 1 {
		return raise(L, "wrong number of arguments")
	}
	sum := sha1.Sum([]byte(L.Get(1).String()))
	L.Push(lua.LString(hex.EncodeToString(sum[:])))
	return 1
}

func errorReply(L *lua.LState) int {
	text, ok := L.Get(1).(lua.LString)
	if L.GetTop() != 1 || !ok {
		L.Push(errorTable(L, "ERR wrong number or type of arguments"))
		return 1
	}
	L.Push(errorTable(L, withCode(strings.TrimPrefix(string(text), "-"))))
	return 1
}

// withCode is an error's text as scripts may give it: a single word is no code.
func withCode(text string) string {
	text = strings.Trim(text, "\r\n")
	if !strings.Contains(text, " ") {
		return "ERR " + text
	}
	return text
}

func statusReply(L *lua.LState) int {
	text, ok := L.Get(1).(lua.LString)
	if L.GetTop() != 1 || !ok {
		L.Push(errorTable(L, "ERR wrong number or type of arguments"))
		return 1
	}
	t := L.CreateTable(0, 1)
	t.RawSetString("ok", text)
	L.Push(t)
	return 1
}

// setRepl accepts what chose, in Redis, whether a write is replicated. All are.
func setRepl(L *lua.LState) int {
	if L.GetTop() != 1 {
		return raise(L, "redis.set_repl() requires one argument.")
	}
	if n, _ := numberOf(L.Get(1)); n < 0 || n >= 4 {
		return raise(L, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}
