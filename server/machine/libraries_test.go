package machine

import (
	"testing"

	"github.com/streamd/streamd/internal/library"
)

// libraryOp makes op a random change of the libraries.
func (g *randomOps) libraryOp(op *Op) {
	c := library.Change{Mode: library.Mode(g.r.IntN(int(library.LastMode) + 1)), Name: string(rune('a' + g.r.IntN(3)))}
	if c.Mode != library.Delete {
		functions := []library.Function{{Name: string(rune('f' + g.r.IntN(3)))}}
		c.Add, _ = library.NewSet(&library.Library{Name: c.Name, Code: "code", Functions: functions})
	}
	LibraryOp(op, c)
}

// TestLibrariesNeedTheirLevel: below it no FUNCTION is logged, and FUNCTION FLUSH still succeeds.
func TestLibrariesNeedTheirLevel(t *testing.T) {
	some, _ := library.NewSet(&library.Library{Name: "a"})
	for want, add := range map[Result]library.Set{0: {}, Refused: some} {
		op := Op{Context: Context{Known: library.Level - 1}}
		LibraryOp(&op, library.Change{Mode: library.Flush, Add: add})
		if got := New(1).Apply(&op, nil); got != want {
			t.Errorf("with %d libraries: result %d, want %d", len(add.All()), got, want)
		}
	}
}
