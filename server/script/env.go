package script

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/streamd/streamd/server/script/lua"
)

// environment is the interpreter and what every script finds in it. The globals and the libraries
// are locked: a script that could replace redis.call would change what all later ones do.
type environment struct {
	state   *lua.State
	globals *lua.Table
	random  *rand.Rand
	json    jsonSettings // those of cjson
	dog     *watchdog

	run        *Run      // the one under way
	keys, args lua.Table // KEYS and ARGV: the same tables for all scripts, filled for each

	loadGlobals *lua.Table // the globals while the code of a library runs
	registry    *registry  // what that code has registered; nil: it is not running

	// What commands of scripts need again and again.
	room      []byte // of the last one's arguments
	arguments [][]byte
	replies   []byte
}

// mostValues bounds the results of one function, such as unpack. Lua allows 8000.
const mostValues = 1 << 17

// longestBytes bounds each string. Only tests change it.
var longestBytes = 512 << 20

// newEnvironment returns an environment for the scripts of EVAL.
func newEnvironment() *environment {
	v := baseEnvironment(sourceName)
	v.state.SetField(v.globals, "KEYS", v.keys.Value())
	v.state.SetField(v.globals, "ARGV", v.args.Value())
	v.state.Open()
	return v
}

// baseEnvironment returns what scripts and functions have in common. Errors call the program main.
func baseEnvironment(main string) *environment {
	L := lua.New()
	v := &environment{state: L, random: rand.New(rand.NewPCG(0, 0)), dog: newWatchdog()}
	json, mathematics := L.NewTable(0, 0), mathFunctions()
	newJSON(L, json, &v.json)
	json.Locked = true
	mathematics["random"], mathematics["randomseed"] = v.mathRandom, v.mathRandomSeed
	texts := lockedTable(L, stringFunctions(), nil).Value()
	v.globals = lockedTable(L, baseFunctions(), map[string]lua.Value{
		"_VERSION": lua.String("Lua 5.1"), "next": lua.Next,
		"string": texts, "cjson": json.Value(),
		"table":    lockedTable(L, tableFunctions(), nil).Value(),
		"math":     lockedTable(L, mathematics, map[string]lua.Value{"pi": lua.Number(math.Pi), "huge": lua.Number(math.Inf(1))}).Value(),
		"os":       lockedTable(L, map[string]lua.Go{"clock": clock}, nil).Value(),
		"cmsgpack": lockedTable(L, msgpackFunctions(), map[string]lua.Value{"_NAME": lua.String("cmsgpack"), "_VERSION": lua.String("lua-cmsgpack 0.4.0")}).Value(),
		"struct":   lockedTable(L, structFunctions(), nil).Value(),
		"bit":      lockedTable(L, bitFunctions(), nil).Value(),
		"redis":    lockedTable(L, v.functions(), redisConstants()).Value(),
	})
	L.SetField(v.globals, "server", v.globals.Field("redis")) // Valkey's name
	L.SetField(v.globals, "_G", v.globals.Value())
	v.globals.Meta = lockedTable(L, map[string]lua.Go{"__index": missingGlobal}, nil)
	L.Globals, L.Strings = v.globals, lockedTable(L, nil, map[string]lua.Value{"__index": texts})
	L.Main, L.MaxString, L.Alert, L.Interrupt = main, longestBytes, &v.dog.ask, v.dog.check
	L.Allocate = v.dog.allocate
	return v
}

// lockedTable returns a locked table of functions and other values.
func lockedTable(L *lua.State, functions map[string]lua.Go, values map[string]lua.Value) *lua.Table {
	t := L.NewTable(0, len(functions)+len(values))
	setFunctions(L, t, functions)
	for name, value := range values {
		L.SetField(t, name, value)
	}
	t.Locked = true
	return t
}

func setFunctions(L *lua.State, t *lua.Table, functions map[string]lua.Go) {
	for name, f := range functions {
		L.SetField(t, name, lua.NewFunction(f))
	}
}

func missingGlobal(L *lua.State) int {
	L.Fail("Script attempted to access nonexistent global variable '%s'", L.Get(2))
	return 0
}

var started = time.Now()

// clock is os.clock: seconds, of which only differences mean anything.
func clock(L *lua.State) int {
	L.Push(lua.Number(time.Since(started).Seconds()))
	return 1
}

// mathRandom is math.random. It has a source of its own, because a script can seed it.
func (v *environment) mathRandom(L *lua.State) int {
	r := v.random.Float64()
	low, high := 1, 0
	switch L.Top() {
	case 0:
		L.Push(lua.Number(r))
		return 1
	case 1:
		high = L.CheckInt(1)
	case 2:
		low, high = L.CheckInt(1), L.CheckInt(2)
	default:
		L.Fail("wrong number of arguments")
	}
	if low > high {
		L.ArgError(L.Top(), "interval is empty")
	}
	L.Push(lua.Number(float64(low) + float64(int64(r*(float64(high)-float64(low)+1)))))
	return 1
}

func (v *environment) mathRandomSeed(L *lua.State) int {
	v.random = rand.New(rand.NewPCG(uint64(L.CheckInt(1)), 0))
	return 0
}
