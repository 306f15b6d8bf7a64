package script

import (
	"strings"
	"testing"
	"time"
)

// TestBoundPrograms: scripts return the same results with constants in place of globals and
// functions, in the first and in later runs.
func TestBoundPrograms(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{"local function f(n) if n > 0 then return f(n - 1) end return redis.call('x')[1] end return f(3)", `"x"`},
		{"local n = 0 local function add() n = n + 1 return n end add() return add()", ":2"},
		{"local n = 5 local function f() return (function() n = n + 1 end)() end f() return n", ":6"},
		{"local f if ARGV[9] then f = function() return 1 end end local function g() return f end return tostring(g())", `"nil"`},
		{"local f = 1 local function g() return f end f = 2 return g()", ":2"},
		{"local f = 1 local function g() return f end for i = 1, 2 do f = i + 1 end return g()", ":3"},
		{"local f, g = 1, 2 local function h() return g end f, g = nil, nil return tostring(h())", `"nil"`},
		{"do local a, b = 1, 2 end local a, b = ... local function f() return b end return tostring(f())", `"nil"`},
		{"do local a = 1 end for a = 5, 6 do local function f() return a end if a == 6 then return f() end end", ":6"},
		{"do local k, v = 1, 2 end for k, v in pairs({7}) do local function f() return v end return f() end", ":7"},
		{"local t = {} for i = 1, 2 do t[i] = function() end end return tostring(t[1] == t[2])", `"false"`},
		{
			"local n, t = 0, {} ::again:: n = n + 1 t[n] = function() end if n < 2 then goto again end return tostring(t[1] == t[2])",
			`"false"`,
		},
		{"local mine = {encode = function() return 'mine' end} return (ARGV[1] and mine or cjson).encode({})", `"mine"`},
		{"local mine = {encode = function() return 'mine' end} return (ARGV[9] and mine or cjson).encode({})", `"{}"`},
		{"local x = {encode = 'mine'} if ARGV[9] then x = cjson end x = x.encode return x", `"mine"`},
		{"local redis = {call = function() return 'mine' end} return redis.call()", `"mine"`},
		{"local was = KEYS.x KEYS.x = 'kept' setmetatable(ARGV, {__index = error}) return tostring(was)", `"nil"`},
		{"local function f() return x end setfenv(f, {x = 'other'}) return f()", `"other"`},
		{"setfenv(1, {x = 'other'}) local function f() return x end return f()", `"other"`},
		{
			"local function f() return type(x) end setfenv(1, {x = 1, type = type, pcall = pcall}) return {pcall(f)}",
			"[$-1 \"user_script:1: Script attempted to access nonexistent global variable 'x'\"]",
		},
		{"loadstring('setfenv(2, {x = 5})')() return x", ":5"},
		{"return redis.nothing()", "-ERR user_script:1: attempt to call field 'nothing' (a nil value)"},
		{"return type.x", "-ERR user_script:1: attempt to index global 'type' (a function value)"},
		{
			"local call = redis.call local function f() return call.x.y end return f()",
			"-ERR user_script:1: attempt to index upvalue 'call' (a function value)",
		},
		{"return redis.call.x", "-ERR user_script:1: attempt to index field 'call' (a function value)"},
	} {
		e := New()
		for round := range 3 {
			if got := show(run(e, test.text, 0)); !strings.HasPrefix(got, test.want) {
				t.Errorf("round %d of %s\n got %s\nwant %s", round, test.text, got, test.want)
			}
			if round == 1 { // the next round follows a script that was ended
				run(e, "while true do end", time.Millisecond)
			}
		}
	}
}
