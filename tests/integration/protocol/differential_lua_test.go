package protocol

import (
	"slices"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// TestDifferentialLua runs scripts on streamd and on a real Redis, and compares the results and
// errors. It tries each operator and library function with values of every type, and whole scripts.
func TestDifferentialLua(t *testing.T) { eachRedis(t, compareLua) }

func compareLua(t *testing.T, path string) {
	theirs := newSide(t, kit.StartRedisAt(t, path))
	ours := newSide(t, kit.StartStreamd(t, kit.Binary))
	release := theirs.release()
	both := func(words ...string) (a, b resp.Value) {
		ours.send(ours.conns[0], words...)
		b = theirs.one(theirs.conns[0], words...)
		return ours.read(ours.conns[0]), b
	}
	differences := 0
	differ := func(code, a, b string) {
		if a == b {
			return
		}
		differences++
		if differences <= 40 {
			t.Errorf("%s\n streamd: %s\n redis:   %s", code, cut(a), cut(b))
		}
	}
	expressions, scripts := luaExpressions(), luaScripts
	if !older(release, "7.4") {
		scripts = slices.Concat(scripts, newLuaScripts)
	}
	t.Logf("%d expressions and %d scripts against Redis %s", len(expressions), len(scripts), release)
	const atOnce = 100
	for len(expressions) > 0 {
		some := expressions[:min(atOnce, len(expressions))]
		expressions = expressions[len(some):]
		program := luaProgram(some)
		a, b := both("EVAL", program, "0")
		if len(a.Elems) != len(some) || len(b.Elems) != len(some) {
			t.Fatalf("%s\n streamd: %s\n redis:   %s", program, cut(a.String()), cut(b.String()))
		}
		for i, code := range some {
			differ(code, luaReply(a.Elems[i]), luaReply(b.Elems[i]))
		}
	}
	for _, script := range scripts {
		a, b := both(append([]string{"EVAL", script, "1", "key"}, luaArguments...)...)
		differ(script, luaReply(a), luaReply(b))
	}
}
