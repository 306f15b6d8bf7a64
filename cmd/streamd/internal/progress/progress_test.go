package progress

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestProgressLine(t *testing.T) {
	for _, tt := range []struct {
		unit        string
		done, total int64
		want        string
	}{
		{"bundles", 20, 100, "copied 20 of 100 bundles in 10s, 40s left"},
		{Bytes, 0, 1, "copied 0 of 1 MiB in 10s"},
		{Bytes, 3 << 20, 0, "copied 3 MiB in 10s"},
	} {
		if got := Text("copied", tt.unit, tt.done, tt.total, 10*time.Second); got != tt.want {
			t.Errorf("%q, want %q", got, tt.want)
		}
	}
}

func TestOutputDoesNotRunIntoTheLine(t *testing.T) {
	var out strings.Builder
	for l, want := range map[*Line]string{
		{w: &out, live: true}: erase + "half\r" + erase + "note\n",
		New(&out, &out):       "half\nnote\n",
		New(&out, nil):        "note\n",
		nil:                   "note\n",
	} {
		out.Reset()
		l.Show("half")
		_, _ = fmt.Fprintln(l.Above(&out), "note")
		l.Clear()
		if out.String() != want {
			t.Errorf("%q, want %q", &out, want)
		}
	}
}
