package executor_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/suite"
)

// FuzzSessions gives arbitrary bytes to three clients: "client (1 byte), length (2 bytes), bytes" again and again, each a
// millisecond after the one before; in the place of a client, tellTopology has the node learn another topology. Whatever they
// are, replies are well formed, each command gets one, and the log replays to the live state.
func FuzzSessions(f *testing.F) {
	paths, _ := filepath.Glob("../../tests/integration/testdata/transcripts/*.txt")
	if len(paths) == 0 {
		f.Fatal("no transcripts")
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(script(string(text)))
	}
	for i, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		data := script(string(text))
		half := middle(data)
		f.Add(slices.Concat([]byte{tellTopology, byte(i), 0}, data[:half], []byte{tellTopology, byte(i / 6), 0}, data[half:]))
	}
	topologies := []*session.Topology{
		cluster(f, self), cluster(f, self, second), cluster(f, second), cluster(f, self, -1), cluster(f, -2, self), nil,
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		r := newRig(t, "enable-debug-command", "no")
		r.node.Actions = newOffice() // which never does what it is asked
		names := []string{"1", "2", "3"}
		for _, name := range names {
			r.client(name).executed = r.client(name).checkAnswer
		}
		for len(data) > 3 {
			if data[0] == tellTopology {
				r.topology(topologies[int(data[1])%len(topologies)])
				data = data[3:]
				continue
			}
			n := min(int(data[1])<<8|int(data[2]), len(data)-3)
			r.client(names[int(data[0])%3]).send(data[3 : 3+n])
			data = data[3+n:]
			r.tick(1)
			r.endRound()
		}
		r.tick(200)
		for _, name := range names {
			c := r.client(name)
			c.ended = true
			r.ex.Lock() // what is done aside answers when it is ready
			c.heard()
			r.ex.Unlock()
		}
		r.tick(1100)
		left := func() bool { // a MIGRATE has a client of its own for as long as it takes to end
			r.ex.Lock()
			defer r.ex.Unlock()
			return r.node.Clients.Count() != 0 || r.node.PubSub.Len(0) != 0 || r.node.Watches.Keys() != 0
		}
		for end := time.Now().Add(suite.Timeout); left(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("something is left of clients that are gone")
			}
		}
		r.checkReplay()
	})
}

// tellTopology stands where FuzzSessions reads a client.
const tellTopology = 0xF0

// middle returns where a command near the middle of a script begins.
func middle(data []byte) (at int) {
	for at < len(data)/2 {
		at += 3 + int(data[at+1])<<8 + int(data[at+2])
	}
	return at
}

// script turns the commands of a transcript into input of FuzzSessions.
func script(text string) (data []byte) {
	for _, line := range strings.Split(text, "\n") {
		client := byte(0)
		if line != "" && line[0] >= '1' && line[0] <= '9' {
			client, line = line[0]-'1', line[1:]
		}
		line, ok := strings.CutPrefix(line, ">")
		if !ok {
			continue
		}
		line = strings.TrimLeft(line, "> ") + "\r\n"
		data = append(data, client, byte(len(line)>>8), byte(len(line)))
		data = append(data, line...)
	}
	return data
}

// checkAnswer fails unless a command got exactly one answer, where nothing else can be among it.
func (f *fake) checkAnswer(args [][]byte, out executor.Outcome, answer []byte) {
	n := 0
	for in := resp.NewReader(bytes.NewReader(answer)); ; n++ {
		if _, err := in.Read(); err == io.EOF {
			break
		} else if err != nil {
			f.r.t.Fatalf("%q answered %q: %v", args, answer, err)
		}
	}
	s, want := f.s, 1
	if out == executor.Parked || out == executor.Again {
		want = 0
	}
	silent := s.Skipping || s.ReplyOff || s.Monitor || s.Track.On() || s.Subs.Count() > 0 || s.CloseAfter || f.r.exited
	if !silent && !manyAnswers(s.LastCommand) && n != want {
		f.r.t.Fatalf("%q answered %q: %d answers, want %d", args, answer, n, want)
	}
}

// manyAnswers tells of commands that are answered once for each argument, or of which a transaction may be full.
func manyAnswers(name string) bool {
	return strings.HasSuffix(name, "subscribe") || name == "exec" || name == "client|reply" || name == "reset"
}
