package script

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/server/script/lua"
)

// registry has the functions that the code of a library has registered so far.
type registry struct {
	functions []library.Function
	callbacks map[string]*lua.Function // by the exact name
}

// registration has the arguments of redis.register_function.
type registration struct {
	library.Function
	named    bool
	callback *lua.Function
}

// register is redis.register_function.
func (v *environment) register(L *lua.State) int {
	all := v.registry
	if all == nil {
		return raise(L, "redis.register_function can only be called on FUNCTION LOAD command")
	}
	var r registration
	switch L.Top() {
	case 1:
		r.readTable(L)
	case 2:
		r.Name = mustBeText(L, L.Get(1), "first argument")
		r.callback = mustBeFunction(L, L.Get(2), "second argument")
	default:
		return raise(L, "wrong number of arguments to redis.register_function")
	}
	switch {
	case !library.ValidName(r.Name):
		return raise(L, badName)
	case all.callbacks[r.Name] != nil:
		return raise(L, "Function already exists in the library")
	}
	all.functions, all.callbacks[r.Name] = append(all.functions, r.Function), r.callback
	return 0
}

// readTable reads named arguments.
func (r *registration) readTable(L *lua.State) {
	t := L.Get(1).AsTable()
	if t == nil {
		raise(L, "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
	}
	for key, value := range t.All {
		word, ok := key.ToString()
		if !ok {
			raise(L, "named argument key given to redis.register_function is not a string")
		}
		switch strings.ToLower(word) {
		case "function_name":
			r.Name, r.named = mustBeText(L, value, "function_name argument given"), true
		case "description":
			r.Description, r.Described = mustBeText(L, value, "description argument given"), true
		case "callback":
			r.callback = mustBeFunction(L, value, "callback argument given")
		case "flags":
			r.Flags = readFlags(L, value.AsTable())
		default:
			raise(L, "unknown argument given to redis.register_function")
		}
	}
	if !r.named {
		raise(L, "redis.register_function must get a function name argument")
	}
	if r.callback == nil {
		raise(L, "redis.register_function must get a callback argument")
	}
}

func readFlags(L *lua.State, list *lua.Table) (flags library.Flags) {
	if list == nil {
		raise(L, "flags argument to redis.register_function must be a table representing function flags")
	}
	for i := 1; !list.At(i).IsNil(); i++ {
		word, _ := list.At(i).ToString()
		bit := slices.Index(library.FlagNames[:], strings.ToLower(word))
		if bit < 0 {
			raise(L, "unknown flag given")
		}
		flags |= 1 << bit
	}
	return flags
}

func mustBeText(L *lua.State, v lua.Value, argument string) string {
	text, ok := v.ToString()
	if !ok {
		raise(L, argument+" to redis.register_function must be a string")
	}
	return text
}

func mustBeFunction(L *lua.State, v lua.Value, argument string) *lua.Function {
	f := v.AsFunction()
	if f == nil {
		raise(L, argument+" to redis.register_function must be a function")
	}
	return f
}
