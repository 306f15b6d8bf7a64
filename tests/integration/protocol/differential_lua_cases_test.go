package protocol

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
)

// luaNoise matches parts of results that do not depend on Lua: addresses, and the signs of nan and
// 0, which depend on the processor and the C library.
var luaNoise = regexp.MustCompile(`-(nan|0)([^.0-9x]|$)|: 0x[0-9a-f]+`)

func luaReply(v resp.Value) string { return luaNoise.ReplaceAllString(v.String(), "$1$2") }

// luaProgram returns a program that returns a text for each expression: its values, or its error.
func luaProgram(expressions []string) string {
	var b strings.Builder
	b.WriteString(luaShow)
	for _, e := range expressions {
		fmt.Fprintf(&b, "add(pcall(function() return %s end))\n", e)
	}
	b.WriteString("return results")
	return b.String()
}

// luaShow collects values as texts. It sorts the keys of tables, because the order of pairs differs
// between the servers.
const luaShow = `
local results = {}
local function show(v)
	if type(v) == 'string' then return string.format('%q', v) end
	if type(v) ~= 'table' then return (type(v) == 'function' or type(v) == 'userdata') and type(v) or tostring(v) end
	local fields = {}
	for key, value in pairs(v) do fields[#fields + 1] = show(key) .. '=' .. show(value) end
	table.sort(fields)
	return '{' .. table.concat(fields, ' ') .. '}'
end
local own = cjson.new()
own.decode_invalid_numbers(false)
local strict = own.decode
local function add(...)
	local values = {}
	for i = 1, select('#', ...) do values[i] = show((select(i, ...))) end
	results[#results + 1] = table.concat(values, ', ')
end
`

var luaValues = []string{
	"nil", "true", "0", "1", "-1", "2", "3.7", "-2.5", "1e15", "'2'", "' 3 '", "'0x10'",
	"'-1e1'", "'abc'", "''", "'1x'", "{}", "{3, 1, 2}", "math.huge", "0/0", "print_",
}

// luaFunctions has the functions to call, and the largest number of arguments.
var luaFunctions = map[string]int{
	"math.abs":              1,
	"math.acos":             1,
	"math.asin":             1,
	"math.atan":             1,
	"math.ceil":             1,
	"math.cos":              1,
	"math.cosh":             1,
	"math.deg":              1,
	"math.exp":              1,
	"math.floor":            1,
	"math.log":              1,
	"math.log10":            1,
	"math.rad":              1,
	"math.sin":              1,
	"math.sinh":             1,
	"math.sqrt":             1,
	"math.tan":              1,
	"math.tanh":             1,
	"math.frexp":            1,
	"math.modf":             1,
	"math.atan2":            2,
	"math.fmod":             2,
	"math.mod":              2,
	"math.pow":              2,
	"math.ldexp":            2,
	"math.max":              3,
	"math.min":              3,
	"string.byte":           3,
	"string.char":           2,
	"string.find":           3,
	"string.match":          3,
	"string.gmatch":         2,
	"string.gsub":           3,
	"string.len":            1,
	"string.lower":          1,
	"string.rep":            2,
	"string.reverse":        1,
	"string.sub":            3,
	"string.upper":          1,
	"string.format":         2,
	"table.concat":          3,
	"table.getn":            1,
	"table.maxn":            1,
	"table.insert":          2,
	"table.remove":          2,
	"table.sort":            1,
	"table.setn":            2,
	"tostring":              1,
	"tonumber":              2,
	"type":                  1,
	"select":                3,
	"unpack":                3,
	"next":                  1,
	"ipairs":                1,
	"pairs":                 1,
	"rawequal":              2,
	"rawget":                2,
	"assert":                2,
	"setmetatable":          2,
	"bit.tobit":             1,
	"bit.bnot":              1,
	"bit.bswap":             1,
	"bit.band":              3,
	"bit.bor":               3,
	"bit.bxor":              3,
	"bit.lshift":            2,
	"bit.rshift":            2,
	"bit.arshift":           2,
	"bit.rol":               2,
	"bit.ror":               2,
	"bit.tohex":             2,
	"cmsgpack.pack":         2,
	"cmsgpack.unpack":       1,
	"cmsgpack.unpack_one":   2,
	"cmsgpack.unpack_limit": 3,
	"struct.pack":           2,
	"struct.unpack":         3,
	"struct.size":           1,
	"cjson.encode":          2,
	"cjson.decode":          2,
}

// luaExpressions returns the operators and functions with all combinations of values.
func luaExpressions() []string {
	var list []string
	for i, a := range luaValues {
		list = append(list, "- "+a, "#"+a, "not "+a)
		for j, b := range luaValues {
			for k, operator := range []string{"+", "-", "*", "/", "%", "^", "..", "==", "~=", "<", "<=", ">", ">="} {
				if (i+j+k)%3 == 0 { // only some of them, to save time
					list = append(list, a+" "+operator+" "+b)
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(luaFunctions)) {
		most := luaFunctions[name]
		calls := []string{""}
		for n := 0; n <= most; n++ {
			for _, args := range calls {
				list = append(list, name+"("+args+")")
			}
			var longer []string
			for i, args := range calls {
				for j, v := range luaValues {
					if n == 0 || (i+j)%(9*n) == 0 {
						longer = append(longer, strings.TrimPrefix(args+", "+v, ", "))
					}
				}
			}
			calls = longer
		}
	}
	for _, format := range luaFormats {
		q := fmt.Sprintf("%q", format)
		list = append(list, "struct.size("+q+")", "struct.pack("+q+", 65, -2, 3.5)",
			"struct.pack("+q+", -1, 1e10, 'text')", "struct.pack("+q+", 'text', 2, 'x')",
			"struct.unpack("+q+", 'abcdefghijklmnopqrstuvwxyz0123456789')",
			"struct.unpack("+q+", '\\3\\255\\0\\1\\200\\0\\0\\0xyz\\0\\0', 2)")
	}
	for _, n := range luaNumbers {
		list = append(list, "cmsgpack.pack("+n+")", "cmsgpack.pack(-"+n+")",
			"cmsgpack.unpack(cmsgpack.pack("+n+", {-"+n+"}))", "cjson.encode({"+n+"})", "bit.tobit("+n+")",
			"struct.pack('>i8', "+n+")", "string.format('%d %u %x', "+n+", "+n+", "+n+")")
	}
	for _, text := range luaJSON {
		q := strings.NewReplacer("\n", "\\n", "\x00", "\\0", `\`, `\\`, "'", `\'`).Replace(text)
		list = append(list, "cjson.decode('"+q+"')", "strict('"+q+"')")
	}
	return list
}

var luaFormats = []string{
	"", "b", "B", "h", "H", "i", "I", "l", "L", "T", "f", "d", "s", "x", "c", "c0",
	"c3", ">i", "<i", ">h<h", "bih", "!bih", "!4bd", "!8bdb", "!3b", "!b!2h", ">I2c0",
	"Bc0", "i3", ">I3", "i16", "I16", ">i16", "i32", "i33", "i99999999999", "c99999", "z",
	"?", " b b ", "!16 bi8", "bxxh", "s s", "i0", "xc2", ">d", ">f<f", "bbb", "A", "5",
}

var luaNumbers = []string{
	"0", "1", "31", "32", "127", "128", "129", "255", "256", "32767", "32768", "32769",
	"65535", "65536", "2147483647", "2147483648", "2147483649", "4294967295", "4294967296",
	"2^53", "2^62", "2^63", "2^64", "1e19", "1e300", "1.5", "0.1", "1e-5",
	"123456.789", "1e14", "123456789012345", "1/3", "math.huge",
}

// luaJSON has texts that cjson accepts, and some that it refuses.
var luaJSON = []string{
	"1", " [1, 2 , 3] ", `{"a": {"b": [true, false, null]}}`, "[]", "{}", "", " ", "[", "]", "[1", "[1,",
	"[1,]", "[,1]", "[1 2]", "{", `{"a"`, `{"a":`, `{"a":1`, `{"a":1,`, `{"a":1,}`, "{1:2}", `{"a" 1}`,
	"[1] x", "1 2", "nul", "nulll", "true", "tru", "True", "NaN", "nan",
	"-nan", "[NaN, Infinity, -inf, 0x10, 01, 1., .5, +1, -1, 1e5, 1E+2, -0]", "01", "0x1F",
	"+1", ".5", "1.", "-", "-x", "--1", "1e", "1e999", "123456789012345678901234567890",
	"\"raw\nline\ttab\"", `"a\"b\\c\/d\b\f\n\r\t"`, `"\u00e9\u20ac\ud83d\ude00"`, `"\u12"`, `"\ud83d"`, `"\ude00"`,
	`"\ud83dx"`, `"\ud83d\u0041"`, `"\x"`, `"abc`, "\"a\x00b\"", "1\x002", "\x001", "\x00", `"\u0000x"`, "'a'", "[1,\"a\",]",
	`{"a":1,"a":2}`, `{"1":1,"2":2}`, "\"\xff\xfe\"", "#", "[1}", "{]",
	`{"a":}`, `[null,1]`, `"\u0041\u004a"`, "[[[[1]]]]", "\v1", "\u00a01",
}

// luaArguments are the ARGV of luaScripts.
var luaArguments = []string{"3", "-2.5", " 0x10 ", "text", ""}

var luaScripts = []string{
	// Loops.
	"local t = {} for i = 1, ARGV[1] do t[i] = i end return t",
	"local t = {} for i = ARGV[1], ' 1 ', '-1' do t[#t + 1] = i end return t",
	"local t = {} for i = 0.1, 1, 0.3 do t[#t + 1] = tostring(i) end return t",
	"local t = {} for i = 1, 0 do t[1] = i end return #t",
	"local t = {} for i = 10, 1, -4 do t[#t + 1] = i end return t",
	"local t = {} for i = 1, 3 do t[i] = function() i = i + 1 return i end end return {t[1](), t[1](), t[3]()}",
	"local n = 0 for i = 1, math.huge do n = i if i == 7 then break end end return n",
	"for i = 1, ARGV[4] do end",
	"for i = ARGV[4], 2 do end",
	"for i = 1, 2, {} do end",
	"for i = nil, 2 do end",
	"for i, v in ipairs({1, 2, nil, 4}) do if i > 2 then return 'far' end end return 'ended'",
	"for k in 5 do end",
	"for k in pairs() do end",
	"for k in ipairs(nil) do end",
	// Strings in place of numbers, and numbers in place of strings.
	"return {ARGV[1] + 1, ARGV[2] * 2, ARGV[3] / 4, ARGV[1] ^ 2, ARGV[3] % 7, -ARGV[1], ARGV[1] .. 1, 1 .. 2}",
	"return {tostring(ARGV[1] == 3), tostring(ARGV[1] + 0 == 3), tostring('10' + 0 == 10), 10 .. ''}",
	"return {('x'):rep(ARGV[1]), ('hello'):sub('2'), ('hello'):sub('2', ARGV[1]), " +
		"('a,b'):find(',', '1'), math.max('1', 2), table.concat({1, 2, 3}, ',', '2')}",
	"return string.format('%d %s %5.1f %x %g %i %c', '3', 4.5, '2.25', ' 255 ', ARGV[2], ARGV[1], '65')",
	"return {('abc'):byte(), ('abc'):byte(2), ('abc'):byte(-1), ('abc'):byte(10), ('abc'):byte(1, -1)}",
	"return {tostring(1e15), tostring(123456789012345678), tostring(0.1), tostring(1/3), " +
		"tostring(1e100), tostring(-1e-7), tostring(2^53), tostring(1e14), 12345678901234 .. ''}",
	"return {010 .. '', 0x1F .. '', 1e2 .. '', .5 .. '', 3. .. '', 0xffffffffff .. ''}",
	"return {tonumber('0x'), tonumber('1e'), tonumber('1e5'), tonumber('.5') * 10, tonumber('5.'), tonumber('0x1p4'), tonumber('1 2')}",
	"return {tonumber('ff', 16), tonumber('zz', 36), tonumber('777', 8), tonumber('-ff', 16) > 0, tonumber('12', 2), tonumber('0b1', 16)}",
	"return {tostring(tonumber('inf')), tostring(tonumber('nan')), " +
		"tostring(tonumber('infinity')), tostring(tonumber('1e999')), tostring(tonumber('1_000'))}",
	"return {5 % 3, -5 % 3, 5 % -3, -5 % -3, 5.5 % 2 * 10, -5.5 % 2 * 10, 1 % 0.1 * 100, 5 % math.huge == 5, 2^53 % 3}",
	"local n = ARGV[1] + 0 return {-7 % n, 7 % -n, 7.25 % n * 100, 1e18 % n, n % n}",
	"return {2^10, 2^-1 * 10, (-8)^3, 2^3^2, -2^2, 0^0, (2^0.5)^2 == 2}",
	"return {7 / 2 * 10, math.floor(-7 / 2), math.ceil(-7 / 2), math.fmod(-7, 3), math.fmod(7, -3), math.modf(-3.75)}",
	"return {math.floor(math.log10(1000)), math.floor(math.log10(1e15)), " +
		"math.floor(math.sqrt(16)), math.frexp(8), math.ldexp(1, '4'), math.abs('-3')}",
	"return {3.99, -3.99, 1e18, 2^62, '1e3' + 0}",
	// Assignments.
	"local a, b = 1, 2 a, b = b, a return {a, b}",
	"local a, b = 0, 1 for i = 1, 10 do a, b = b, a + b end return a",
	"local t, i = {1, 2, 3}, 1 i, t[i] = 2, 'x' return t",
	"local t, i = {}, 1 t[i], i = i, i + 1 return {t[1], i}",
	"local t, a = {}, 1 a = t.x and 5 return tostring(a)",
	"local t, a = {}, 1 a = t.x and type(a) or t.y return tostring(a)",
	"local a, b, c = 1, 2, 3 a = (function() return nil end)() and b return tostring(a) .. c",
	"local function f(...) local a, b, c = 1, 2, 3 a = ... return {a, b, c} end return f(7, 8)",
	"local function f(...) local a, b, c = 1, 2, 3 a = (...) b = ... return {a, b, c} end return f(7, 8)",
	"local function f(x) local a, b = 5, 6 x = tonumber(x) return {x, a, b} end return f('7')",
	"local function f(x) local a, b = 5, 6 x = x .. a .. b return {x, a, b} end return f('7')",
	"local function f(x) local a, b = 5, 6 x = x % a return {x, a, b} end return f(7)",
	"local function f() return 1, 2, 3 end return {1, 2, k = f()}",
	"local function f() return 1, 2, 3 end local a = f(), f() local b = 9 return {a, b}",
	"local function f() return 1, 2, 3 end local a = 0 a = 5, f() local b = 9 return {a, b}",
	"local tostring = function(x) return 'my ' .. tostring(x) end return tostring(5)",
	"local function f(n) return n == 0 and 'end' or f(n - 1) end return f(3)",
	"local a = (false and 1) local b = (nil or 2) local c = (0 and 3) local d = ('x' or 4) return {a, b, c, d}",
	"if false and ARGV[1] then return 1 elseif true or ARGV[1] then return 2 end",
	"local x = 5 local y = x > 3 and 'big' or 'small' return y",
	"local n = 0 while n < 3 and true do n = n + 1 end return n",
	// Comparisons.
	"return 1 < '2'",
	"return '1' < 2",
	"return {} < {}",
	"return nil > 1",
	"return 'a' < 'b' and 'B' < 'a' and 'a' < 'ab' and not ('a' < 'a')",
	"return true <= false",
	"return {1 == '1', 'a' == 'a', 0 == -0, nil == false}",
	// Tables.
	"return {#{1, 2, 3, nil, 5}, #{nil}, #{n = 1}, #{1, 2, nil}, #'abc', #''}",
	"local t = {1, 2, 3} t[#t + 1] = 4 t[#t] = nil return #t",
	"local t = {1, 2, 3} table.insert(t, 1, 'a') table.insert(t, 'z') table.insert(t, " +
		"'3', 'm') return {table.remove(t, 1), table.remove(t), unpack(t)}",
	"local t = {1, 2} return {table.remove(t, 5) == nil, select('#', table.remove({})), table.remove(t, '1'), #t}",
	"table.insert({}, 1, 2, 3)",
	"table.insert({})",
	"table.insert(nil, 1)",
	"table.insert({}, 'x', 1)",
	"local t = {} table.insert(t, 5, 'x') return {t[5], table.maxn(t)}",
	"local t = {1, 2} table.insert(t, 0, 'x') return {t[0], t[1] == nil, t[2], t[3]}",
	"local t = {5, 3, 10, 1} table.sort(t) return t",
	"local t = {'b', 'a', 'C'} table.sort(t) return t",
	"local t = {5, 3, 10, 1} table.sort(t, function(a, b) return a > b end) return t",
	"local t = {} for i = 1, 60 do t[i] = {i * 7 % 10, i} end table.sort(t, function(a, " +
		"b) return a[1] < b[1] end) local r = {} for i, v in ipairs(t) do r[i] = v[2] end return r",
	"table.sort({3, 'a', 1})",
	"table.sort({{}, {}})",
	"table.sort({1, 2, nil, 3})",
	"table.sort({3, 2, 1, 5, 4, 6}, function() return true end)",
	"table.sort({1, 2}, 5)",
	"table.sort({1, 2, 3}, function(a, b) error('no') end)",
	"return table.concat({1, 2.5, 'x'}, ', ')",
	"return table.concat({1, {}, 3})",
	"return table.concat({1, 2, 3}, '-', 2, 3)",
	"return table.concat({}, 'x', 1, 0)",
	"local t = {} t[nil] = 1",
	"local t = {} t[0/0] = 1",
	"local t = {} return t[nil] == nil",
	"return {unpack({1, 2, 3}, 2)}",
	"return {unpack({1, 2, 3}, 2, 3)}",
	"return {unpack({1, 2, 3}, '3')}",
	"return {(unpack({1, 2, 3}))}",
	"return #{unpack({}, 1, 1e7)}",
	"return {select(2, 'a', 'b', 'c')}",
	"return {select(-1, 'a', 'b', 'c')}",
	"return select('#')",
	"return select('2', 'a', 'b')",
	"return select(0)",
	"return {select(5, 1)}",
	"local t = {} t[1] = 1 t[1.0] = 2 t['1'] = 3 t[2^53] = 4 return {t[1], t['1'], t[2^53]}",
	"local n = 0 for k in pairs(redis) do n = n + 1 end return n > 10",
	"return {type(next(math)), next({}) == nil, next({'a'})}",
	"local r = {} table.foreach({10, 20}, function(k, v) r[k] = v end) table.foreachi({30}, function(i, v) r[3] = v end) return r",
	"local seen = {} seen[50000000] = true local n = 0 for k in pairs(seen) do n = n + k end return n",
	"local t = setmetatable({}, {__index = function(t, k) return k .. '!' end, __call = function(t, a) return a end}) return {t.x, t(5)}",
	"local t = setmetatable({}, {__tostring = function() return 'me' end, __eq = function() return true end}) return tostring(t)",
	"return tostring(setmetatable({}, {__metatable = 'no'})):sub(1, 6)",
	"return getmetatable(setmetatable({}, {__metatable = 'no'}))",
	"setmetatable(setmetatable({}, {__metatable = 1}), {})",
	"setmetatable(1, {})",
	"setmetatable({})",
	"return getmetatable({}) == nil",
	"local t = setmetatable({}, {__lt = function(a, b) return true end, " +
		"__le = function() return false end, __unm = function() return 7 end}) return {t < t, t <= t, -t}",
	"local t = setmetatable({}, {__newindex = function(t, k, v) rawset(t, k, v * 2) end}) t.x = 4 return t.x",
	// Patterns.
	"return {('key=val'):match('(%w+)=(%w+)')}",
	"return {('THE (quick) fox'):find('%((%a+)%)')}",
	"return {('f(a(b)c)d'):match('%b()'), ('f(a'):match('%b()')}",
	"return {('THE (quick) fox'):gsub('%f[%a]%a+', string.lower)}",
	"return {('hello world'):gsub('o', '0', '1')}",
	"return {('hello'):gsub('', '-')}",
	"return {('$name is $age'):gsub('%$(%w+)', {name = 'Bob', age = 42})}",
	"return {('abc'):gsub('%w', '%0%0')}",
	"return {('abc'):gsub('(a)(b)', '%2%1')}",
	"return ('abc'):gsub('a', '%2')",
	"return ('abc'):gsub('(a', 'x')",
	"return ('abc'):gsub('a)', 'x')",
	"return ('abc'):find('[a')",
	"return ('abc'):find('%')",
	"return ('abc'):match('%f')",
	"return ('a'):gsub('a', function() return {} end)",
	"return ('abc'):gsub('a', true)",
	"return {('  trim  '):match('^%s*(.-)%s*$')}",
	"return {('a.b'):find('.', 1, true), ('a.b'):find('.'), ('aXb'):find('%u')}",
	"return {('abc'):find('b', -1), ('abc'):find('', 10), ('abc'):find('', 4)}",
	"local r = {} for w in ('one two'):gmatch('%a+') do r[#r + 1] = w end return r",
	"local r = {} for k, v in ('a=1,b=2'):gmatch('(%w)=(%w)') do r[#r + 1] = k .. v end return r",
	"local r = {} for p in ('abc'):gmatch('()') do r[#r + 1] = p end return r",
	"return {('\\0a\\0'):find('a'), ('a\\0b'):len(), ('a\\0b'):upper(), ('x\\0y'):match('%z')}",
	"return {('0123'):find('%d+', 2), ('äö'):len(), ('äö'):upper()}",
	// Formats.
	"return string.format('%5d|%-5d|%05d|%+d|% d', 42, 42, 42, 42, 42)",
	"return string.format('%.3f|%10.2f|%-10.2f|%e|%E|%g|%G', 3.14159, 3.14159, 3.14159, 12345.678, 12345.678, 1e20, 1e-10)",
	"return string.format('%x|%X|%#x|%o|%#o|%u', 255, 255, 255, 8, 8, 42)",
	"return string.format('%x|%u|%d', -1, -1, 2^53)",
	"return string.format('%q', 'a\\n\\r\\0\"\\\\b')",
	"return string.format('%s|%10s|%-10s|%.2s|%5.1s', 'abc', 'abc', 'abc', 'abc', 'abc')",
	"return string.format('%s %s', 1)",
	"return string.format('%d', 'x')",
	"return string.format('%d', 3.99)",
	"return string.format('%y', 1)",
	"return string.format('%', 1)",
	"return string.format('%123d', 1)",
	"return string.format('%------d', 1)",
	"return string.format('%%|%c%c|%5c|%-3c|', 65, 66, 67, 68)",
	"return string.format('%s', {}):sub(1, 6)",
	"return string.format('%s', nil)",
	"return string.format('%s', true)",
	"return string.format('%.20f|%.0f|%#.0f|%5.f', 0.1, 2.5, 2, 3)",
	"return string.format('%g|%g|%g|%.3g|%#g|%g', 100000, 1000000, 0.0001, 1234.5, 1, 0.00001)",
	"return string.format('%f %g %d', 1/0, -1/0, 3)",
	"return string.format('%05s|%5s', 'ab', 1.5)",
	"return string.format('%+.2e|% g|%+g', 1234.5, 1.5, 1.5)",
	"return string.format('%.14g|%.17g|%.99f', 0.1, 0.1, 1):sub(1, 60)",
	"return string.format('%5.3d|%.5d|%.0d|%+.3i|%-8.3dx|%08.3d', 7, -42, 0, 7, 7, 7)",
	"return string.format('%#5x|%-#8xz|%.4x|%#.4x|%#X|%08X', 255, 255, 255, 255, 255, 255)",
	// Errors.
	"error('boom')",
	"error('boom', 0)",
	"error('boom', 2)",
	"error()",
	"error(nil)",
	"error({err = 'MY error'})",
	"error({err = 'alone'})",
	"error(42)",
	"error(true)",
	"local function f() error('deep', 2) end\nf()",
	"assert(false)",
	"assert(nil, 'text')",
	"assert(false, 5)",
	"assert(1 == 1, 'no') return 'fine'",
	"assert()",
	"return {assert(1, 2, 3)}",
	"assert(false, {})",
	"return {pcall(error, 'x')}",
	"return {pcall(error, 'x', 0)}",
	"return {pcall(error)}",
	"return {pcall(5)}",
	"return {pcall(function() local x = nil + 1 end)}",
	"return {pcall(string.rep)}",
	"return {xpcall(function() error('x') end, function(e) return 'handled ' .. e end)}",
	"return {xpcall(function() return 1, 2 end, error)}",
	"return {xpcall(error)}",
	"return {pcall(pcall, error, 'x')}",
	"local x = nil return x.y",
	"local x = {} return x.y.z",
	"return ARGV[9].x",
	"return KEYS.a.b",
	"local x = 5 x.y = 1",
	"local t = {} t.a.b = 1",
	"local t = {} t:nosuch()",
	"local t = {} t.nosuch()",
	"nosuch()",
	"local f = 5 f()",
	"('x')()",
	"('x'):nosuch()",
	"return ('x').nosuch == nil",
	"local x return x + 1",
	"return ARGV[9] + 1",
	"return ARGV[4] + 1",
	"local t = {} return 1 + t",
	"return {} .. 'x'",
	"local n = nil return 'a' .. n",
	"return 'a' .. ARGV[9] .. 'b'",
	"return #5",
	"local n return #n",
	"return -{}",
	"local s = 'x' return -s",
	"local t = {} return t.x * 2",
	"return 5 % nil",
	"local n return n % 5",
	"return math.floor('x')",
	"return math.floor()",
	"return ('x'):rep()",
	"return ('x'):rep({})",
	"return string.rep()",
	"local r = string.rep return r('x')",
	"return ('x').rep()",
	"return math.random(0)",
	"return math.random(2, 1)",
	"return math.random(1, 2, 3)",
	"return tonumber()",
	"return tonumber('z', 99)",
	"return tostring()",
	"return type()",
	"local up = nil local function f() return up.x end return f()",
	"local function f() return f() + 1 end return f()",
	"return x",
	"x = 1",
	"redis.call = 1",
	"string.x = 1",
	"_G.x = 1",
	"return _G.x",
	"KEYS[2] = 'x' return KEYS[2]",
	"rawset(_G, 'x', 1)",
	"setmetatable(_G, {})",
	"table.insert(redis, 1)",
	"return print('x')",
	"return require('x')",
	"return debug",
	"return io",
	"if ARGV[1] == '3' then return 'three' else return 'other' end",
	"local a, b, c = (function() return 1, 2 end)() return {a, b, c == nil}",
	"do local x = 1 end return x",
	"local function f(...) return select('#', ...) end return {f(), f(nil), f(nil, nil), f(unpack({}, 1, 3))}",
	"return loadstring('return 1 + ...')(2)",
	"local i = 0 return load(function() i = i + 1 return ({'return ', '4', '2'})[i] end)()",
	"return load('return 1')",
	"return {pcall(loadstring('local x = nil; return x.y', '=mine'))}",
	"return {_VERSION, type(gcinfo()), type(collectgarbage('count'))}",
	"return {type(string.gfind), type(table.getn), type(math.mod), type(string.dump)}",
	// Functions of Redis.
	"return redis.sha1hex('x')",
	"return redis.sha1hex()",
	"return redis.sha1hex(5)",
	"return redis.sha1hex(1.5)",
	"return redis.error_reply('X y')",
	"return redis.error_reply('X')",
	"return redis.error_reply('-X')",
	"return redis.error_reply(1)",
	"return redis.error_reply('')",
	"return redis.status_reply('X')",
	"return redis.status_reply()",
	"return redis.breakpoint()",
	"return redis.debug('x')",
	"return redis.replicate_commands()",
	"redis.log(1)",
	"redis.log('x', 'y')",
	"redis.log('1', 'y')",
	"redis.setresp()",
	"redis.setresp(4)",
	"redis.setresp('3') return 1",
	"redis.set_repl(9)",
	"redis.set_repl('3')",
	"return redis.call()",
	"return redis.pcall({})",
	"return redis.call('nosuch')",
	"return redis.pcall('nosuch')",
	"return redis.call('set', KEYS[1])",
	"return redis.pcall('subscribe', 'x')",
	"return {pcall(redis.call, 'nosuch')}",
	"return {err = 'X y'}",
	"return {ok = 'X\\r\\ny'}",
	"return {1, 2, nil, 4}",
	"return {double = 1.5}",
	"return {1, 'x', true, false, {ok = 'fine'}}",
	"return redis.call",
	"return 1, 2",
	"return {err = 5, 6}",
	"return {{}, {{}}}",
	"return cjson.null",

	// cjson.
	"return {cjson.encode({}), cjson.encode({1, 2}), cjson.encode({a = 1}), cjson.encode({1, nil, 3}), " +
		"cjson.encode({[3] = 1}), cjson.encode({[0] = 1}), cjson.encode({[1.5] = 1}), " +
		"cjson.encode({[-1] = 'x'}), cjson.encode(cjson.null), cjson.encode(nil)}",
	"return cjson.encode({1.5, 0.1, 1/3, 1e20, -7, 2^53, 100000000000000, 1e14, 123456.7891234567, 1e-5})",
	"return cjson.encode('a/\"\\\\\\b\\f\\n\\r\\t\\0\\1\\127é\\255')",
	"return cjson.encode({true, false, cjson.null, 'x'})",
	"return cjson.encode(print)",
	"return cjson.encode(type)",
	"return cjson.encode({type})",
	"return cjson.encode({[{}] = 1})",
	"return cjson.encode({[true] = 1})",
	"return cjson.encode(0/0)",
	"return cjson.encode({1/0})",
	"return cjson.encode()",
	"return cjson.encode(1, 2)",
	"return cjson.encode({[1] = 1, [20] = 1})",
	"return cjson.encode({[1] = 1, [2] = 2, [10] = 1})",
	"local j = cjson.new() return {tostring(j.encode_sparse_array()), j.encode_sparse_array(true), " +
		"j.encode({[100] = 1}), tostring(j.encode_sparse_array('off', 5, 5)), select(2, j.encode_sparse_array())}",
	"local j = cjson.new() return {j.encode_max_depth(), j.encode_max_depth(3), " +
		"j.encode_max_depth(), j.encode({{{1}}}), pcall(j.encode, {{{{}}}})}",
	"local j = cjson.new() return {j.decode_max_depth('2'), j.decode('[[1]]')[1][1], pcall(j.decode, '[[[1]]]')}",
	"local j = cjson.new() return {j.encode_number_precision(), j.encode_number_precision(3), " +
		"j.encode({1234.5, 0.12345, 12, 123456}), j.encode_number_precision(1), j.encode({15, 0.15, 9.9})}",
	"return cjson.new().encode_number_precision(15)",
	"return cjson.new().encode_number_precision(0)",
	"return cjson.new().encode_number_precision(1, 2)",
	"local j = cjson.new() return {tostring(j.encode_keep_buffer()), " +
		"tostring(j.encode_keep_buffer(false)), tostring(j.encode_keep_buffer('on'))}",
	"return cjson.new().encode_keep_buffer('x')",
	"return cjson.new().encode_keep_buffer(5)",
	"local j = cjson.new() return {tostring(j.encode_invalid_numbers()), tostring(j.encode_invalid_numbers(true)), " +
		"j.encode({0/0, 1/0, -1/0}), j.encode_invalid_numbers('null'), j.encode({0/0, " +
		"1/0}), tostring(j.encode_invalid_numbers('off')), pcall(j.encode, {1/0})}",
	"local j = cjson.new() return {tostring(j.decode_invalid_numbers()), " +
		"tostring(j.decode_invalid_numbers(false)), pcall(j.decode, '[01]')}",
	"local t = {} t.t = t return cjson.encode(t)",
	"return cjson.decode(('['):rep(1001) .. (']'):rep(1001))",
	"return cjson.decode(('['):rep(1e5))",
	"return {cjson.encode(cjson.decode('{\"a\":[1,{}]}')), " +
		"cjson.decode('[null]')[1] == cjson.null, type(cjson.null), cjson._NAME, cjson._VERSION}",
	"cjson.x = 1",
	"return cjson.decode('[1,2,3]')",
	"return cjson.decode(5)",
	"return cjson.decode()",
	"return cjson.decode({})",
	"return #cjson.decode('[1,null,3]')",
	// cmsgpack.
	"return {cmsgpack.pack({}), cmsgpack.pack({1, 2, 3}), cmsgpack.pack({a = 1}), cmsgpack.pack({[2] = 1}), " +
		"cmsgpack.pack({1, nil, 3}), cmsgpack.pack({[1.5] = 1}), cmsgpack.pack('x', " +
		"nil, true, 2), cmsgpack.pack(type), cmsgpack.pack(cjson.null)}",
	"return {cmsgpack.pack(('x'):rep(31)), cmsgpack.pack(('x'):rep(32)), cmsgpack.pack(('x'):rep(255)), " +
		"cmsgpack.pack(('x'):rep(256)), #cmsgpack.pack(('x'):rep(65535)), cmsgpack.pack(('x'):rep(65536)):sub(1, 6)}",
	"local t = {} for i = 1, 15 do t[i] = i end local a = cmsgpack.pack(t) t[16] = 16 local b = " +
		"cmsgpack.pack(t) for i = 17, 70000 do t[i] = 0 end return {a, b, cmsgpack.pack(t):sub(1, 8)}",
	"local t = {} t.t = t return cmsgpack.pack(t)",
	"local t = {} for i = 1, 20 do t = {t} end return cmsgpack.pack(t)",
	"return {cmsgpack.unpack(cmsgpack.pack(1, 'two', {3, {4}}, true, false, 1.5, -77))}",
	"return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3))}",
	"return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3), 2)}",
	"return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2)}",
	"return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), '5', 1)}",
	"return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 0, 0)}",
	"return {cmsgpack.unpack_one('')}",
	"return {cmsgpack.unpack('')}",
	"return cmsgpack.unpack('\\193')",
	"return cmsgpack.unpack('\\218\\0')",
	"return cmsgpack.unpack('\\147\\1')",
	"return cmsgpack.unpack('\\217\\5ab')",
	"return cmsgpack.unpack_one('abc', 9)",
	"return cmsgpack.unpack_one('abc', -1)",
	"return cmsgpack.unpack_limit('abc', -1)",
	"return cmsgpack.unpack_limit('abc')",
	"return cmsgpack.pack()",
	"return cmsgpack.unpack()",
	"return {cmsgpack.unpack('\\204\\200\\205\\1\\2\\206\\1\\2\\3\\4\\208\\200\\209\\200\\0\\210\\200\\0\\0\\0\\211\\255\\255\\255\\255\\255\\255\\255\\0\\224\\127')}",
	"return {tostring(cmsgpack.unpack('\\207\\255\\255\\255\\255\\255\\255\\255\\255')), " +
		"tostring(cmsgpack.unpack('\\202\\63\\128\\0\\0')), tostring(cmsgpack.unpack('\\203\\63\\185\\153\\153\\153\\153\\153\\154'))}",
	"return cmsgpack.unpack('\\129\\192\\1')",
	"return cmsgpack.unpack('\\129\\202\\127\\192\\0\\0\\1')",
	"return cmsgpack.unpack('\\221\\255\\255\\255\\255\\1')",
	"return cmsgpack.unpack(('\\145'):rep(3000) .. '\\1') ~= nil",
	"return {pcall(cmsgpack.unpack, ('\\145'):rep(1e6))}",
	"return {cmsgpack.unpack('\\130\\161a\\1\\161b\\146\\1\\2').b[2], " +
		"#cmsgpack.unpack('\\220\\0\\2\\1\\2'), cmsgpack.unpack('\\222\\0\\1\\161k\\161v').k}",
	// struct and bit.
	"return {struct.pack('>I2c0', 5, 'hello'), struct.unpack('>I2', '\\1\\2')}",
	"return {struct.unpack('Bc0', '\\3abcdef')}",
	"return {struct.unpack('s', 'abc\\0def')}",
	"return {struct.unpack('s', 'abc')}",
	"return {struct.unpack('i', 'ab')}",
	"return {struct.unpack('i1', 'abc', 2)}",
	"return {struct.unpack('b', 'abc', 0)}",
	"return {struct.unpack('b', 'abc', -1)}",
	"return {struct.unpack('b', 'abc', 4)}",
	"return {struct.unpack('c0', 'abc')}",
	"return struct.pack('i')",
	"return struct.pack('i', 'x')",
	"return struct.pack('c5', 'abc')",
	"return struct.pack()",
	"return {struct.size('i'), struct.size('!bi'), struct.size('d')}",
	"return struct.pack('!8 b l', 1, 2)",
	"return {struct.pack('i', '7'), struct.pack('i', 2.9), struct.pack('B', 300), struct.pack('B', -1)}",
	"return {bit.tobit(0xffffffff), bit.tobit('0x1F'), bit.bnot(0), bit.band(12, 10, '8'), bit.bor(1, 2, 4), " +
		"bit.bxor(5, 1), bit.lshift(1, 33), bit.rshift(-1, 28), bit.arshift(-8, 2), " +
		"bit.rol(0x12345678, 12), bit.ror(0x12345678, 12), bit.bswap(0x12345678)}",
	"return {bit.tohex(1), bit.tohex(-1), bit.tohex(0xffffff, -4), bit.tohex(255, 4), " +
		"bit.tohex(255, 0), bit.tohex(0x87654321, 99), bit.tohex(0x87654321, -99)}",
	"return bit.band()",
	"return bit.band('x')",
	"return bit.lshift(1)",
	"return redis.acl_check_cmd('set', 'a', 'b')",
	"return redis.acl_check_cmd('nosuch')",
	"return redis.acl_check_cmd()",
	"return redis.acl_check_cmd({})",
}

// newLuaScripts have other replies in releases before 7.4.
var newLuaScripts = []string{
	"local os = os return os.time()",
	"return type(os.clock())",
	"redis.log(99, 'y')",
	"redis.set_repl()",
	"return redis.call('XREAD', 'BLOCK', 0, 'STREAMS', KEYS[1], '$')",
	"return redis.pcall('XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', 10, 'STREAMS', KEYS[1], '>')",
	"local t = {} for k in pairs(_G) do if not (' __redis__err__handler newproxy coroutine server getfenv setfenv ')" +
		":find(' ' .. k .. ' ', 1, true) then t[#t + 1] = k end end table.sort(t) return table.concat(t, ' ')",
	"local t = {} for _, lib in ipairs({'string', 'table', 'math', 'redis', 'cjson', 'bit', 'struct', 'cmsgpack', " +
		"'os'}) do for k in pairs(_G[lib]) do if k:sub(1, 1) ~= '_' and k ~= 'decode_array_with_array_mt' " +
		"and k ~= 'SERVER_NAME' and not k:find('^VALKEY_') " +
		"then t[#t + 1] = lib .. '.' .. k end end end table.sort(t) return table.concat(t, ' ')",
	"return {redis.call('ECHO', 0.1), redis.call('ECHO', 1/3), redis.call('ECHO', -2.5), redis.call('ECHO', 3), " +
		"redis.call('ECHO', -0.0), redis.call('ECHO', 1e15), redis.call('ECHO', 1e18), redis.call('ECHO', 2^62), redis.call('ECHO', 2^63)}",
	"return {redis.call('ECHO', 1e20), redis.call('ECHO', 1e21), redis.call('ECHO', 1e22), redis.call('ECHO', 1.5e22), " +
		"redis.call('ECHO', 2^70), redis.call('ECHO', 2^90), redis.call('ECHO', 1e300), redis.call('ECHO', -1.25e30)}",
	"return {redis.call('ECHO', 1e-5), redis.call('ECHO', 1e-6), redis.call('ECHO', 1e-7), redis.call('ECHO', " +
		"1.5e-7), redis.call('ECHO', 1.25e-9), redis.call('ECHO', 123456.789e-12), " +
		"redis.call('ECHO', 1/0), redis.call('ECHO', -1/0), redis.call('ECHO', 0.1 + 0.2)}",
}
