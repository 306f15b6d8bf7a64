package script

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/script/lua"
)

// run carries out a script and returns its reply as it is on the wire. Commands answer their own words, FAIL an error.
func run(e *Engine, text string, limit time.Duration) string {
	var w resp.Writer
	s, err := e.Load([]byte(text), false)
	if err != nil {
		w.Error(err)
		return string(w.Buf)
	}
	replies := new(resp.Writer)
	e.Run(s, &Run{Args: [][]byte{[]byte("a"), []byte("b")}, Limit: limit, Replies: replies, Call: func(args [][]byte) {
		w := replies
		switch string(args[0]) {
		case "FAIL":
			w.Error(resp.ErrWrongType)
		case "OK":
			w.OK()
		case "PANIC":
			panic("half a change")
		default:
			w.Array(len(args))
			for _, arg := range args {
				w.Bulk(arg)
			}
		}
	}}, &w)
	return string(w.Buf)
}

// What scripts see of commands and what becomes of their values is in tests/integration/testdata/transcripts/scripts.txt. This is about
// the language.
func TestLanguage(t *testing.T) {
	e := New()
	for _, test := range []struct{ text, want string }{
		{"return redis.call('x', 1, -2.5, 1e15, 0.1, 1/3, 2^70, 1e-7, 'a')",
			`["x" "1" "-2.5" "1000000000000000" "0.1" "0.3333333333333333" "1180591620717411300000" "1e-7" "a"]`},
		{"return #redis.call('x', unpack({}, 1, 0))", ":1"},
		{"return ('x'):rep(3) .. string.format('%05.1f', 2.25) .. table.concat({1, 2}, '-')", `"xxx002.21-2"`},
		{"return loadstring('return 1 + ...')(2)", ":3"},
		{"local c = 1 local function f() c = 2 return 2 end return (nil or 5 and c) + f()", ":4"},
		{"local c = 1 local function f() c = 2 return 2 end return (not nil and 1 + 2 and -1 and c) + f()", ":4"},
		{"local c = 1 local function f() c = 2 return 2 end return (1 / 0 and c) + f()", ":3"},
		{"local c, k = 1, 5 local function f() c = 2 return 2 end return (k and c) + f()", ":3"},
		{"return {loadstring('return (')}", `[]`},
		{"return select(2, loadstring('return (', '=chunk'))", `"chunk:1: unexpected symbol near '<eof>'"`},
		{"math.randomseed(7) local a = math.random(1e6) math.randomseed(7) return a == math.random(1e6)", ":1"},
		// Assignments and conditions that are easy to compile wrongly.
		{"local n = 0 for i = 1, 5 do if i % 2 == 0 then goto continue end local d = i n = n + d ::continue:: end return n", ":9"},
		{"goto later local x = 1 ::later:: return x", "-ERR Error compiling script (new function): user_script:1: <goto later> jumps into the scope of local 'x'"},
		{"local function f(n) if n == 0 then return 'done' end return f(n - 1) end return f(1e5)", `"done"`},
		{"local a, b = 1, 2 a, b = b, a return {a, b}", "[:2 :1]"},
		{"local a, t = 1, {} a = t.x and 5 return tostring(a)", `"nil"`},
		{"local function f(...) local a, b = 1, 2 a = ... return {a, b} end return f(7, 8)", "[:7 :2]"},
		{"local function f(x) local a = 5 x = tonumber(x) return {x, a} end return f('7')", "[:7 :5]"},
		{"local function f() return 1, 2, 3 end local t = {1, k = f()} local a = f(), f() local b = 9 return {#t, a, b}", "[:1 :1 :9]"},
		{"local type = function(x) return 'my ' .. type(x) end return type(5)", `"my number"`},
		{"local a = (false and 1) local b = (nil or 2) return {a, b}", "[$-1 :2]"},
		{"for i in ipairs({1, 2}) do if nil then do end elseif 0 then else end end return 'ended'", `"ended"`},
		{"if not nil and 1 then return 'yes' else return 'no' end", `"yes"`},
		{"local n = math.random(3, 4) return n == 3 or n == 4", ":1"},
		{"return math.random(0)", "-ERR user_script:1: bad argument #1 to 'random' (interval is empty)"},
		{"return type(os.clock()) .. type(collectgarbage('count'))", `"numbernumber"`},
		{"local t = setmetatable({}, {__index = function(_, k) return k end}) return t.z", `"z"`},
		{"return 1 +", "-ERR Error compiling script (new function): user_script:1: unexpected symbol near '<eof>'"},
		{"\nreturn = 1", "-ERR Error compiling script (new function): user_script:2: unexpected symbol near '='"},
		{"goto nowhere", "-ERR Error compiling script (new function): user_script:1: no visible label 'nowhere'"},
		{"local f f = function() return f() + 1 end return f()", "-ERR user_script:1: stack overflow"},
		{"return unpack({}, -1e9, 1e9)", "-ERR user_script:1: too many results to unpack"},
		{"return ('x'):find('(')", "-ERR user_script:1: unfinished capture"},
		{"return cjson.decode(('['):rep(1e6))", "-ERR user_script:1: Found too many nested data structures (1001) at character 1001"},
		{"return cjson.decode(('['):rep(2000) .. (']'):rep(2000))", "-ERR user_script:1: Found too many nested data structures (1001)"},
		{"local t = {} t.t = t return cjson.encode(t)", "-ERR user_script:1: Cannot serialise, excessive nesting (1001)"},
		{"return cjson.encode({[1]=1, [20]=1})", "-ERR user_script:1: Cannot serialise table: excessively sparse array"},
		{"return cjson.encode({1, nil, 3, 0.1, 1e20, -7, 1/3, '\\0\\n/'})", `"[1,null,3,0.1,1e+20,-7,0.33333333333333,\"\\u0000\\n\\/\"]"`},
		{"return cjson.encode(cjson.decode('{\"a\":[1,{}]}'))", `"{\"a\":[1,{}]}"`},
		{"return cjson.encode(print)", "-ERR user_script:1: Script attempted to access nonexistent global variable 'print'"},
		{"#!lua flags=\nreturn 1", ":1"},
		// Numbers and texts as in Lua 5.1.
		{"return {1702993999.123 .. '', 1e15 .. '|' .. 0.1 + 0.2, tostring(1/3), 010 .. '', -0.00001 .. '', 2^53 .. ''}",
			`["1702993999.123" "1e+15|0.3" "0.33333333333333" "10" "-1e-05" "9.007199254741e+15"]`},
		{"return {tonumber('1e2'), tonumber('-0x10'), tonumber('010'), tonumber(' 5 '), tonumber('z', 36), tonumber('0xff', 16), '010' + 1, '7' % 4, -'5'}",
			"[:100 :-16 :10 :5 :35 :255 :11 :3 :-5]"},
		{"return {tostring(tonumber('1_0')), tostring(tonumber('5x')), tostring(tonumber('')), tostring(tonumber('8', 8)), tostring(tonumber({}))}",
			`["nil" "nil" "nil" "nil" "nil"]`},
		{"return 'x' + 1", "-ERR user_script:1: attempt to perform arithmetic on a string value"},
		{"local t = setmetatable({}, {__add = function(a, b) return type(a) .. type(b) end}) return {'1' + t, t + '1'}", `["stringtable" "tablestring"]`},
		{"local t = setmetatable({}, {__concat = function(a, b) return type(a) .. type(b) end}) return 'x' .. t", `"stringtable"`},
		{"setfenv(1, {}) return 1.5 .. 'x'", `"1.5x"`},
		{"return string.format('%5.1f|%-5s|%05d|%g|%x|%u|%c|%q|%i', 2.25, 'é', -42, 12345.678, -1, 7, 65, 'a\\n', '7.9')",
			`"  2.2|\xc3\xa9   |-0042|12345.7|ffffffffffffffff|7|A|\"a\\\n\"|7"`},
		{"return string.format('%s')", "-ERR user_script:1: bad argument #2 to 'format' (no value)"},
		{"return string.format('%y', 1)", "-ERR user_script:1: invalid option '%y' to 'format'"},
		{"return string.format('%100d', 1)", "-ERR user_script:1: invalid format (width or precision too long)"},
		{"return {('hello'):gsub('(l)(l)', '%2%1%0%%%a'), ('hello'):gsub('l', 1), ('hello'):gsub('l', 'L', 1), ('hello'):gsub('x*', '-'), 0}",
			`["hellll%ao" "he11o" "heLlo" "-h-e-l-l-o-" :0]`},
		{"return {('abc'):gsub('%w', {a = 1, b = false}), ('abc'):gsub('()', function(p) return p end), ('abc'):gsub('b', function() end), 0}",
			`["1bc" "1a2b3c4" "abc" :0]`},
		{"return {('abc'):gsub('b', function() return {} end)}", "-ERR user_script:1: invalid replacement value (a table)"},
		{"return #('x'):rep(1e5):gsub('x', 'yy')", ":200000"}, // takes long if each match copies the text
		{"return {('a,'):find('', 9), ('a,a'):find('a', -1), ('a,'):find(',', 3), ('a,'):find(',', 9, true)}", "[:3 :3]"},
		{"return {('é\255a'):upper() == 'é\255A', ('ÉA'):lower() == 'Éa'}", "[:1 :1]"},
		{"return table.concat({1.5, 'a', 1e15}, 0.5)", `"1.50.5a0.51e+15"`},
		{"return table.concat({1, {}}, ',')", "-ERR user_script:1: invalid value (table) at index 2 in table for 'concat'"},
		{"return {('THE (quick) fox'):match('%((%a+)%)'), ('f(a(b)c)d'):match('%b()'), ('the cat'):gsub('%f[%w]%w+', '<%0>'), 0}", `["quick" "(a(b)c)" "<the> <cat>" :0]`},
		{"return {('abcabc'):match('(abc)%1'), ('key = val'):match('^(%w+)%s*=%s*(%w+)$')}", `["abc" "key" "val"]`},
		{"return {('a]b-c'):gsub('[]%-]', '.'), ('a]b-c'):match('([^]]+)()')}", `["a.b.c" "a" :2]`},
		{"local t = {} for k, v in ('a=1, b=2'):gmatch('(%w+)=(%w+)') do t[#t + 1] = k .. v end return t", `["a1" "b2"]`},
		{"return ('x'):find('[a')", "-ERR user_script:1: malformed pattern (missing ']')"},
		{"return ('x'):find('%')", "-ERR user_script:1: malformed pattern (ends with '%')"},
		{"return ('x'):find('.)')", "-ERR user_script:1: invalid pattern capture"},
		{"return ('x'):match('(x')", "-ERR user_script:1: unfinished capture"},
		{"return ('x'):find('%1')", "-ERR user_script:1: invalid capture index"},
		{"return ('x'):find(('x?'):rep(20000))", "-ERR user_script:1: pattern too complex"},
		{"local function f() return redis.call('OK') end f() redis.call('OK') return {f().ok, (redis.call('OK')).ok, select('#', redis.call('OK')), select(2, pcall(redis.call, 'OK')).ok}",
			`["OK" "OK" :1 "OK"]`},
		{"return 'a' .. {}", "-ERR user_script:1: attempt to concatenate a table value"},
		{"local function f() return 1, 2 end return {'x' .. f(), f() .. f(), (1 .. 2) .. 3}", `["x1" "11" "123"]`},
		{"return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM >= 0x00080000}", `["` + resp.RedisVersion + `" :1]`},
	} {
		if got := show(run(e, test.text, 0)); got != test.want && !(test.want[0] == '-' && strings.HasPrefix(got, test.want)) {
			t.Errorf("%s\n got %s\nwant %s", test.text, got, test.want)
		}
	}
}

// show is a reply of the test's own commands and scripts, in short.
func show(wire string) string {
	v, err := resp.NewReader(strings.NewReader(wire)).Read()
	switch {
	case err != nil:
		return err.Error()
	case v.Kind != '*':
		return v.String()
	}
	var words []string
	for _, elem := range v.Elems {
		words = append(words, elem.String())
	}
	return "[" + strings.Join(words, " ") + "]"
}

func TestScriptsCannotReachEachOther(t *testing.T) {
	e := New()
	for _, attempt := range []string{
		"x = 1", "redis = nil", "redis.call = error", "string.upper = error", "_G.x = 1", "rawset(_G, 'x', 1)", "rawset(redis, 'call', error)",
		"getfenv(0).x = 1", "getfenv(rawset).x = 1", "setfenv(1, {})", "setfenv(0, {}) loadstring('x = 1')()", "getmetatable('').__index = error",
		"getmetatable(_G).__index = error", "setmetatable(_G, {})", "setmetatable(redis, nil)", "table.insert(redis, 1)", "table.insert(_G, 1)",
		"table.sort(_G)", "KEYS.x = 1", "cjson.null = 1", "math.random = error", "pcall = error",
		"('').__index.upper = error", "string.__index.upper = error", "('').upper = error",
	} {
		run(e, attempt, 0)
		const check = `
			if #_G + #redis + #KEYS > 0 or KEYS.x or rawget(redis, 'x') or ('a'):upper() ~= 'A' or cjson.null == 1 then return 'changed' end
			local ok, e = pcall(function() return x end)
			if ok then return 'x is there' end
			return redis.call('PING')[1] .. math.random(1)`
		if got := show(run(e, check, 0)); got != `"PING1"` {
			t.Errorf("after %s: %s", attempt, got)
		}
	}
}

// Everything that makes a string stops at the longest one, however little it was given.
func TestStringsHaveABound(t *testing.T) {
	defer func(n int) { longestBytes = n }(longestBytes)
	longestBytes = 1 << 20
	e := New()
	for _, text := range []string{
		"return ('x'):rep(2^21)", "local s = ('x'):rep(2^19) return s .. s .. s", "return table.concat({s, s, s}, ',')", "return string.format('%s%s%s', s, s, s)",
		"return (s:gsub('x', '%0%0%0'))", "return (s:gsub('x', 'yyy'))", "return (s:gsub('x', function() return 'yyy' end))", "return cjson.encode({s, s, s})", "return cjson.encode(('\\0'):rep(2^19))",
		"return cjson.encode({[s] = 1, [s .. 'x'] = 2, [s .. 'y'] = 3})", "return cmsgpack.pack(s, s, s)", "return cmsgpack.pack({s, {s, s}})", "return struct.pack('c0c0s', s, s, s)",
		"local t = {1} for i = 1, 15 do t = {t, t} end return cmsgpack.pack(t, t, t, t, t, t, t, t, t, t, t, t, t, t, t, t, t, t, t, t)",
	} {
		if got, want := run(e, "local s = ('x'):rep(2^19) "+text, 0), "-ERR user_script:1: "+lua.TooLarge; !strings.HasPrefix(got, want) {
			t.Errorf("%s: %.100q", text, got)
		}
	}
}

// What was made of a few bytes can take as much memory as what a script makes itself.
func TestReadersCanBeEnded(t *testing.T) {
	e := New()
	for _, text := range []string{
		"local s = '[' .. ('{},'):rep(1e6) .. '1]' while true do cjson.decode(s) end", "local s = '\\221\\0\\16\\0\\0' .. ('\\144'):rep(2^20) while true do pcall(cmsgpack.unpack, s) end",
	} {
		if got, want := run(e, text, 100*time.Millisecond), "-ERR Script killed: it took more than 100 milliseconds"; !strings.HasPrefix(got, want) {
			t.Errorf("%s: %.100q", text, got)
		}
	}
}

func TestScriptLimits(t *testing.T) {
	e := New()
	deep := "local function f(n) return f(n)" + strings.Repeat("+1", 100_000) + " end return f(1)"
	for text, want := range map[string]string{
		deep: "stack overflow", "cjson.encode_max_depth(2^30) local t = {} t.t = t return cjson.encode(t)": "excessive nesting (8001)",
	} {
		if got := run(e, text, 0); !strings.Contains(got, want) {
			t.Errorf("%.50s: got %s", text, got)
		}
	}
	for _, text := range []string{"while true do end", "return ('a'):rep(1000):find('.-.-.-.-b')", "local t = {} for i = 1, 40 do t = {t, t} end return t",
		"local t = {} for i = 1, 40 do t = {t, t} end return cjson.encode(t)", "while true do pcall(function() while true do end end) end", "return pcall(function() while true do end end)",
		"local function f() pcall(f) pcall(f) end f()", "local function f() return f() end f()", "::again:: goto again"} {
		want := "-ERR Script killed: it took more than 50 milliseconds (busy-reply-threshold)"
		if got := run(e, text, 50*time.Millisecond); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s", text, got)
		}
	}
	e.env.dog.most = 10 << 20
	if got, want := run(e, "local t = {} while true do t[#t + 1] = ('x'):rep(1e6) end", 0), "-ERR Script killed: it took more than 1 GiB of memory"; !strings.HasPrefix(got, want) {
		t.Errorf("got %s", got)
	}
	if got, want := run(e, "--"+strings.Repeat("x", maxText), 0), "-ERR a script can have 256 KiB\r\n"; got != want {
		t.Errorf("got %s", got)
	}
	if got := show(run(e, "return 1", time.Hour)); got != ":1" {
		t.Errorf("afterwards: %s", got)
	}
}

func TestMemoryFollowsTheProcess(t *testing.T) {
	e := New()
	for text, want := range map[string]string{
		"local t = {} for i = 1, 1e9 do t[i] = {} end":                  string(errNoMemory),
		"local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(4e6) end":      string(errNoMemory),
		"return ('x'):rep(5e6)":                                         lua.TooLarge,
		"for i = 1, 200 do local garbage = ('x'):rep(1e6) end return 7": ":7",
	} {
		s, err := e.Load([]byte(text), false)
		if err != nil {
			t.Fatal(err)
		}
		var w resp.Writer
		e.Run(s, &Run{Replies: &resp.Writer{}, MaxBytes: 4 << 20, MaxHeapBytes: collector.ReadHeap().All + 32<<20}, &w)
		if !strings.Contains(string(w.Buf), want) {
			t.Errorf("%s: %.100s", text, w.Buf)
		}
	}
}

// A table that contains itself twice has no end that a depth alone could set.
func TestReplyHasABound(t *testing.T) {
	L, endless := lua.New(), &lua.Table{}
	for range 9 {
		L.Append(endless, endless.Value())
	}
	var w resp.Writer
	w.OK()
	if writeReply(t.Context().Err, &w, endless.Value(), false, 1<<16, nil); string(w.Buf) != "+OK\r\n-"+string(errReplyTooLarge)+"\r\n" {
		t.Errorf("%d bytes: %.80q", len(w.Buf), w.Buf)
	}
}

// A panic of a command must end the server, whatever the script does about errors: half a change may have been made.
func TestPanicGoesThrough(t *testing.T) {
	defer func() {
		if reason := fmt.Sprint(recover()); !strings.Contains(reason, "half a change") {
			t.Errorf("got %s", reason)
		}
	}()
	t.Errorf("went on: %s", run(New(), "pcall(redis.call, 'PANIC') return 1", 0))
}

func TestKeptScripts(t *testing.T) {
	e := New()
	loaded, err := e.Load([]byte("return 'loaded'"), true)
	if err != nil {
		t.Fatal(err)
	}
	text := func(i int) []byte { return fmt.Appendf(nil, "return %d", i) }
	first, _ := e.Load(text(0), false)
	second, _ := e.Load(text(1), false)
	for i := 2; i < keptEvals+1; i++ {
		if e.Find([]byte(strings.ToUpper(first.SHA))) != first {
			t.Fatalf("a script that is used was forgotten after %d others", i)
		}
		if _, err := e.Load(text(i), false); err != nil {
			t.Fatal(err)
		}
	}
	if e.Find([]byte(second.SHA)) != nil || e.Find([]byte(loaded.SHA)) != loaded {
		t.Error("not the one was forgotten that was used the longest time ago")
	}
	if n, bytes, evicted := e.Figures(); n != keptEvals+1 || bytes == 0 || evicted != 1 {
		t.Errorf("%d scripts of %d bytes, %d evicted", n, bytes, evicted)
	}
	if s, _ := e.Load(text(0), true); s != first || e.evals.Len() != keptEvals-1 {
		t.Error("SCRIPT LOAD of a script that came with EVAL does not keep it")
	}
	if e.Flush(); e.Find([]byte(loaded.SHA)) != nil {
		t.Error("FLUSH kept a script")
	}
}

// FuzzScript looks for texts that end the process or the interpreter.
func FuzzScript(f *testing.F) {
	for _, text := range []string{
		"return {redis.call('x', KEYS[1], ARGV[1]), cjson.decode(ARGV[2])}",
		"for k, v in pairs({1, 2, a = 3}) do if k ~= v then break end end",
		"local t = {} for i = 1, 3 do t[i] = ('%d'):format(i):gsub('%d', '<%0>') end return table.concat(t)",
		"local function f(a, ...) return select('#', ...) end return f(1, 2), unpack(ARGV)",
		"#!lua flags=no-writes\nreturn [[long]] .. 'a\\n' .. 0x1F % 2 ^ -3 --[==[ x ]==]",
	} {
		f.Add(text)
	}
	e := New()
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "PANIC") {
			t.Skip()
		}
		if got := run(e, text, 20*time.Millisecond); got == "" || strings.Contains(got, errBroken.Error()) {
			t.Errorf("%q: %q", text, got)
		}
	})
}
