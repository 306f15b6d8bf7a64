package script

import (
	"fmt"
	"math"
	"slices"

	"github.com/streamd/streamd/server/script/lua"
)

// deepestJSON bounds the nesting of JSON, whatever the settings say.
const deepestJSON = 8000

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

var jsonDefaults = jsonSettings{
	sparseRatio:    2,
	sparseSafe:     10,
	encodeDepth:    1000,
	decodeDepth:    1000,
	precision:      14,
	invalidDecoded: true,
	keepBuffer:     true,
}

// arrayMark is the metatable field that makes cjson encode a table as a list, even an empty table.
const arrayMark = "__is_cjson_array"

// newJSON adds the functions of cjson to t. They use the given settings.
func newJSON(L *lua.State, t *lua.Table, s *jsonSettings) {
	setFunctions(L, t, map[string]lua.Go{
		"encode": s.encode,
		"decode": s.decode,
		"new": func(L *lua.State) int {
			own, settings := L.NewTable(0, 0), jsonDefaults
			newJSON(L, own, &settings)
			L.Push(own.Value())
			return 1
		},
		"encode_sparse_array": func(L *lua.State) int {
			maxArgs(L, 3)
			s.convertSparse = optSwitch(L, 1, s.convertSparse)
			s.sparseRatio = optWithin(L, 2, s.sparseRatio, 0, math.MaxInt32)
			s.sparseSafe = optWithin(L, 3, s.sparseSafe, 0, math.MaxInt32)
			L.Push(lua.Bool(s.convertSparse))
			L.Push(lua.Number(s.sparseRatio))
			L.Push(lua.Number(s.sparseSafe))
			return 3
		},
		"encode_max_depth":           intSetting(&s.encodeDepth, math.MaxInt32),
		"decode_max_depth":           intSetting(&s.decodeDepth, math.MaxInt32),
		"encode_number_precision":    intSetting(&s.precision, 14),
		"encode_keep_buffer":         switchSetting(&s.keepBuffer),
		"decode_invalid_numbers":     switchSetting(&s.invalidDecoded),
		"decode_array_with_array_mt": switchSetting(&s.markEmpty),
		"encode_invalid_numbers": func(L *lua.State) int {
			maxArgs(L, 1)
			s.invalidEncoded = optChoice(L, 1, s.invalidEncoded, "off", "on", "null")
			if s.invalidEncoded == 2 {
				L.Push(lua.String("null"))
			} else {
				L.Push(lua.Bool(s.invalidEncoded == 1))
			}
			return 1
		},
	})
	L.SetField(t, "null", lua.Null)
	L.SetField(t, "_NAME", lua.String("cjson"))
	L.SetField(t, "_VERSION", lua.String("2.1.0"))
}

// maxArgs raises an error if the call has more than n arguments.
func maxArgs(L *lua.State, n int) {
	if L.Top() > n {
		L.ArgError(n+1, "found too many arguments")
	}
}

func intSetting(setting *int, greatest int) lua.Go {
	return func(L *lua.State) int {
		maxArgs(L, 1)
		*setting = optWithin(L, 1, *setting, 1, greatest)
		L.Push(lua.Number(*setting))
		return 1
	}
}

func switchSetting(setting *bool) lua.Go {
	return func(L *lua.State) int {
		maxArgs(L, 1)
		*setting = optSwitch(L, 1, *setting)
		L.Push(lua.Bool(*setting))
		return 1
	}
}

// optWithin returns an optional integer, which must be between least and greatest.
func optWithin(L *lua.State, n, otherwise, least, greatest int) int {
	i := L.OptInt(n, otherwise)
	if i < least || i > greatest {
		L.ArgError(1, fmt.Sprintf("expected integer between %d and %d", least, greatest))
	}
	return i
}

// optChoice returns the index of an optional argument in words. false and true stand for the first
// and the second word.
func optChoice(L *lua.State, n, otherwise int, words ...string) int {
	switch L.Get(n) {
	case lua.Nil:
		return otherwise
	case lua.False:
		return 0
	case lua.True:
		return 1
	}
	word := L.CheckString(n)
	i := slices.Index(words, word)
	if i < 0 {
		L.ArgError(n, "invalid option '"+word+"'")
	}
	return i
}

func optSwitch(L *lua.State, n int, otherwise bool) bool {
	i := 0
	if otherwise {
		i = 1
	}
	return optChoice(L, n, i, "off", "on") == 1
}
