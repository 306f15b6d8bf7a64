package protocol

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	spec "github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/inprocess"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// stage is where a dialogue is played.
type stage struct {
	dial    func() *kit.Client
	pick    func() *kit.Process   // of several nodes the one that a dialogue is played at; nil: dial says
	leader  func() *kit.Process   // the node that gets forwarded commands; nil unless forward is set
	restart func(flags ...string) // nil: never between steps; flags stand for what CONFIG SET changed
	version string                // of a real Redis; "" streamd
	cluster bool                  // of several nodes
	forward bool                  // at a node that forwards
	update  bool                  // replies that differ are written to the transcripts of our own commands
	clock   *pausingClock         // of the server; nil: the real one

	balanced []string // the addresses from a balancer to the leader; nil: there is no balancer
}

// omits reports whether a step is not for this stage.
func (st stage) omits(s step) bool {
	if st.version != "" {
		return older(st.version, s.since) || s.until != "" && !older(st.version, s.until)
	}
	if st.balanced != nil {
		return s.alone || ownClusterCommand.MatchString(strings.Join(s.words, " "))
	}
	return st.cluster && s.alone || st.forward && s.leader
}

// TestTranscriptMemory plays every transcript on a server inside the test's process that keeps no log, with one event loop and
// with three, and with one that waits for sockets as on other systems than Linux.
func TestTranscriptMemory(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	for name, tt := range map[string]struct {
		loops   int
		environ []string
	}{
		"loops=1": {loops: 1}, "loops=3": {loops: 3}, "portable": {loops: 1, environ: []string{settings.PollerVariable + "=portable"}},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "loops=1" {
				suite.VeryLong(t, "TestTranscriptSocket has one loop too")
			}
			t.Parallel()
			playAll(t, stage{dial: serveHere(t, tt.loops, tt.environ...).Client})
		})
	}
}

// serveHere runs a server in this process that writes nothing.
func serveHere(t *testing.T, loops int, lines ...string) *kit.Process {
	lines = append([]string{"appendonly no", "save ", "enable-debug-command yes"}, lines...)
	s := inprocess.Start(t, server.Options{Loops: loops}, lines...)
	return &kit.Process{T: t, Sock: s.Socket, Log: s.Log}
}

// TestTranscriptSocket plays every transcript on a server process.
func TestTranscriptSocket(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	playAll(t, stage{dial: p.Client, update: *update})
}

// TestTranscriptRestart plays every transcript with a kill -9 and a restart before any step that allows it.
// CI takes every fourth of these steps.
func TestTranscriptRestart(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	for _, d := range readDialogues(t) {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			p := kit.StartStreamd(t, kit.PlainBinary) // of its own, whose log is short
			play(t, stage{dial: p.Client, restart: p.Restart}, d)
		})
	}
}

// TestTranscriptRedis plays every transcript on a real Redis, as far as its release goes.
func TestTranscriptRedis(t *testing.T) {
	t.Parallel()
	kit.EachRedis(t, func(t *testing.T, path string) {
		p := kit.StartRedisAt(t, path)
		info := string(p.Client().Do("INFO", "server").Text)
		_, rest, _ := strings.Cut(info, "redis_version:")
		version, _, _ := strings.Cut(rest, "\r\n")
		playAll(t, stage{dial: p.Client, version: version})
	})
}

// TestEveryCommandHasATranscript refuses a row of the command table that no transcript uses.
func TestEveryCommandHasATranscript(t *testing.T) {
	used := map[string]bool{}
	for _, d := range readDialogues(t) {
		for _, s := range d.steps {
			if len(s.words) > 0 {
				used[strings.ToLower(s.words[0])] = true
			}
			if len(s.words) > 1 {
				used[strings.ToLower(s.words[0]+"|"+s.words[1])] = true
			}
		}
	}
	c := kit.StartStreamd(t, kit.PlainBinary).Client()
	var names []string
	var collect func(v resp.Value)
	collect = func(v resp.Value) {
		names = append(names, string(v.Elems[0].Text))
		for _, sub := range v.Elems[9].Elems {
			collect(sub)
		}
	}
	for _, row := range c.Do("COMMAND").Elems {
		collect(row)
	}
	slices.Sort(names)
	for _, name := range names {
		if !used[name] {
			t.Errorf("no transcript uses %s", name)
		}
	}
}

// TestEveryOptionHasATranscript refuses a word of a command's grammar that no transcript of the command uses: who adds an option shows it.
func TestEveryOptionHasATranscript(t *testing.T) {
	used := map[string]bool{}
	for _, d := range readDialogues(t) {
		for _, s := range d.steps {
			if len(s.words) == 0 {
				continue
			}
			row, err := kit.Commands.Find(kit.ToArgs(s.words))
			if err != nil && row == nil {
				continue
			}
			for _, word := range s.words {
				used[row.Name+" "+strings.ToUpper(word)] = true
			}
		}
	}
	for _, row := range kit.Commands.Specs() {
		for _, option := range optionWord.FindAllString(row.Args, -1) {
			if !used[row.Name+" "+option] {
				t.Errorf("no transcript uses %s with %s", row.Name, option)
			}
		}
	}
}

// optionWord is a word of a grammar that stands for itself.
var optionWord = regexp.MustCompile(`\b[A-Z][A-Z0-9]+(-[A-Z0-9]+)*\b`)

func playAll(t *testing.T, st stage) {
	for _, d := range readDialogues(t) {
		t.Run(d.name, func(t *testing.T) {
			if st.version != "" && (d.streamdOnly || older(st.version, d.since)) {
				return
			}
			if st.cluster && d.alone || st.forward && d.leader {
				return
			}
			play(t, st, d)
		})
	}
}

// older tells whether release a comes before b; "" is before all.
func older(a, b string) bool {
	if b == "" {
		return false
	}
	x, y := numbers(a), numbers(b)
	return slices.Compare(x[:2], y[:2]) < 0
}

func numbers(version string) [2]int {
	var n [2]int
	for i, part := range strings.SplitN(version, ".", 3) {
		if i < 2 {
			n[i], _ = strconv.Atoi(part)
		}
	}
	return n
}

func play(t *testing.T, st stage, d dialogue) {
	if st.pick != nil {
		st.dial = st.pick().Client
	}
	p := player{t: t, st: st, d: d, captured: map[string]string{}, clients: map[int]*kit.Client{}, resp3: map[int]bool{},
		unheard: map[int]bool{}, inTransaction: map[int]string{}}
	defer p.closeAll()
	p.client(1).Do("FLUSHALL")
	if st.forward {
		p.hearAll()
	}
	changes := 0
	for steps := slices.DeleteFunc(slices.Clone(d.steps), st.omits); len(steps) > 0; {
		s := &steps[0]
		if st.restart != nil && s.restart && s.kind == '>' && p.changed && len(p.unheard) == 0 && len(p.inTransaction) == 0 {
			if changes++; changes%suite.Scale(4, 4, 1) == 0 {
				p.closeAll()
				st.restart(p.flags...)
			}
			p.changed = false
		}
		n := 1
		if s.within == nil {
			p.report(s, p.step(s))
		} else {
			for n < len(steps) && steps[n].within == s.within {
				n++
			}
			p.within(steps[:n])
		}
		steps = steps[n:]
		if st.forward && changesUsers.MatchString(strings.Join(s.words, " ")) {
			p.awaitUsers()
		}
	}
}

// report fails the test at the first wrong step. The dialogue goes on, because its last steps remove
// its policies, users and settings.
func (p *player) report(s *step, err error) {
	if err != nil && !p.t.Failed() {
		p.t.Errorf("%s.txt:%d: %s: %v", p.d.name, s.line, strings.Join(s.words, " "), err)
	}
}

var changesUsers = regexp.MustCompile(`(?i)^ACL (SETUSER|DELUSER) `)

// awaitUsers waits until the leader has the same users as the node that forwards. A change of users
// is answered before all other nodes have it, and the leader checks the rights of forwarded commands.
func (p *player) awaitUsers() {
	here, leader := p.st.dial(), p.st.leader().Client()
	defer func() { _, _ = here.Conn.Close(), leader.Conn.Close() }()
	kit.Until(p.t, "the leader has the changed users", func() bool {
		return here.Do("ACL", "LIST").String() == leader.Do("ACL", "LIST").String()
	})
}

// hearAll waits until the node has heard all that the leader has published, and done all that it has logged: what an earlier dialogue did
// would reach the subscribers of this one otherwise.
func (p *player) hearAll() {
	reader := p.st.dial()
	defer func() { _ = reader.Conn.Close() }()
	reader.Do("READONLY")
	for _, command := range [][]string{{"SET", p.d.name, "here"}, {"DEL", p.d.name}} {
		p.client(1).Do(command...)
		want := ":0"
		if command[0] == "SET" {
			want = ":1"
		}
		kit.Until(p.t, "the node does what is logged", func() bool { return reader.Do("EXISTS", p.d.name).String() == want })
	}
	listener := p.st.dial()
	defer func() { _ = listener.Conn.Close() }()
	listener.Do("SUBSCRIBE", p.d.name)
	p.client(1).Do("EVAL", "return redis.call('PUBLISH', ARGV[1], 'begin')", "1", "at-the-leader", p.d.name)
	listener.Read()
}

type player struct {
	t        *testing.T
	st       stage
	d        dialogue
	captured map[string]string
	clients  map[int]*kit.Client
	resp3    map[int]bool // clients that said HELLO 3
	flags    []string     // what CONFIG SET changed, as flags of the next start
	changed  bool         // something may have, since the last restart
	unheard  map[int]bool // clients whose last command may not have been carried out yet: they read nothing since

	inTransaction map[int]string // MULTI or WATCH, for each client whose transaction a restart would end
}

// onlyReads tells whether the command of a step that got a reply changed nothing, for sure.
func onlyReads(s *step, got resp.Value) bool {
	if s.kind != '>' {
		return false
	}
	c, err := kit.Commands.Find(kit.ToArgs(s.words))
	return err != nil || c.Flags&spec.ReadOnly != 0 || got.Kind == '-' && c.Flags&spec.Write != 0
}

func (p *player) client(n int) *kit.Client {
	if p.clients[n] == nil {
		p.clients[n] = p.st.dial()
	}
	return p.clients[n]
}

func (p *player) closeAll() {
	for n, c := range p.clients {
		c.HangUp()
		delete(p.clients, n)
	}
	clear(p.resp3)
	p.awaitPassage()
}

func (p *player) step(s *step) error {
	p.st.clock.beforeStep()
	switch s.kind {
	case 'w':
		p.changed = true // keys expire
		wait(time.Duration(s.waitMS) * time.Millisecond)
		return nil
	case '!':
		p.client(s.client).HangUp()
		delete(p.clients, s.client)
		delete(p.resp3, s.client)
		delete(p.inTransaction, s.client)
		p.awaitPassage()
		return nil
	}
	c := p.client(s.client)
	c.T = p.t
	if s.kind != '<' {
		words := make([]string, len(s.words))
		for i, word := range s.words {
			words[i] = p.substitute(word)
		}
		c.Send(words...)
		p.noteTransaction(s.client, strings.ToUpper(words[0]))
	}
	if s.kind == 's' {
		p.changed = true
		p.unheard[s.client] = true
		p.awaitPassage()
		if p.st.version != "" {
			return c.Arrived() // Redis has one loop, and would spend CLIENT REPLY SKIP on an empty line
		}
		return c.Executed()
	}
	if s.reply == "(nothing)" {
		return c.Silent()
	}
	reply := s.reply
	if p.st.cluster {
		reply = strings.NewReplacer(`"mode", "standalone"`, `"mode", "cluster"`, `"mode": "standalone"`, `"mode": "cluster"`).Replace(reply)
	}
	if p.st.forward {
		reply = strings.NewReplacer(`"role", "master"`, `"role", "replica"`, `"role": "master"`, `"role": "replica"`).Replace(reply)
	}
	if s.cluster != "" && (p.st.cluster || p.st.balanced != nil && differsWhenBalanced.MatchString(strings.Join(s.words, " "))) {
		reply = s.cluster
	}
	if p.st.forward && s.forward != "" {
		reply = s.forward
	}
	want, err := resp.ParseReply(reply)
	if err != nil {
		return fmt.Errorf("the expected reply %s: %w", s.reply, err)
	}
	got := c.Read()
	delete(p.unheard, s.client)
	p.changed = p.changed || !onlyReads(s, got)
	if len(s.words) > 0 && got.Kind != '-' {
		switch words := strings.ToUpper(strings.Join(s.words, " ")); {
		case strings.HasPrefix(words, "HELLO 3"):
			p.resp3[s.client] = true
		case strings.HasPrefix(words, "HELLO 2"), words == "RESET":
			p.resp3[s.client] = false
		case strings.HasPrefix(words, "CONFIG SET"):
			for i := 2; i+1 < len(s.words); i += 2 {
				p.flags = append(p.flags, "--"+s.words[i], s.words[i+1])
			}
		}
	}
	if len(s.words) > 0 && s.words[0] == "TTL" && tookSeconds(want, got) {
		return nil
	}
	compare := func(want, got resp.Value) error { return resp.Compare(want, got, p.resp3[s.client], p.captured) }
	err = compare(want, got)
	if err != nil && p.st.update && p.d.streamdOnly && s.within == nil {
		return rewriteReply(p.d.path, s, updatedReply(want, got, compare).String())
	}
	return err
}

// noteTransaction notes whether a client is within a transaction after a command.
func (p *player) noteTransaction(client int, command string) {
	queued := p.inTransaction[client] == "MULTI"
	switch {
	case command == "MULTI", command == "WATCH" && !queued:
		p.inTransaction[client] = command
	case command == "EXEC", command == "DISCARD", command == "RESET", command == "UNWATCH" && !queued:
		delete(p.inTransaction, client)
	}
}

// tookSeconds tells whether a TTL is lower than it should be by the seconds that restarts, or a busy machine, have taken.
func tookSeconds(want, got resp.Value) bool {
	w, _ := want.Int()
	g, ok := got.Int()
	return ok && w >= 100 && g <= w && g >= w-10
}

// substitute puts captured values in the place of their names.
func (p *player) substitute(word string) string {
	for name, value := range p.captured {
		word = strings.ReplaceAll(word, "<"+name+">", value)
	}
	return word
}

// TestTranscriptTLS plays every transcript over TLS.
func TestTranscriptTLS(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	certs := kit.NewCertificates(t, "alice")
	addr := kit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	serveHere(t, 2, append(certs.Server(port), "unixsocket ")...)
	playAll(t, stage{dial: func() *kit.Client { return certs.Dial(addr, "alice") }})
}
