package protocol

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
)

// A dialogue is a transcript file, read into steps:
//
//	> COMMAND      client 1 sends and reads one reply, which the next line shows
//	2> COMMAND     client 2
//	2>> COMMAND    client 2 sends and does not wait
//	2< reply       client 2 reads; (nothing): nothing comes
//	2! close       client 2 hangs up
//	@wait 100      milliseconds
//	@within 400    the replies up to @end hold only for so many milliseconds; a wrong one after that
//	               time plays these steps again, so they must be repeatable
//	@since 7.2     the next exchange needs this release, when a real Redis is asked; @since-all for the whole file
//	@until 8.8     from this release on Redis answers the next exchange differently: see docs/compatibility.md
//	@streamd-only reason    not for a real Redis
//	@alone reason  the next exchange is about one machine alone; @alone-all for the whole file
//	@leader reason the next exchange is about the node that carries commands out, not one that forwards them; @leader-all
//	@forwarded REPLY        what a node that forwards answers to the next command instead
//	@in-cluster REPLY       what a cluster answers to the next command instead
//	@norestart     the connections or the process have a state from here on that a restart would lose; @restart-ok ends that
//
// A transaction needs no @norestart: the player makes no restart between WATCH or MULTI and its end.
type dialogue struct {
	name, path  string
	since       string // "" any
	streamdOnly bool
	alone       bool
	leader      bool
	steps       []step
}

type step struct {
	line    int
	kind    byte // '>' command and reply, 's' send only, '<' read only, '!' close, 'w' wait
	client  int
	words   []string
	reply   string // "(nothing)" for silence
	cluster string // that of a cluster, "" the same
	forward string // that of a node that forwards, "" the same
	alone   bool   // not for a cluster
	leader  bool   // not for a node that forwards
	since   string
	until   string
	waitMS  int
	restart bool       // a restart before this step loses nothing that the dialogue relies on
	within  *timeLimit // shared by the steps of one @within; nil outside
}

type timeLimit struct{ limit time.Duration }

func readDialogues(t *testing.T) []dialogue {
	t.Helper()
	files, err := filepath.Glob("../testdata/transcripts/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	var all []dialogue
	for _, path := range files {
		d, err := readDialogue(path)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		all = append(all, d)
	}
	return all
}

func readDialogue(path string) (dialogue, error) {
	f, err := os.Open(path)
	if err != nil {
		return dialogue{}, err
	}
	defer f.Close()
	d := dialogue{name: strings.TrimSuffix(filepath.Base(path), ".txt"), path: path}
	p := dialogueParser{d: &d, restart: true}
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		p.n++
		if err := p.line(lines.Text()); err != nil {
			return d, fmt.Errorf("line %d: %w", p.n, err)
		}
	}
	if p.open != nil {
		return d, fmt.Errorf("line %d: a command without its reply", p.open.line)
	}
	if p.within != nil {
		return d, errors.New("@within without @end")
	}
	return d, lines.Err()
}

type dialogueParser struct {
	d       *dialogue
	n       int
	open    *step // waits for its reply line
	since   string
	until   string
	cluster string
	forward string
	alone   bool
	leader  bool
	restart bool
	within  *timeLimit
}

func (p *dialogueParser) line(text string) error {
	if p.open != nil {
		p.open.reply = text
		p.add(*p.open)
		p.open = nil
		return nil
	}
	switch {
	case strings.TrimSpace(text) == "" || text[0] == '#':
		return nil
	case text[0] == '@':
		return p.directive(text[1:])
	}
	s := step{line: p.n, client: 1, since: p.since, cluster: p.cluster, forward: p.forward, alone: p.alone, leader: p.leader, restart: p.restart}
	if text[0] >= '1' && text[0] <= '9' {
		s.client, text = int(text[0]-'0'), text[1:]
	}
	mark, rest, _ := strings.Cut(text, " ")
	switch mark {
	case ">":
		s.kind, s.words = '>', split(rest)
		p.open = &s
		return nil
	case ">>":
		s.kind, s.words = 's', split(rest)
	case "<":
		s.kind, s.reply = '<', rest
	case "!":
		s.kind = '!'
	default:
		return fmt.Errorf("%q is neither a command nor a directive", text)
	}
	p.add(s)
	return nil
}

func (p *dialogueParser) add(s step) {
	s.within = p.within
	s.until = p.until
	p.until = ""
	p.d.steps = append(p.d.steps, s)
	p.since, p.cluster, p.forward, p.alone, p.leader = "", "", "", false, false
}

func (p *dialogueParser) directive(text string) error {
	name, value, _ := strings.Cut(text, " ")
	switch name {
	case "since":
		p.since = value
	case "until":
		p.until = value
	case "since-all":
		p.d.since = value
	case "streamd-only":
		p.d.streamdOnly = true
	case "alone":
		p.alone = true
	case "alone-all":
		p.d.alone = true
	case "leader":
		p.leader = true
	case "leader-all":
		p.d.leader = true
	case "in-cluster":
		p.cluster = value
	case "forwarded":
		p.forward = value
	case "norestart":
		p.restart = false
	case "restart-ok":
		p.restart = true
	case "within":
		ms, err := strconv.Atoi(value)
		p.within = &timeLimit{time.Duration(ms) * time.Millisecond}
		return err
	case "end":
		p.within = nil
	case "wait":
		ms, err := strconv.Atoi(value)
		p.add(step{line: p.n, kind: 'w', waitMS: ms, restart: p.restart})
		return err
	default:
		return fmt.Errorf("unknown directive %q", name)
	}
	return nil
}

// split reads the words of an inline command.
func split(text string) []string {
	var p resp.Parser
	args, _, err := p.Parse([]byte(text+"\r\n"), &resp.Limits{MaxBulk: 1 << 29, MaxArgs: 1 << 20})
	if err != nil {
		panic(fmt.Sprintf("%q: %v", text, err))
	}
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = string(arg)
	}
	return words
}
