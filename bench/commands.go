package bench

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
)

// commandKind describes the commands that queue libraries use on one key type.
type commandKind struct {
	name  string
	title string
	// request returns the i-th request of a connection. adds is the change in the number of
	// elements of key 0 if the reply is not empty.
	request func(i int, text string) (words []string, adds int64)
	filled  int // number of elements that key 0 has at the beginning
	size    string
}

// Numbers of keys and members over which the requests are spread.
const (
	hashKeys    = 1000
	hashFields  = 20
	manyMembers = 100_000
)

// commandKinds lists the kinds of the load "commands".
var commandKinds = []commandKind{
	{name: "list", title: "LPUSH, RPOP", filled: 1000, size: "LLEN", request: func(i int, text string) ([]string, int64) {
		if i%2 == 0 {
			return []string{"LPUSH", key(0), text}, 1
		}
		return []string{"RPOP", key(0)}, -1
	}},
	{name: "blmove", title: "BLMOVE", filled: manyMembers, size: "LLEN", request: func(i int, _ string) ([]string, int64) {
		if i%2 == 0 {
			return []string{"BLMOVE", key(0), key(1), "RIGHT", "LEFT", "0"}, -1
		}
		return []string{"BLMOVE", key(1), key(0), "RIGHT", "LEFT", "0"}, 1
	}},
	{name: "hash", title: "HSET, HGET, HINCRBY", request: func(i int, text string) ([]string, int64) {
		k, field := key(1+i/3%hashKeys), "f"+strconv.Itoa(i/3%hashFields)
		switch i % 3 {
		case 0:
			return []string{"HSET", k, field, text}, 0
		case 1:
			return []string{"HGET", k, field}, 0
		}
		return []string{"HINCRBY", k, "count", "1"}, 0
	}},
	{name: "set", title: "SADD, SPOP", filled: 1000, size: "SCARD", request: func(i int, text string) ([]string, int64) {
		if i%2 == 0 {
			return []string{"SADD", key(0), text}, 1
		}
		return []string{"SPOP", key(0)}, -1
	}},
	{name: "zset", title: "ZADD, ZRANGEBYSCORE, ZPOPMIN", filled: 1000, size: "ZCARD", request: func(i int, text string) ([]string, int64) {
		switch i % 3 {
		case 0:
			return []string{"ZADD", key(0), strconv.Itoa(i * 7919 % 1_000_003), text}, 1
		case 1:
			return []string{"ZRANGEBYSCORE", key(0), "-inf", "+inf", "LIMIT", "0", "1"}, 0
		}
		return []string{"ZPOPMIN", key(0)}, -1
	}},
}

// commandLoads returns the loads for key types other than streams.
func commandLoads() []Load {
	var names []string
	for _, k := range commandKinds {
		names = append(names, k.name)
	}
	return []Load{
		{
			Name: "commands", make: newCommands,
			Summary: "run the commands that queue libraries use on one data type: " + strings.Join(names, ", "),
			Details: `Each connection cycles through the commands of its kind: LPUSH and RPOP (list), BLMOVE there and
back (blmove), HSET, HGET and HINCRBY (hash), SADD and SPOP (set), ZADD, ZRANGEBYSCORE and ZPOPMIN
(zset). An op is a command. Latency is that of a pipeline.`,
			Kinds:   names,
			Uses:    []string{"conns", "pipeline", "shape", "kind"},
			Default: defaults(func(s *Spec) { s.Conns, s.Pipeline, s.Kind, s.Shape.Bytes = 50, 16, "list", 32 }),
		},
		{
			Name: "elements", make: newElements,
			Summary: "fill a list, hash, set or zset and measure the memory per element",
			Details: `Memory is the growth of the server's resident set once it has come to rest. Start the server anew for each run.`,
			Entries: "elements",
			Kinds:   []string{"list", "hash", "set", "zset"},
			Uses:    []string{"conns", "pipeline", "shape", "kind", "entries"},
			Default: defaults(func(s *Spec) { s.Conns, s.Pipeline, s.Kind, s.Shape.Bytes, s.Entries = 4, 128, "list", 16, 1_000_000 }),
		},
	}
}

// commands sends the requests of a kind in a closed loop.
type commands struct {
	job
	kind    commandKind
	changed int64 // change in the number of elements of key 0
}

func newCommands(j *job) (work, error) {
	i := slices.IndexFunc(commandKinds, func(k commandKind) bool { return k.name == j.spec.Kind })
	if i < 0 {
		return nil, fmt.Errorf("unknown kind %q: use list, blmove, hash, set or zset", j.spec.Kind)
	}
	return &commands{job: *j, kind: commandKinds[i]}, nil
}

func (c *commands) prepare() error {
	return addElements(c.admin, c.kind.name, c.kind.filled, c.spec.Shape)
}

func (c *commands) unfinished() string { return "" }

func (c *commands) scripts() []script {
	scripts := make([]script, c.spec.Conns)
	for i := range scripts {
		scripts[i] = newCommandConn(c, i)
	}
	return scripts
}

func (c *commands) verify(*Result) error {
	if c.kind.size == "" {
		return nil
	}
	n, err := c.admin.number(c.kind.size, key(0))
	if want := int64(c.kind.filled) + c.changed; err == nil && n != want {
		err = fmt.Errorf("%s is %d, but the replies add up to %d", c.kind.size, n, want)
	}
	return err
}

// commandConn is a connection that sends its ring of requests again and again, in batches.
type commandConn struct {
	link
	load *commands
	ring []byte
	at   []int   // where each request begins in ring; the last item is the end of ring
	adds []int64 // elements that each request adds to key 0, see commandKind.request
	turn int     // index in at of the request that the next reply answers
	left int     // replies of the batch that are still missing
	sent int64
}

// commandRing is the number of requests in a ring. It is a multiple of 2, of 3, and of the suite's
// pipeline lengths.
const commandRing = 6 * 128

func newCommandConn(load *commands, number int) *commandConn {
	c := &commandConn{load: load}
	m := &maker{load.spec.Shape, rand.New(rand.NewPCG(uint64(number), 5))}
	size := commandRing
	for size%load.spec.Pipeline != 0 {
		size += commandRing
	}
	for i := range size {
		words, adds := load.kind.request(i, string(m.value()))
		c.at, c.adds = append(c.at, len(c.ring)), append(c.adds, adds)
		c.ring = resp.AppendRequest(c.ring, words...)
	}
	c.at = append(c.at, len(c.ring))
	return c
}

func (c *commandConn) next(now int64) []byte {
	if c.load.meter.stopping {
		return nil
	}
	if c.turn == len(c.adds) {
		c.turn = 0
	}
	c.sent, c.left = now, c.load.spec.Pipeline
	return c.ring[c.at[c.turn]:c.at[c.turn+c.left]]
}

func (c *commandConn) hear(now int64, b []byte) (used int, answered bool, err error) {
	m := c.load.meter
	for c.left > 0 {
		n, something, err := skipReply(b[used:])
		if err != nil {
			return used, false, err
		}
		if n == 0 {
			return used, false, nil
		}
		if something { // false, for example, if the member to add exists already
			c.load.changed += c.adds[c.turn]
		}
		used += n
		c.left--
		c.turn++
		m.ops++
	}
	m.record(now - c.sent)
	return used, true, nil
}

// skipReply returns the length of the reply at the front of b, or 0 if the reply is incomplete. The
// result something is false if the reply is null, 0 or an empty array.
func skipReply(b []byte) (n int, something bool, err error) {
	for left := 1; left > 0; left-- {
		end := bytes.IndexByte(b[n:], '\n')
		if end < 0 {
			return 0, false, nil
		}
		line := b[n : n+end+1]
		n += len(line)
		if line[0] == '-' {
			return 0, false, unexpected(line, "no error")
		}
		size, ok := resp.ParseInt(bytes.TrimRight(line[1:], "\r\n"))
		if !ok && line[0] != '+' {
			return 0, false, unexpected(line, "a reply")
		}
		something = something || size > 0
		switch line[0] {
		case '$':
			if size >= 0 {
				n += int(size) + 2
			}
		case '*':
			left += max(int(size), 0)
		}
		if n > len(b) {
			return 0, false, nil
		}
	}
	return n, something, nil
}

// elements fills key 0 and measures how much memory that takes.
type elements struct {
	job
	maker  *maker
	before int64
	sent   int64 // number of elements that were sent
	total  int64 // number of elements that the server has confirmed
}

func newElements(j *job) (work, error) {
	if j.target.PID == 0 {
		return nil, errors.New("the server's process is not known: only servers on this machine can have their memory measured (see --pid)")
	}
	if insertCommand(j.spec.Kind) == "" {
		return nil, fmt.Errorf("unknown kind %q: use list, hash, set or zset", j.spec.Kind)
	}
	j.meter.measure, j.meter.warm = 0, 0
	return &elements{job: *j, maker: &maker{j.spec.Shape, rand.New(rand.NewPCG(7, 8))}}, nil
}

func (e *elements) prepare() (err error) {
	e.before, err = settledRSS(e.meter)
	return err
}

func (e *elements) unfinished() string { return "" }

func (e *elements) scripts() []script {
	scripts := make([]script, e.spec.Conns)
	for i := range scripts {
		scripts[i] = &elementConn{load: e}
	}
	return scripts
}

func (e *elements) verify(r *Result) error {
	filled, err := settledRSS(e.meter)
	r.BytesPerEntry = float64(filled-e.before) / float64(e.total)
	return err
}

// elementConn adds one element with each request.
type elementConn struct {
	link
	load *elements
	buf  []byte
	left int // replies of the batch that are still missing
	sent int64
}

func (c *elementConn) next(now int64) []byte {
	e := c.load
	c.sent, c.left, c.buf = now, int(min(int64(e.spec.Pipeline), e.spec.Entries-e.sent)), c.buf[:0]
	for range c.left {
		c.buf = resp.AppendRequest(c.buf, insertElements(e.spec.Kind, e.maker, int(e.sent), 1)...)
		e.sent++
	}
	return c.buf
}

func (c *elementConn) hear(now int64, b []byte) (used int, answered bool, err error) {
	e := c.load
	for ; c.left > 0; c.left-- {
		n, _, err := skipReply(b[used:])
		if err != nil || n == 0 {
			return used, false, err
		}
		used += n
		e.total++
		e.meter.ops++
	}
	e.meter.record(now - c.sent)
	if e.total >= e.spec.Entries {
		err = e.meter.finish(now)
	}
	return used, true, err
}

// insertCommand returns the command that adds elements to a key, "" for an unknown kind.
func insertCommand(kind string) string {
	return map[string]string{"list": "RPUSH", "blmove": "RPUSH", "hash": "HSET", "set": "SADD", "zset": "ZADD"}[kind]
}

// insertElements returns a command that adds n elements to key 0. The elements are numbered from
// first.
func insertElements(kind string, m *maker, first, n int) []string {
	words := []string{insertCommand(kind), key(0)}
	for i := range n {
		text := string(m.value())
		switch kind {
		case "hash":
			words = append(words, text, text)
		case "zset":
			words = append(words, strconv.Itoa((first+i)*7919%1_000_003), text)
		default:
			words = append(words, text)
		}
	}
	return words
}

// addElements adds count different elements to key 0, a thousand with each command.
func addElements(a *admin, kind string, count int, shape Shape) error {
	m := &maker{shape, rand.New(rand.NewPCG(7, 8))}
	for done := 0; done < count; done += 1000 {
		if _, err := a.do(insertElements(kind, m, done, min(1000, count-done))...); err != nil {
			return err
		}
	}
	return nil
}
