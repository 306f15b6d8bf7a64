package script

import (
	"strings"
	"testing"
)

// TestAsInRedis has programs with the texts that Redis returns for them on Linux.
func TestAsInRedis(t *testing.T) {
	e := New()
	for text, want := range map[string]string{
		"return math.floor(8^(1/3)) .. math.floor(math.pow(27, 1/3)) .. math.floor(1000^(1/3))":      "239",
		"return string.format('%.17g %.17g %.17g', 1.1^100, 10^-5, math.exp(709.5))":                 "13780.612339822381 1.0000000000000001e-05 1.3549863193146328e+308",
		"return math.sin(math.pi) .. ' ' .. math.tan(math.pi / 2) .. ' ' .. math.acos(0.9999999999)": "1.2246467991474e-16 1.6331239353195e+16 1.4142136208912e-05",
		"return math.sqrt(-1) .. ' ' .. (-8)^(1/3) .. ' ' .. math.fmod(1, 0) .. ' ' .. 2^-1074":      "-nan -nan -nan 4.9406564584125e-324",
		"return string.format('%5.1f|%+.0e|% G|%-6.2E|%06g', -1/0, 1/0, 1/0, -1/0, 1/0)":             " -inf|+inf| INF|-INF  |   inf",
		"return string.format('%+u|% x|%#x|%#06x|%+.0d|%#.0o|%.0c', 1, 2, 0, 255, 0, 0, 65)":         "1|2|0|0x00ff|+|0|A",
		"return string.format('%x|%#g|%g|%#.0e', 0/0, 1, 1e6, 2) .. bit.tobit(tonumber('nan'))":      "8000000000000000|1.00000|1e+06|2.e+000",
		"local t = {goto = 1} function t:goto2() end return t.goto .. t['goto']":                     "11",
		"local goto = 1 local x = goto x = x + goto goto = 5 return x .. goto .. 'goto x'":           "25goto x",
		"local t = {} function t:goto(goto) return goto end return t:goto'a' .. next(t)":             "agoto",
		"return 0x1p4 .. 0XAP1 .. 0xep0 .. 0x10..'p1'":                                               "16201416p1",
		"return\f1\v.. #'\f'": "11",
		"--[= a\n--[==\n--[\nreturn --[=[ ]] ' ]=] '--[=' .. [=[--[= goto 0x1p4]]]=]":           "--[=--[= goto 0x1p4]]",
		"return select(2, loadstring([[return '\\256']], '=x'))":                                "x:1: escape sequence too large near '''",
		"return select(2, pcall(loadstring('--[[\\n\\r]]\\r--[=\\nlocal goto; goto()', '=x')))": "x:4: attempt to call local 'goto' (a nil value)",
	} {
		if got := run(e, text, 0); !strings.HasSuffix(got, "\r\n"+want+"\r\n") {
			t.Errorf("%s\n got %q\nwant %q", text, got, want)
		}
	}
}
