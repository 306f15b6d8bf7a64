package script

import (
	"crypto/sha1"
	"encoding/hex"
	"math"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script/lua"
)

// Levels of redis.log.
const (
	LogDebug = iota
	LogVerbose
	LogNotice
	LogWarning
)

// functions are those of the table redis.
func (v *environment) functions() map[string]lua.Go {
	return map[string]lua.Go{
		"call":               func(L *lua.State) int { return v.call(L, true) },
		"pcall":              func(L *lua.State) int { return v.call(L, false) },
		"acl_check_cmd":      v.mayCall,
		"log":                v.log,
		"setresp":            v.setResp,
		"sha1hex":            sha1Hex,
		"error_reply":        errorReply,
		"status_reply":       statusReply,
		"set_repl":           setRepl,
		"replicate_commands": func(L *lua.State) int { L.Push(lua.True); return 1 },
		"breakpoint":         func(L *lua.State) int { L.Push(lua.False); return 1 },
		"debug":              func(L *lua.State) int { return 0 },
	}
}

// valkeyVersion is the release of Valkey whose names scripts find here.
const valkeyVersion = "9.0.0"

// redisConstants are the other fields of that table.
func redisConstants() map[string]lua.Value {
	values := map[string]lua.Value{
		"REDIS_VERSION": lua.String(resp.RedisVersion), "VALKEY_VERSION": lua.String(valkeyVersion),
		"SERVER_NAME": lua.String("streamd"),
	}
	for name, n := range map[string]int{
		"REDIS_VERSION_NUM": versionNumber(resp.RedisVersion), "VALKEY_VERSION_NUM": versionNumber(valkeyVersion),
		"LOG_DEBUG": LogDebug, "LOG_VERBOSE": LogVerbose, "LOG_NOTICE": LogNotice, "LOG_WARNING": LogWarning,
		"REPL_NONE": 0, "REPL_AOF": 1, "REPL_SLAVE": 2, "REPL_REPLICA": 2, "REPL_ALL": 3,
	} {
		values[name] = lua.Number(n)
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
func (v *environment) call(L *lua.State, raise bool) int {
	var reply lua.Value
	if args, problem := v.readArguments(); problem != "" {
		reply = errorTable(L, "ERR "+problem)
	} else {
		reply = v.ask(args)
	}
	if raise && isError(reply) {
		L.Throw(reply)
	}
	L.Push(reply)
	return 1
}

// mayCall is redis.acl_check_cmd.
func (v *environment) mayCall(L *lua.State) int {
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
	L.Push(lua.Bool(may))
	return 1
}

// readArguments returns what a script gave to redis.call, until it is asked again, or why it cannot be a command.
func (v *environment) readArguments() (args [][]byte, problem string) {
	L := v.state
	n := L.Top()
	if n == 0 {
		return nil, "Please specify at least one argument for this redis lib call"
	}
	room, args := v.room[:0], v.arguments[:0]
	for i := 1; i <= n; i++ {
		from := len(room)
		if text, ok := L.Get(i).AsString(); ok {
			if size := len(room) + len(text); size > cap(room) {
				L.Count(size)
			}
			room = append(room, text...)
		} else if f, ok := L.Get(i).AsNumber(); ok {
			room = appendNumber(room, f)
		} else {
			return nil, "Lua redis lib command arguments must be strings or integers"
		}
		args = append(args, room[from:len(room):len(room)])
	}
	v.room, v.arguments = room, args
	return args, ""
}

// errorTable is how scripts see an error: its text, which begins with a code.
func errorTable(L *lua.State, text string) lua.Value { return named(L, "err", lua.String(text)) }

// named returns a table with one field.
func named(L *lua.State, name string, v lua.Value) lua.Value {
	t := L.NewTable(0, 1)
	L.SetField(t, name, v)
	return t.Value()
}

func isError(v lua.Value) bool {
	t := v.AsTable()
	return t != nil && t.Field("err").Kind() == lua.StringKind
}

func (v *environment) log(L *lua.State) int {
	n := L.Top()
	if n < 2 {
		return raise(L, "redis.log() requires two arguments or more.")
	}
	level, ok := L.Get(1).ToNumber()
	if !ok {
		return raise(L, "First argument must be a number (log level).")
	}
	if level < LogDebug || level > LogWarning {
		return raise(L, "Invalid log level.")
	}
	var words []string
	for i := 2; i <= n; i++ {
		if text, ok := L.Get(i).ToString(); ok {
			words = append(words, strings.Clone(text))
		}
	}
	v.run.Log(int(level), strings.Join(words, " "))
	return 0
}

// raise ends a function of the table redis that was used wrongly.
func raise(L *lua.State, text string) int {
	L.Throw(errorTable(L, "ERR "+text))
	return 0
}

func (v *environment) setResp(L *lua.State) int {
	if L.Top() != 1 {
		return raise(L, "redis.setresp() requires one argument.")
	}
	version, _ := L.Get(1).ToNumber()
	if version = math.Trunc(version); version == 2 || version == 3 {
		v.run.Replies.RESP3 = version == 3
		return 0
	}
	return raise(L, "RESP version must be 2 or 3.")
}

func sha1Hex(L *lua.State) int {
	if L.Top() != 1 {
		return raise(L, "wrong number of arguments")
	}
	text, _ := L.Get(1).ToString()
	sum := sha1.Sum([]byte(text))
	L.Push(lua.String(hex.EncodeToString(sum[:])))
	return 1
}

func errorReply(L *lua.State) int {
	text, ok := L.Get(1).AsString()
	if L.Top() != 1 || !ok {
		L.Push(errorTable(L, "ERR wrong number or type of arguments"))
		return 1
	}
	L.Push(errorTable(L, withCode(strings.TrimPrefix(text, "-"))))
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

func statusReply(L *lua.State) int {
	text, ok := L.Get(1).AsString()
	if L.Top() != 1 || !ok {
		L.Push(errorTable(L, "ERR wrong number or type of arguments"))
		return 1
	}
	L.Push(named(L, "ok", lua.String(text)))
	return 1
}

// setRepl accepts what chose, in Redis, whether a write is replicated. All are.
func setRepl(L *lua.State) int {
	if L.Top() != 1 {
		return raise(L, "redis.set_repl() requires one argument.")
	}
	if n, _ := L.Get(1).ToNumber(); n < 0 || n >= 4 {
		return raise(L, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}
