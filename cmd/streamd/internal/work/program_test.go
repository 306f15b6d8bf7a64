package work

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/queue"
)

func TestProgramErrors(t *testing.T) {
	for script, want := range map[string]string{
		`exit 0`:                         "", // without reading its input
		`test $(wc -c) = 1048576`:        "",
		`exit 3`:                         "exit status 3",
		`echo no bank >&2; exit 1`:       "no bank",
		`echo last >&2; kill -s KILL $$`: "signal: killed\nlast",
		`yes 123456 | head -n 1000000 >&2; echo end >&2; exit 1`: strings.Repeat("123456\n", 570) + "end",
		`yes | tr -d '\n' | head -c 99999 >&2; exit 1`:           strings.Repeat("y", maxStderrBytes),
	} {
		p := Program{Args: []string{"sh", "-c", script}, Stderr: io.Discard}
		got := ""
		if err := p.run(t.Context(), make([]byte, 1<<20)); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

// TestChildrenEnd reads a pipe to its end, which comes when the last child has ended.
func TestChildrenEnd(t *testing.T) {
	for script, cancelled := range map[string]bool{
		`sleep 900 & echo`:                           false,
		`trap 'exit 0' TERM; sleep 900 & echo; wait`: true,
	} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() {
			ended <- (&Program{Args: []string{"sh", "-c", script}, Stdout: w, Stderr: io.Discard}).run(ctx, nil)
			_ = w.Close()
		}()
		if _, err := r.Read(make([]byte, 1)); err != nil || cancelled {
			cancel()
		}
		_, _ = io.Copy(io.Discard, r)
		if err := <-ended; (err != nil) != cancelled {
			t.Errorf("%s: %v", script, err)
		}
		cancel()
		_ = r.Close()
	}
}

func TestInput(t *testing.T) {
	got := input(&queue.Message{ID: "1-2", Attempt: 3, Fields: queue.Fields{"b": "\xff", "a": "$(x)\n"}}, false)
	if want := `{"id":"1-2","fields":{"a":"$(x)\n","b":{"base64":"/w=="}},"attempt":3}` + "\n"; string(got) != want {
		t.Errorf("got %swant %s", got, want)
	}
}

func TestSuspects(t *testing.T) {
	// A letter is a message that ends with 127, and a dot is another run.
	for runs, want := range map[string]verdict{
		"a":                      undecided,
		".a":                     undecided,
		"aaaaaaaaaaaa":           stillUndecided,
		".aba":                   stillUndecided, // the program may have broken
		"a.a":                    blameMessage,
		".aa":                    blameMessage,
		"abcde.fghij.abcdefghij": blameMessage,
		".abcdefghij":            blameProgram,
	} {
		var s suspects
		var got verdict
		for _, name := range runs {
			s.begin()
			if name == '.' {
				s.ran("good")
			} else {
				got = s.couldNotRun(string(name))
			}
		}
		if got != want {
			t.Errorf("%s: got verdict %d, want %d", runs, got, want)
		}
	}
}

func TestSignalToAllProcesses(t *testing.T) {
	stopped := make(chan struct{})
	close(stopped)
	for _, c := range []struct {
		script   string
		stopping chan struct{}
		done     bool
	}{
		{`trap 'exit 0' TERM; kill 0; sleep 900`, stopped, false},
		{`trap 'exit 65' TERM; sleep 0.1; kill 0; sleep 900`, stopped, false},
		{`trap '' TERM; kill 0`, nil, true},
		{`exit 0`, stopped, true},
	} {
		p := Program{Args: []string{"sh", "-c", c.script}, Stderr: io.Discard, stopping: c.stopping}
		err := p.run(t.Context(), nil)
		if (err == nil) != c.done || err != nil && !strings.Contains(err.Error(), "SIGTERM reached") {
			t.Errorf("%s: %v", c.script, err)
		}
	}
}

func TestWithoutPasswords(t *testing.T) {
	if got := WithoutPasswords([]string{"STREAMD_URL=h:1,password=hush"}); strings.Contains(got[0], "hush") {
		t.Error(got)
	}
	got := WithoutPasswords(strings.Fields(`REDISCLI_AUTH=x STREAMD_REQUIREPASS=x STREAMD_MASTERAUTH=x USER=ann
STREAMD_PORT=1 STREAMD_URL=rediss://ann:x@host:1/2 STREAMD_URL=redis://x@host STREAMD_URL=ann:x@host`))
	if strings.Join(got, " ") != "USER=ann STREAMD_PORT=1 STREAMD_URL=rediss://host:1/2 STREAMD_URL=redis://host" {
		t.Error(got)
	}
}
