package combinations

import (
	"maps"
	"slices"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/stream"
)

// call is a command with its reply.
type call struct {
	db    int
	args  []string
	reply resp.Value
}

// account has the messages from before a step, and what the replies to the step say about them.
type account struct {
	books map[dbKey]*book
	clock
	level int
	adds  map[body][]string // the commands that have added messages, in this step or before

	writes    int    // commands that may have changed something
	reconfigs int    // commands that may have changed the options in force
	redrives  []call // XREDRIVEs and XCORRECTs that have moved something
	rekeyed   bool   // a key was moved, replaced or deleted, or its counters were set
}

// book is the account of one stream. It follows the stream to other keys.
type book struct {
	was, is *queue // before and after the step
	items   []*item
	groups  map[string]*groupBook

	void     bool      // the key has expired, or a command may have deleted or replaced it
	removals []removal // by commands
}

// item is a message in a book.
type item struct {
	message
	add     []string // the command that has added it in this step
	arrived bool     // the server has added it in this step
	now     *message // after the step; nil: gone
}

// removal is a command's request to remove entries.
type removal struct {
	covers func(b *book, it *item) bool
	acked  bool // only entries that no group needs
}

// groupBook has what commands have done in a group.
type groupBook struct {
	was      group
	created  bool
	acked    []stream.ID
	forced   []stream.ID // FORCE makes any entry pending
	taken    []body      // delivered with NOACK
	skipped  stream.ID   // the group was placed behind the entries up to this id
	rewound  bool        // the group may have been placed before entries that it was done with
	departed []string    // consumers that were deleted
}

func openAccount(before view, adds map[body][]string, now clock, level int) *account {
	a := &account{books: map[dbKey]*book{}, adds: adds, clock: now, level: level}
	for at, q := range before {
		b := a.book(at)
		b.was, b.void = q, q.expiresMS > 0 && q.expiresMS <= a.nowMS
		a.rekeyed = a.rekeyed || b.void
		for _, m := range q.messages {
			b.items = append(b.items, &item{message: *m})
		}
		for _, g := range q.groups {
			b.groups[g.name] = &groupBook{was: *g, skipped: g.last}
		}
	}
	return a
}

func (a *account) book(at dbKey) *book {
	if a.books[at] == nil {
		a.books[at] = &book{was: &queue{}, groups: map[string]*groupBook{}}
	}
	return a.books[at]
}

// group returns the book of a group. Notes on a group that does not exist have no effect.
func (b *book) group(name string) *groupBook {
	if g := b.groups[name]; g != nil {
		return g
	}
	return &groupBook{}
}

func (b *book) clone() *book {
	c := &book{was: b.was, void: b.void, removals: slices.Clone(b.removals), groups: map[string]*groupBook{}}
	for _, it := range b.items {
		c.items = append(c.items, new(*it))
	}
	for name, g := range b.groups {
		g.acked, g.forced = slices.Clip(g.acked), slices.Clip(g.forced)
		g.taken, g.departed = slices.Clip(g.taken), slices.Clip(g.departed)
		c.groups[name] = new(*g)
	}
	return c
}

// note enters a command. A stream command that is not named in this file may remove no message.
func (a *account) note(c call) {
	spec := specOf(c.args)
	if spec == nil || c.reply.Err() != nil || spec.Flags&command.Write == 0 {
		return
	}
	a.writes++
	switch keys := keysOf(c.args); {
	case spec.Group != "stream":
		a.noteKeys(spec.Name, c)
	case len(keys) == 0: // policies
		a.reconfigs++
	case spec.Name == "xreadgroup":
		a.noteRead(c)
	default:
		b := a.book(dbKey{c.db, keys[0]})
		a.noteEntries(spec.Name, b, c)
		a.noteGroup(spec.Name, b, c)
	}
}

// noteKeys enters a command that treats a stream as a whole.
func (a *account) noteKeys(name string, c call) {
	a.rekeyed = true
	key := func(i int) dbKey { return dbKey{c.db, c.args[i]} }
	switch name {
	case "rename", "renamenx", "move", "copy":
		if text(c.reply) == "0" {
			return
		}
		b, to := a.book(key(1)), key(2)
		if name == "move" {
			to = dbKey{atoi(c.args[2]), c.args[1]}
		} else if db := after(c.args, "DB"); db != "" {
			to.db = atoi(db)
		}
		if name != "copy" {
			delete(a.books, key(1))
		}
		a.books[to] = b.clone()
		a.reconfigs++ // other policies may match
	case "swapdb":
		x, y := atoi(c.args[1]), atoi(c.args[2])
		swapped := map[dbKey]*book{}
		for at, b := range a.books {
			if at.db == x || at.db == y {
				at.db = x + y - at.db
			}
			swapped[at] = b
		}
		a.books = swapped
	case "flushdb", "flushall":
		maps.DeleteFunc(a.books, func(at dbKey, _ *book) bool { return name == "flushall" || at.db == c.db })
	default: // DEL, EXPIRE, RESTORE, SET, and the commands that store a result
		for _, key := range keysOf(c.args) {
			a.book(dbKey{c.db, key}).void = true
		}
	}
}

// noteEntries enters what a command does to the entries of a stream.
func (a *account) noteEntries(name string, b *book, c call) {
	switch name {
	case "xadd":
		a.noteAdd(b, c)
	case "xackadd":
		a.noteAdd(a.book(dbKey{c.db, c.args[5]}), c)
	case "xtrim":
		b.noteTrim(c.args)
	case "xdel", "xdelex", "xackdel":
		ids := idsIn(c.args)
		b.removals = append(b.removals, removal{
			covers: func(_ *book, it *item) bool { return slices.Contains(ids, it.id) },
			acked:  slices.Contains(c.args, "ACKED"),
		})
	case "xdelay":
		for _, it := range b.items {
			if it.id == parseID(c.args[2]) && (it.delayed || it.add != nil) && !c.reply.IsNull() {
				it.id = parseID(text(c.reply))
			}
		}
	case "xsetid": // as in Redis, a group skips an id that it has passed before
		a.rekeyed = true
		for _, it := range b.items {
			for _, g := range b.groups {
				if a.writes > 1 && !it.delayed && parseID(c.args[2]).Less(it.id) {
					g.skipTo(it.id.String())
				}
			}
		}
	case "xredrive":
		if number(c.reply) > 0 {
			a.redrives = append(a.redrives, c)
			b.removals = append(b.removals, removal{covers: func(*book, *item) bool { return true }})
		}
	case "xcorrect":
		if !c.reply.IsNull() {
			a.redrives = append(a.redrives, c)
			b.removals = append(b.removals, removal{covers: func(_ *book, it *item) bool { return it.id == parseID(c.args[2]) }})
		}
	case "xcfgset", "xgroup|cfgset", "xgroup|create":
		a.reconfigs++
	}
}

func (a *account) noteAdd(b *book, c call) {
	if c.reply.IsNull() {
		return
	}
	b.items = append(b.items, &item{message: message{id: parseID(text(c.reply)), body: bodyIn(c.args)}, add: c.args})
	b.noteTrim(c.args)
}

// bodyIn returns the message that a command adds, "" if there is none.
func bodyIn(args []string) body {
	if i := slices.Index(args, tokenField); i >= 0 {
		return bodyOf(args[i:])
	}
	return ""
}

func (b *book) noteTrim(args []string) {
	args = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "=" || arg == "~" })
	r := removal{acked: slices.Contains(args, "ACKED")}
	if id := after(args, "MINID"); id != "" {
		r.covers = func(_ *book, it *item) bool { return it.id.Less(parseID(id)) }
	} else if length := after(args, "MAXLEN"); length != "" {
		r.covers = func(b *book, _ *item) bool { return b.longest() > int64(atoi(length)) }
	} else {
		return
	}
	b.removals = append(b.removals, r)
}

// noteGroup enters what a command does to a group.
func (a *account) noteGroup(name string, b *book, c call) {
	switch name {
	case "xack", "xackdel":
		g := b.group(c.args[2])
		g.acked = append(g.acked, idsIn(c.args)...)
	case "xackadd":
		g := b.group(c.args[2])
		if !c.reply.IsNull() {
			g.acked = append(g.acked, parseID(c.args[4]))
		}
	case "xdelivery":
		for _, at := range accepted(c) {
			g := b.group(c.args[2])
			if c.args[3] == "ACK" {
				g.acked = append(g.acked, parseID(c.args[at]))
			}
		}
	case "xclaim", "xnack":
		g := b.group(c.args[2])
		if slices.Contains(c.args, "FORCE") {
			g.forced = append(g.forced, idsIn(c.args)...)
		}
		g.skipTo(after(c.args, "LASTID"))
	case "xgroup|create":
		b.groups[c.args[3]] = &groupBook{was: group{name: c.args[3]}, created: true}
		fallthrough
	case "xgroup|setid":
		g := b.group(c.args[3])
		g.rewound = true
		g.skipTo(c.args[4])
	case "xgroup|destroy":
		delete(b.groups, c.args[3])
	case "xgroup|delconsumer":
		g := b.group(c.args[3])
		g.departed = append(g.departed, c.args[4])
	}
}

func (g *groupBook) skipTo(word string) {
	if word == "$" || word == "+" {
		g.skipped = stream.MaxID
	} else if id := parseID(word); g.skipped.Less(id) {
		g.skipped = id
	}
}

func (a *account) noteRead(c call) {
	if !slices.Contains(c.args, "NOACK") {
		return
	}
	for _, part := range c.reply.Elems {
		g := a.book(dbKey{c.db, text(part.Elems[0])}).group(after(c.args, "GROUP"))
		for _, entry := range part.Elems[1].Elems {
			g.taken = append(g.taken, messageOf(entry).body)
		}
	}
}

// idsIn returns the arguments that are ids.
func idsIn(args []string) (ids []stream.ID) {
	if i := slices.Index(args, "IDS"); i >= 0 {
		args = args[min(i+2, len(args)):]
	}
	for _, arg := range args {
		if id := parseID(arg); !id.IsZero() {
			ids = append(ids, id)
		}
	}
	return ids
}

func atoi(word string) int {
	n, _ := strconv.Atoi(word)
	return n
}
