package session

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
)

// invalidateChannel is where clients of RESP2 hear of invalidations redirected to them.
const invalidateChannel = "__redis__:invalidate"

// maxForgotten is how many keys are forgotten at a time, so that a lower tracking-table-max-keys holds nobody up.
const maxForgotten = 1000

// TrackState is the CLIENT TRACKING state of one session.
type TrackState struct {
	on, bcast, optIn, optOut, noLoop bool
	caching                          bool // CLIENT CACHING was given for the next command or transaction
	broken                           bool // the redirection's target is gone
	redirect                         int64
	prefixes                         []string // BCAST, in bytewise order; "" is every key
}

// On tells whether keys that this session reads are to be remembered or, with BCAST, changes are announced to it.
func (t *TrackState) On() bool { return t.on }

// Redirect is the client that gets the invalidations: 0 the session itself, -1 tracking is off.
func (t *TrackState) Redirect() int64 {
	if !t.on {
		return -1
	}
	return t.redirect
}

// Prefixes returns the prefixes of BCAST mode in bytewise order.
func (t *TrackState) Prefixes() []string { return t.prefixes }

// Options returns the options that are on.
func (t *TrackState) Options() TrackOptions {
	return TrackOptions{Redirect: t.redirect, Bcast: t.bcast, OptIn: t.optIn, OptOut: t.optOut, NoLoop: t.noLoop}
}

// Caching tells whether CLIENT CACHING was given; Broken whether the redirection's target is gone.
func (t *TrackState) Caching() bool { return t.caching }
func (t *TrackState) Broken() bool  { return t.broken }

// SetCaching is CLIENT CACHING: the next command, or transaction, is (OPTIN) or is not (OPTOUT) tracked.
func (t *TrackState) SetCaching() { t.caching = true }

// TrackOptions are the options of CLIENT TRACKING ON.
type TrackOptions struct {
	Redirect                     int64 // a client's id; 0 none
	Bcast, OptIn, OptOut, NoLoop bool
	Prefixes                     []string // must not overlap each other nor the session's
}

// Tracking is the server's side of client-side caching. By default it remembers which client read which key and tells it
// once when the key changes; in BCAST mode it tells of every change of a key with one of the client's prefixes. As in Redis
// the number of the database does not matter.
type Tracking struct {
	clients *Clients
	pushes  *pushes
	saved   *savepoint
	limit   func() int64 // tracking-table-max-keys

	keys  map[string]*tracked
	items int64 // client ids in all of them

	prefixes map[string]*prefix
	longest  int          // the most bytes that any of them ever had
	round    uint64       // of touchedPrefixes, from 1 on
	changed  []changedKey // keys that changed since the last broadcast, first change first; only while there are prefixes
	seen     map[string]int
	readable map[*acl.User]*readableKeys // of the prefix that broadcast is at: what the sessions with these rights are told
	feed     feed
}

// readableKeys are the changed keys with a prefix that some user may read.
type readableKeys struct {
	list  []changedKey
	cause uint64 // of all of them
	news  invalidation
}

// invalidation is what clients are told of keys that changed: each form that some of them need is
// written once.
type invalidation struct {
	keys  []string                   // nil: all
	forms [2]struct{ from, end int } // in pushes.w: for RESP3, and in the guise of a message; end 0: it is not written
}

// tracked is a key with the clients that may cache it. Ids of clients that went away stay until the key changes.
type tracked struct {
	key string
	ids []int64 // ascending
}

// prefix is one prefix of BCAST mode with its sessions, in the order they asked.
type prefix struct {
	text     string
	sessions []*Session
	told     uint64 // the round of touchedPrefixes that found it last
}

// changedKey is a key to broadcast and who changed it: nil if it was not a client, or more than one.
type changedKey struct {
	key   string
	by    *Session
	cause uint64 // as in pushes
}

func newTracking(clients *Clients, p *pushes, saved *savepoint, limit func() int64) *Tracking {
	return &Tracking{clients: clients, pushes: p, saved: saved, limit: limit, keys: make(map[string]*tracked),
		prefixes: make(map[string]*prefix), round: 1, seen: make(map[string]int),
		readable: make(map[*acl.User]*readableKeys)}
}

// Enable turns tracking on, or adds to it.
func (t *Tracking) Enable(s *Session, o TrackOptions) {
	prefixes := s.Track.prefixes
	s.Track = TrackState{on: true, bcast: o.Bcast, optIn: o.OptIn, optOut: o.OptOut, noLoop: o.NoLoop,
		redirect: o.Redirect, caching: s.Track.caching, prefixes: prefixes}
	if !o.Bcast || s.Sentinel { // the Sentinel port must not learn the names of keys
		return
	}
	if len(o.Prefixes) == 0 {
		o.Prefixes = []string{""}
	}
	for _, text := range o.Prefixes {
		at, found := slices.BinarySearch(s.Track.prefixes, text)
		if found {
			continue
		}
		s.Track.prefixes = slices.Insert(s.Track.prefixes, at, text)
		p := t.prefixes[text]
		if p == nil {
			p = &prefix{text: text}
			t.prefixes[text] = p
			t.longest = max(t.longest, len(text))
		}
		p.sessions = append(p.sessions, s)
	}
}

// Disable turns tracking off. What was remembered for s is forgotten as the keys change.
func (t *Tracking) Disable(s *Session) {
	for _, text := range s.Track.prefixes {
		p := t.prefixes[text]
		p.sessions = slices.DeleteFunc(p.sessions, func(other *Session) bool { return other == s })
		if len(p.sessions) == 0 {
			delete(t.prefixes, text)
		}
	}
	s.Track = TrackState{}
}

// Wants tells whether the keys of a readonly command of s are to be remembered.
func (t *Tracking) Wants(s *Session) bool {
	k := &s.Track
	return k.on && !k.bcast && !(k.optIn && !k.caching) && !(k.optOut && k.caching)
}

// Remember notes the keys that s read by a readonly command, if its mode wants that.
func (t *Tracking) Remember(s *Session, keys [][]byte) {
	if !t.Wants(s) {
		return
	}
	for _, key := range keys {
		k := t.keys[string(key)]
		if k == nil {
			k = &tracked{key: string(key)}
			t.keys[k.key] = k
		}
		if at, found := slices.BinarySearch(k.ids, s.ID); !found {
			k.ids = slices.Insert(k.ids, at, s.ID)
			t.items++
		}
	}
}

// forget has clients forget some keys while more are remembered than tracking-table-max-keys allows: which ones is left to chance.
func (t *Tracking) forget(limit int64) {
	n := 0
	for _, k := range t.keys {
		if n++; n > maxForgotten || int64(len(t.keys)) <= limit {
			return
		}
		t.invalidate(k, nil)
	}
}

// AfterCommand ends what CLIENT CACHING asked for: it holds for one command that is not CLIENT, or one transaction.
func (t *Tracking) AfterCommand(s *Session) {
	if s.Track.caching && !s.Multi && !s.KeepsCaching {
		s.Track.caching = false
	}
}

// Changed tells the clients that may cache key. by is the session whose command changed it, nil for expiry.
func (t *Tracking) Changed(key []byte, by *Session) {
	if len(t.prefixes)+len(t.keys) > 0 {
		t.announce(key, by)
	}
}

func (t *Tracking) announce(key []byte, by *Session) {
	if len(t.prefixes) > 0 {
		t.noteChanged(string(key), by)
	}
	if k := t.keys[string(key)]; k != nil {
		t.invalidate(k, by)
	}
}

// noteChanged has the next broadcast tell of key.
func (t *Tracking) noteChanged(key string, by *Session) {
	if at, known := t.seen[key]; known {
		if before := t.changed[at].by; before != by && before != nil {
			if t.changed[at].by = nil; t.saved.on {
				t.saved.undo(func() { t.changed[at].by = before })
			}
		}
		return
	}
	at := len(t.changed)
	t.seen[key] = at
	t.changed = append(t.changed, changedKey{key, by, t.pushes.cause})
	if t.saved.on {
		t.saved.undo(func() {
			t.changed = t.changed[:at]
			delete(t.seen, key)
		})
	}
}

// invalidate tells the clients of one key and forgets it.
func (t *Tracking) invalidate(k *tracked, by *Session) {
	if t.saved.on {
		t.saved.undo(func() {
			if since := t.keys[k.key]; since != nil {
				t.items -= int64(len(since.ids))
			}
			t.keys[k.key] = k
			t.items += int64(len(k.ids))
		})
	}
	delete(t.keys, k.key)
	t.items -= int64(len(k.ids))
	news := invalidation{keys: []string{k.key}}
	for _, id := range k.ids {
		s := t.clients.Get(id)
		if s == nil || !s.Track.on || s.Track.bcast || s.Track.noLoop && s == by {
			continue
		}
		t.tell(s, &news)
	}
}

// Shed empties the table for lack of memory. A small table concerns only the clients that have keys
// in it, so that idle ones are not told again and again.
func (t *Tracking) Shed() {
	if len(t.keys) > maxForgotten {
		t.Flushed()
		return
	}
	t.forget(0)
}

// Flushed tells every tracking client that all keys may have changed.
func (t *Tracking) Flushed() {
	var news invalidation
	for _, s := range t.clients.list {
		if s.Track.on && !s.Sentinel {
			t.tell(s, &news)
		}
	}
	if keys, items := t.keys, t.items; t.saved.on {
		t.saved.undo(func() { t.keys, t.items = keys, items })
	}
	t.keys = make(map[string]*tracked) // to clear a million would take a while
	t.items = 0
}

// tell queues an invalidation for s, or for the client it redirects to. A client of RESP2 can hear
// of it only through a redirection, in the guise of a message, while it has subscriptions.
func (t *Tracking) tell(s *Session, news *invalidation) {
	to := s
	if s.Track.redirect != 0 {
		if to = t.clients.Get(s.Track.redirect); to == nil {
			t.redirectBroken(s)
			return
		}
	}
	form := &news.forms[0]
	if !to.W.RESP3 {
		if to == s || to.Subs.Count() == 0 {
			return
		}
		form = &news.forms[1]
	}
	if form.end == 0 {
		form.from = t.pushes.begin()
		news.writeTo(&t.pushes.w, to.W.RESP3)
		form.end = t.pushes.begin()
	}
	t.pushes.sendAgain(to, form.from, form.end, &t.feed)
}

// writeTo writes the frame for RESP3, or the message.
func (n *invalidation) writeTo(w *resp.Writer, resp3 bool) {
	if resp3 {
		w.Push(2)
		w.BulkString("invalidate")
	} else {
		w.Push(3)
		w.BulkString("message")
		w.BulkString(invalidateChannel)
	}
	switch {
	case n.keys != nil:
		w.Array(len(n.keys))
		for _, key := range n.keys {
			w.BulkString(key)
		}
	case resp3:
		w.Raw([]byte("_\r\n"))
	default:
		w.Null()
	}
}

// redirectBroken tells s, once, that the client its invalidations go to is gone.
func (t *Tracking) redirectBroken(s *Session) {
	if s.Track.broken {
		return
	}
	if t.saved.on {
		t.saved.undo(func() { s.Track.broken = false })
	}
	s.Track.broken = true
	if !s.W.RESP3 {
		return
	}
	from := t.pushes.begin()
	t.pushes.w.Push(2)
	t.pushes.w.BulkString("tracking-redir-broken")
	t.pushes.w.Int(s.Track.redirect)
	t.pushes.send(s, from, nil)
}

// Flush delivers what commands caused: messages, invalidations, monitor lines. Call it when no reply is half written: after a
// command or transaction and the clients it woke, and after timed work such as expiry.
func (t *Tracking) Flush() {
	if len(t.keys)+len(t.changed)+len(t.pushes.list) > 0 {
		t.flush()
	}
}

func (t *Tracking) flush() {
	if limit := t.limit(); limit > 0 && int64(len(t.keys)) > limit {
		t.forget(limit)
	}
	t.broadcast()
	t.pushes.deliver()
}

// broadcast tells the clients of BCAST mode what changed since the last time: one frame per prefix and client, each key once. A client hears
// only of keys that its user may read, so broadcast is called before the rights of a session change, too.
func (t *Tracking) broadcast() {
	if len(t.changed) == 0 {
		return
	}
	for _, text := range t.touchedPrefixes() {
		p := t.prefixes[text]
		for _, s := range p.sessions {
			all := t.changedFor(s.Rights, text)
			if s.Track.noLoop && slices.ContainsFunc(all.list, func(c changedKey) bool { return c.by == s }) {
				all = newReadable(slices.DeleteFunc(slices.Clone(all.list), func(c changedKey) bool { return c.by == s }))
			}
			if t.pushes.cause = all.cause; len(all.list) > 0 {
				t.tell(s, &all.news)
			}
		}
		clear(t.readable)
	}
	t.pushes.cause = 0
	clear(t.changed)
	t.changed = t.changed[:0]
	clear(t.seen)
}

// changedFor returns the changed keys with a prefix that a user may read; rights are those of Session.Rights.
func (t *Tracking) changedFor(rights *acl.User, prefix string) *readableKeys {
	if all := t.readable[rights]; all != nil {
		return all
	}
	var list []changedKey
	for _, c := range t.changed {
		if strings.HasPrefix(c.key, prefix) && (rights == nil || rights.MayRead([]byte(c.key))) {
			list = append(list, c)
		}
	}
	all := newReadable(list)
	t.readable[rights] = all
	return all
}

func newReadable(list []changedKey) *readableKeys {
	all := &readableKeys{list: list}
	for _, c := range list {
		all.news.keys = append(all.news.keys, c.key)
		all.cause |= c.cause
	}
	return all
}

// touchedPrefixes returns those that a changed key begins with, in order. There may be thousands of others.
func (t *Tracking) touchedPrefixes() []string {
	var list []string
	for i := range t.changed {
		for key, n := t.changed[i].key, 0; n <= min(len(key), t.longest); n++ {
			if p := t.prefixes[key[:n]]; p != nil && p.told != t.round {
				p.told = t.round
				list = append(list, p.text)
			}
		}
	}
	t.round++
	slices.Sort(list)
	return list
}

// Keys, Items and Prefixes are the sizes that INFO stats shows.
func (t *Tracking) Keys() int     { return len(t.keys) }
func (t *Tracking) Items() int64  { return t.items }
func (t *Tracking) Prefixes() int { return len(t.prefixes) }

// Overlap tells whether one of two prefixes begins with the other.
func Overlap(a, b string) bool {
	n := min(len(a), len(b))
	return a[:n] == b[:n]
}
