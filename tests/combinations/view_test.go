package combinations

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// view has all streams, as read commands show them.
type view map[dbKey]*queue

type dbKey struct {
	db  int
	key string
}

func (p dbKey) String() string { return fmt.Sprintf("%s of database %d", p.key, p.db) }

func sortedDBKeys[V *queue | *book](m map[dbKey]V) []dbKey {
	return slices.SortedFunc(maps.Keys(m), func(a, b dbKey) int {
		return cmp.Or(cmp.Compare(a.db, b.db), cmp.Compare(a.key, b.key))
	})
}

// queue is a stream with its groups.
type queue struct {
	config    config
	last      stream.ID
	expiresMS int64      // of the key; below 1: never
	messages  []*message // the entries, then the delayed ones
	groups    []*group
}

type group struct {
	name   string
	config config
	last   stream.ID // last-delivered-id
	ghosts []string  // pending ids whose entries are gone
}

func (q *queue) group(name string) *group {
	if i := slices.IndexFunc(q.groups, func(g *group) bool { return g.name == name }); i >= 0 {
		return q.groups[i]
	}
	return nil
}

// config has the options in force and the counters of a stream or group.
type config resp.Value

func (c config) option(name string) string { return text(member(resp.Value(c), name)) }
func (c config) counter(name string) int64 { return number(member(resp.Value(c), name)) }

// has reports whether an option is switched on.
func (c config) has(name string) bool {
	value := c.option(name)
	if name == "KEEP" {
		return value != "" && value != "forever"
	}
	return value != "" && value != "0" && value != "no"
}

// message is an entry. Its body tells it from others, because the generator puts a token into it.
type message struct {
	id         stream.ID
	body       body
	delayed    bool
	deadlineMS int64           // 0: none
	expired    bool            // the entry stays only because it is pending
	owed       map[string]debt // by the name of each group that is not done with it
}

func (m *message) String() string { return fmt.Sprintf("%v (%s)", m.id, m.body) }

// debt is the state of a message in a group that is not done with it.
type debt struct {
	state    string // a row of XTRACE
	consumer string
	dueMS    int64 // of a retry; 0: at once, also without VISIBILITY
}

const (
	unread    = "unread"
	delivered = "delivered"
	retry     = "retry"
	nacked    = "nack"
	stuck     = "dead-letter-waiting"
	// unclear is unread or done: XTRACE does not tell which if a dead letter names the same id.
	unclear = "dead-letter"
)

// body has the fields and values of an entry, with blanks between them.
type body string

func bodyOf(fields []string) body { return body(strings.Join(fields, " ")) }

func (b body) field(name string) string { return after(strings.Split(string(b), " "), name) }

// letter splits a dead letter into its message and the fields that the server has added.
func (b body) letter() (original, added body) {
	if i := strings.LastIndex(string(b), " dlq-stream "); i >= 0 {
		return b[:i], b[i+1:]
	}
	return b, ""
}

func parseID(word string) stream.ID {
	id, _ := stream.ParseID([]byte(word), 0)
	return id
}

// size counts the messages.
func (v view) size() (n int) {
	for _, q := range v {
		n += len(q.messages)
	}
	return n
}

// look reads all streams. A read can make the server catch up with work that changes other streams,
// so look repeats until the log stands still.
func (c *client) look() view {
	for range 100 {
		c.node.tick()
		v, written := view{}, c.node.written()
		for db := range c.node.databases() {
			c.readDatabase(v, db)
		}
		c.node.tick()
		if c.node.written() == written {
			return v
		}
	}
	fail("the server never rests", "each read changes the state")
	return nil
}

func (c *client) readDatabase(into view, db int) {
	c.read("SELECT", itoa(int64(db)))
	keys := texts(c.read("KEYS", "*"))
	slices.Sort(keys)
	for i, key := range keys {
		switch kind := text(c.read("TYPE", key)); {
		case kind == "none", i > 0 && keys[i-1] == key:
			if slices.Contains(texts(c.read("KEYS", "*")), key) { // else its last field has expired
				fail("a key is out of reach", "KEYS shows %q, and commands do not find %s", keys, key)
			}
		case kind == "stream":
			into[dbKey{db, key}] = c.readQueue(key)
		}
	}
}

// read is do for a command that must succeed.
func (c *client) read(args ...string) resp.Value {
	v := c.do(args...)
	if v.Err() != nil {
		fail("a read is refused", "%q: %v", args, v.Err())
	}
	return v
}

func (c *client) readQueue(key string) *queue {
	info := c.read("XINFO", "STREAM", key, "FULL", "COUNT", "0")
	q := &queue{
		config:    config{Elems: slices.Concat(c.read("XCFGGET", key).Elems, info.Elems)},
		last:      parseID(text(member(info, "last-generated-id"))),
		expiresMS: number(c.read("PEXPIRETIME", key)),
	}
	byID := map[string]*message{}
	for _, entry := range member(info, "entries").Elems {
		m := messageOf(entry)
		q.messages, byID[text(entry.Elems[0])] = append(q.messages, m), m
	}
	for _, row := range member(info, "groups").Elems {
		g := &group{name: text(member(row, "name")), last: parseID(text(member(row, "last-delivered-id")))}
		g.config = config(c.read("XGROUP", "CFGGET", key, g.name))
		for _, pending := range member(row, "pending").Elems {
			if id := text(pending.Elems[0]); byID[id] == nil {
				g.ghosts = append(g.ghosts, id)
			} else if consumer := text(pending.Elems[1]); consumer == "" {
				byID[id].owed[g.name] = debt{state: nacked}
			} else {
				byID[id].owed[g.name] = debt{state: delivered, consumer: consumer}
			}
		}
		q.groups = append(q.groups, g)
	}
	for _, m := range q.messages {
		m.readTrace(q, c.read("XTRACE", key, m.id.String()))
	}
	for _, entry := range c.read("XDELAYED", key).Elems {
		if m := messageOf(entry); m.body.field(runField) == "" { // a run is no message before its time
			m.delayed = true
			for _, g := range q.groups {
				m.owed[g.name] = debt{state: unread}
			}
			q.messages = append(q.messages, m)
		}
	}
	return q
}

func messageOf(entry resp.Value) *message {
	return &message{id: parseID(text(entry.Elems[0])), body: bodyOf(texts(entry.Elems[1])), owed: map[string]debt{}}
}

func (m *message) readTrace(q *queue, trace resp.Value) {
	for _, row := range trace.Elems {
		switch state, name := text(row.Elems[1]), text(row.Elems[2]); state {
		case "added": // the history may begin with an earlier entry of this id
			m.expired = false
		case "expires":
			m.deadlineMS = number(row.Elems[0])
		case "expired":
			m.expired = true
		case unread, retry, stuck:
			m.owed[name] = debt{state, text(row.Elems[3]), number(row.Elems[0])}
		case unclear:
			if g := q.group(name); g != nil && g.last.Less(m.id) && m.owed[name].state == "" {
				m.owed[name] = debt{state: unclear}
			}
		}
	}
}
