package script

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// jsonNull is cjson.null. It stands for null, because a table cannot hold nil.
var jsonNull = &lua.LUserData{Metatable: lua.LNil}

// jsonSettings are the settings of cjson. Each script begins with jsonDefaults. cjson.new makes a
// library with settings of its own.
type jsonSettings struct {
	convertSparse            bool // write sparse lists as objects, instead of an error
	sparseRatio, sparseSafe  int  // sparse: last index > sparseSafe, and > sparseRatio × values
	encodeDepth, decodeDepth int
	precision                int  // most digits of a number in the output
	invalidEncoded           int  // inf and nan: 0 refused, 1 written as they are, 2 as null
	invalidDecoded           bool // accept hexadecimal numbers, inf, nan, and leading zeros
	keepBuffer               bool // set by encode_keep_buffer; has no effect
	markEmpty                bool // [] becomes a table that is written as [] again
}

var jsonDefaults = jsonSettings{sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, precision: 14, invalidDecoded: true, keepBuffer: true}

// arrayMark is the metatable field that makes cjson encode a table as a list, even an empty table.
const arrayMark = "__is_cjson_array"

// newJSON adds the functions of cjson to t. They use the given settings.
func newJSON(L *lua.LState, t *lua.LTable, s *jsonSettings) {
	L.SetFuncs(t, map[string]lua.LGFunction{
		"encode": s.encode,
		"decode": s.decode,
		"new": func(L *lua.LState) int {
			own, settings := L.NewTable(), jsonDefaults
			newJSON(L, own, &settings)
			L.Push(own)
			return 1
		},
		"encode_sparse_array": func(L *lua.LState) int {
			most(L, 3)
			s.convertSparse = optSwitch(L, 1, s.convertSparse)
			s.sparseRatio = optWithin(L, 2, s.sparseRatio, 0, math.MaxInt32)
			s.sparseSafe = optWithin(L, 3, s.sparseSafe, 0, math.MaxInt32)
			L.Push(lua.LBool(s.convertSparse))
			L.Push(lua.LNumber(s.sparseRatio))
			L.Push(lua.LNumber(s.sparseSafe))
			return 3
		},
		"encode_max_depth":           intSetting(&s.encodeDepth, math.MaxInt32),
		"decode_max_depth":           intSetting(&s.decodeDepth, math.MaxInt32),
		"encode_number_precision":    intSetting(&s.precision, 14),
		"encode_keep_buffer":         switchSetting(&s.keepBuffer),
		"decode_invalid_numbers":     switchSetting(&s.invalidDecoded),
		"decode_array_with_array_mt": switchSetting(&s.markEmpty),
		"encode_invalid_numbers": func(L *lua.LState) int {
			most(L, 1)
			s.invalidEncoded = optChoice(L, 1, s.invalidEncoded, "off", "on", "null")
			if s.invalidEncoded == 2 {
				L.Push(lua.LString("null"))
			} else {
				L.Push(lua.LBool(s.invalidEncoded == 1))
			}
			return 1
		},
	})
	t.RawSetString("null", jsonNull)
	t.RawSetString("_NAME", lua.LString("cjson"))
	t.RawSetString("_VERSION", lua.LString("2.1.0"))
}

// most raises an error if the call has more than n arguments.
func most(L *lua.LState, n int) {
	if L.GetTop() > n {
		argError(L, n+1, "found too many arguments")
	}
}

func intSetting(setting *int, greatest int) lua.LGFunction {
	return func(L *lua.LState) int {
		most(L, 1)
		*setting = optWithin(L, 1, *setting, 1, greatest)
		L.Push(lua.LNumber(*setting))
		return 1
	}
}

func switchSetting(setting *bool) lua.LGFunction {
	return func(L *lua.LState) int {
		most(L, 1)
		*setting = optSwitch(L, 1, *setting)
		L.Push(lua.LBool(*setting))
		return 1
	}
}
