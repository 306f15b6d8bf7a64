package protocol

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var luaPrograms = flag.Int("programs", 500, "how many random programs TestDifferentialLuaPrograms runs")

// TestDifferentialLuaPrograms runs random programs on streamd and on a real Redis. SEED repeats a
// run.
func TestDifferentialLuaPrograms(t *testing.T) { eachRedis(t, compareLuaPrograms) }

func compareLuaPrograms(t *testing.T, path string) {
	theirs := newSide(t, kit.StartRedisAt(t, path))
	ours := newSide(t, kit.StartStreamd(t, kit.Binary))
	differs := func(choices []uint32) (program, a, b string, yes bool) {
		program = newLuaProgram(choices)
		ours.send(ours.conns[0], "EVAL", program, "0")
		b = luaReply(theirs.one(theirs.conns[0], "EVAL", program, "0"))
		a = luaReply(ours.read(ours.conns[0]))
		return program, a, b, a != b && !strings.Contains(b, "stack overflow") // the limits of the stack differ
	}
	seed := suite.Seed(t)
	r := rand.New(rand.NewPCG(seed, 0))
	for range *luaPrograms {
		choices := make([]uint32, 50+r.IntN(500))
		for i := range choices {
			choices[i] = r.Uint32()
		}
		if _, _, _, yes := differs(choices); !yes {
			continue
		}
		for size := len(choices) / 2; size > 0; size /= 2 { // leave out what makes no difference
			for from := 0; from+size <= len(choices); {
				fewer := slices.Concat(choices[:from], choices[from+size:])
				if _, _, _, yes := differs(fewer); yes {
					choices = fewer
				} else {
					from += size
				}
			}
		}
		program, a, b, _ := differs(choices)
		t.Fatalf("seed %d:\n%s\n streamd: %s\n redis:   %s", seed, program, cut(a), cut(b))
	}
}

// Parts of programs. E stands for an expression, V for a variable, N for a new variable, B for a
// block. The first items of each list are used where the program has to end.
var (
	luaLeaves    = []string{"0", "V", "V", "V", "7", "'12'", "'a'", "nil", "true", "false", "(...)"}
	luaCompounds = []string{
		"num(E) + num(E)", "num(E) % num(E)", "-num(E)", "(E and E)", "(E or E)",
		"(E and E or E)", "not (E)", "(E == E)", "(num(E) < num(E))", "(E ~= E and E or E)",
		"text(E) .. text(E)", "{E, E}", "{two(E)}", "{two(E), E}", "{E, k = two(E)}", "#list(E)",
		"list(E)[num(E)]", "list(E).k", "(two(E))", "count(E, two(E))", "count(E, ...)", "object:method(E)",
		"(function(N, ...) B return E end)(E, E)",
	}
	luaStatements = []string{
		"out(V, V)", "out(E)", "V = E", "V = E", "V = ...", "V = two(E)", "V, V = V, V", "V, V = E, E",
		"V, V, V = two(E)", "V, V = E, E, E", "list(V)[num(E)] = E", "V, list(V)[1] = E, E",
		"local N = E", "local N, N = E, E", "local N, N, N = E, two(E)", "local N = E, E",
	}
	luaBlocks = []string{
		"if E then B end",
		"if E then B elseif E then B else B end",
		"for N = 0, 2 do B end",
		"for N = 2, 0, -1 do B if E then break end end",
		"for N, N in ipairs(list(E)) do B end",
		"do B end",
		"do local i = 0 while i < 3 do i = i + 1 B end end",
		"do local i = 0 repeat i = i + 1 local last = i > 1 B until last end",
		"do local function f(N, ...) B return E, E end out(f(E, E)) out(pcall(f, E)) end",
	}
)

// luaWriter writes a program that is determined by choices. When these are used up, it always takes
// the first item.
type luaWriter struct {
	choices     []uint32
	vars        []string
	made, depth int
}

func (w *luaWriter) choose(n int) int {
	if len(w.choices) == 0 {
		return 0
	}
	choice := w.choices[0]
	w.choices = w.choices[1:]
	return int(choice % uint32(n))
}

func (w *luaWriter) part(ends, goesOn []string) string {
	if w.depth < 8 && w.choose(5) > 1 {
		return w.write(goesOn[w.choose(len(goesOn))])
	}
	return w.write(ends[w.choose(len(ends))])
}

func (w *luaWriter) write(template string) string {
	w.depth++
	defer func() { w.depth-- }()
	var b strings.Builder
	var fresh []string // variables that can be used from the next statement or block on
	outside, block := len(w.vars), false
	for _, c := range template {
		switch c {
		case 'E':
			b.WriteString(w.part(luaLeaves, luaCompounds))
		case 'V':
			b.WriteString(w.vars[w.choose(len(w.vars))])
		case 'N':
			w.made++
			fresh = append(fresh, fmt.Sprintf("v%d", w.made))
			b.WriteString(fresh[len(fresh)-1])
		case 'B':
			w.vars, fresh, block = append(w.vars, fresh...), nil, true
			inside := len(w.vars)
			for range 1 + w.choose(3) {
				b.WriteString(w.part(luaStatements, luaBlocks) + "; ")
			}
			w.vars = w.vars[:inside]
		default:
			b.WriteRune(c)
		}
	}
	w.vars = append(w.vars, fresh...)
	if block {
		w.vars = w.vars[:outside]
	}
	return b.String()
}

// newLuaProgram returns a program that ends, and returns a log of what it did.
func newLuaProgram(choices []uint32) string {
	w := luaWriter{choices: choices, vars: []string{"a", "b", "c"}}
	return `local log, steps = {}, 0
local function step() steps = steps + 1 if steps > 2000 then error('enough', 0) end end
local function show(v, depth)
	if type(v) ~= 'table' then return type(v) == 'function' and 'function' or tostring(v) end
	return depth > 2 and '...' or '{' .. show(v[1], depth + 1) .. ' ' .. show(v[2], depth + 1) .. ' ' .. show(v[3], depth + 1) .. ' ' .. show(v.k, depth + 1) .. '}'
end
local function out(...) step() for i = 1, select('#', ...) do log[#log + 1] = show((select(i, ...)), 0) end log[#log + 1] = ';' end
local function num(v) step() v = math.floor(tonumber(v) or 1) return v > -1000 and v < 1000 and v or 3 end
local function text(v) return type(v) == 'string' and #v < 30 and v or type(v) end
local function list(v) return type(v) == 'table' and v or {v, 7, k = 'k'} end
local function two(v) return v, 9 end
local function count(...) return select('#', ...) end
local object = {x = 5} function object:method(v) self.x = num(v) return self.x end
local function main(...)
	local a, b, c = 1, 'b', {5}
	` + w.write("B B B B") + `
	out(a, b, c)
end
local ok, problem = pcall(main, 4, 'x')
return table.concat(log, ' ') .. tostring(ok) .. tostring(problem)`
}
