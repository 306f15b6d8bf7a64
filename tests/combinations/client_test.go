package combinations

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

// client is a connection without a socket.
type client struct {
	node    *node
	session *session.Session
	resumed chan struct{}
	last    []string // the last command
	input   bytes.Reader
	replies *resp.Reader          // of input
	parsed  map[string]resp.Value // earlier replies: most come again at each step
}

func (n *node) connect(db int) *client {
	c := &client{node: n, resumed: make(chan struct{}, 1), parsed: map[string]resp.Value{}}
	c.session, c.replies = &session.Session{Conn: c, Local: true}, resp.NewReader(&c.input)
	n.round(func() { n.sessions.Join(c.session) })
	c.do("SELECT", itoa(int64(db)))
	return c
}

func (*client) Flush()                   {}
func (*client) Close(why string, _ bool) { fail("the server closes a connection", "%s", why) }
func (*client) RemoteAddr() string       { return "127.0.0.1:5000" }
func (*client) LocalAddr() string        { return "127.0.0.1:6379" }
func (*client) FD() int                  { return 0 }
func (*client) Buffers() session.Buffers { return session.Buffers{} }
func (*client) Room() []byte             { return nil }

func (c *client) Resume() {
	select {
	case c.resumed <- struct{}{}:
	default:
	}
}

// send sends a command. It waits for the reply unless the command blocks.
func (c *client) send(args []string) {
	n := c.node
	c.last = args
	for range 1000 {
		if len(c.resumed) > 0 {
			<-c.resumed
		}
		var outcome executor.Outcome
		n.round(func() { outcome = n.ex.Execute(c.session, toBytes(args)) })
		switch {
		case outcome == executor.Again && c.session.Task.Loads() && len(c.resumed) > 0:
			continue
		case outcome == executor.Again:
			n.tick()
			continue
		case outcome != executor.Parked:
		case n.shards > 1 && specOf(args).Cluster != nil:
			<-c.resumed // another goroutine asks the meta group
			n.publish()
		default:
			n.tick() // a long command runs in pieces
		}
		return
	}
	fail("a command is put off for ever", "%q", args)
}

// reply takes the reply to the last command, if it has come.
func (c *client) reply() (v resp.Value, ok bool) {
	c.node.ex.Lock() // another goroutine answers some commands, such as XIMPORT OPEN
	defer c.node.ex.Unlock()
	s := c.session
	if len(s.W.Buf) == 0 {
		return v, false
	}
	if v, ok = c.parsed[string(s.W.Buf)]; !ok {
		var err error
		c.input.Reset(s.W.Buf)
		if v, err = c.replies.Read(); err != nil || c.input.Len()+c.replies.Buffered() > 0 {
			fail("a reply is malformed", "%q answers %q", c.last, s.W.Buf)
		}
		c.parsed[string(s.W.Buf)] = v
	}
	s.W.Buf, s.Answers, s.ReplySpans = s.W.Buf[:0], 0, s.ReplySpans[:0]
	return v, true
}

// do returns the reply to a command that does not block.
func (c *client) do(args ...string) resp.Value {
	c.send(args)
	v, ok := c.reply()
	if !ok {
		fail("a command gets no reply", "%q", args)
	}
	return v
}

// transaction returns the reply of EXEC.
func (c *client) transaction(commands [][]string) resp.Value {
	c.do("MULTI")
	for _, args := range commands {
		c.do(args...)
	}
	return c.do("EXEC")
}

// runAll is a script that runs the commands in ARGV, each of which ends with a semicolon.
const runAll = `
local replies, from = {}, 1
for i, word in ipairs(ARGV) do
	if word == ';' then
		replies[#replies+1] = redis.pcall(unpack(ARGV, from, i-1))
		from = i+1
	end
end
return replies`

// script runs commands in a script that declares only their first keys.
func (c *client) script(commands [][]string, declared int64) resp.Value {
	var keys, words []string
	for _, args := range commands {
		keys, words = append(keys, keysOf(args)...), append(append(words, args...), ";")
	}
	declared = min(declared, int64(len(keys)))
	return c.do(slices.Concat([]string{"EVAL", runAll, itoa(declared)}, keys[:declared], words)...)
}

// specOf returns the row of a command, nil if its name or the number of its arguments is wrong.
func specOf(args []string) *command.Spec {
	spec, err := table.Find(toBytes(args))
	if err != nil || !spec.ArityOK(len(args)) {
		return nil
	}
	return spec
}

func keysOf(args []string) (keys []string) {
	if spec := specOf(args); spec != nil {
		found, _ := spec.KeysOf(toBytes(args), nil)
		for _, key := range found {
			keys = append(keys, string(key))
		}
	}
	return keys
}

func toBytes(args []string) [][]byte {
	list := make([][]byte, len(args))
	for i, arg := range args {
		list[i] = []byte(arg)
	}
	return list
}

func text(v resp.Value) string { return string(v.Text) }

func number(v resp.Value) int64 {
	n, _ := v.Int()
	return n
}

func texts(v resp.Value) []string {
	list := make([]string, len(v.Elems))
	for i := range v.Elems {
		list[i] = text(v.Elems[i])
	}
	return list
}

// member returns a value from a reply of names and values.
func member(v resp.Value, name string) resp.Value {
	for i := 0; i+1 < len(v.Elems); i += 2 {
		if string(v.Elems[i].Text) == name {
			return v.Elems[i+1]
		}
	}
	return resp.Value{}
}

// after returns the word that follows token, "" if there is none.
func after(words []string, token string) string {
	if i := slices.Index(words, token); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
}
