package protocol

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// Redis decides the replies of all other transcripts, so the flag leaves those alone.
var update = flag.Bool("update", false, "let TestTranscriptSocket rewrite the replies of @streamd-only transcripts")

// updatedReply returns got, with those placeholders of want that still match.
func updatedReply(want, got resp.Value, compare func(want, got resp.Value) error) resp.Value {
	if len(want.Elems) == 0 && compare(want, got) == nil {
		if want.Kind == '?' { // a placeholder for any kind, which is written without a kind
			return resp.Value{Kind: want.Text[0], Text: want.Text[1:]}
		}
		return want
	}
	updated := got
	updated.Elems = slices.Clone(got.Elems)
	if want.Kind == '%' && got.Kind == '*' && !got.Null && len(got.Elems)%2 == 0 {
		updated.Kind = '%' // RESP2 sends a map as an array
	}
	for i, elem := range got.Elems {
		if j := formerIndex(want.Elems, got.Elems, i); j < len(want.Elems) {
			updated.Elems[i] = updatedReply(want.Elems[j], elem, compare)
		}
	}
	return updated
}

// formerIndex returns the index in want of got[i], or len(want) for the value of a new field.
func formerIndex(want, got []resp.Value, i int) int {
	if len(want) == len(got) || i%2 == 0 || got[i-1].Kind != '$' {
		return i
	}
	for j := 0; j < len(want); j += 2 {
		if string(want[j].Text) == string(got[i-1].Text) {
			return j + 1
		}
	}
	return len(want)
}

// rewriteReply replaces the reply of a step in its file.
func rewriteReply(path string, s *step, reply string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n")
	at := s.line - 1
	if s.kind == '>' {
		at++
	}
	lines[at] = strings.TrimSuffix(lines[at], s.reply) + reply
	return os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o644)
}

func TestUpdateKeepsPlaceholders(t *testing.T) {
	const before = `@streamd-only a test
> XADD s * new 1 a 2 b 3
"<A>"
> XRANGE s - +
*1[*2["<A>", %2{"a": <ms>, "b": "old"}]]
2>> XLEN s
2< :7
`
	path := filepath.Join(t.TempDir(), "old.txt")
	if err := os.WriteFile(path, []byte(before), 0o600); err != nil {
		t.Fatal(err)
	}
	p := kit.StartStreamd(t, kit.Binary)
	play(t, stage{dial: p.Client, update: true}, kit.Must[dialogue](t)(readDialogue(path)))

	want := strings.NewReplacer(`%2{`, `%3{"new": "1", `, `"old"`, `"3"`, ":7", ":1").Replace(before)
	if got := kit.ReadText(t, path); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
