package session

import (
	"container/list"
	"fmt"

	"github.com/streamd/streamd/server/acl"
)

// Context says where a refused command was run, with the words of ACL LOG.
type Context string

// Contexts of a refusal.
const (
	TopLevel      Context = "toplevel"
	InTransaction Context = "multi"
	InScript      Context = "lua"
)

const (
	// mergeMS is the time within which equal refusals are counted in one entry.
	mergeMS = 60_000
	// mergeDepth is how many of the newest entries are searched for an equal one.
	mergeDepth = 10
	// maxRefusalBytes is how many bytes of an object or user name an entry keeps.
	maxRefusalBytes = 1024
)

// Refusals holds the entries of ACL LOG. Equal refusals that follow each other closely share one
// entry.
type Refusals struct {
	Total [acl.Certificate + 1]int64 // number of refusals since the start, by reason

	nextID int64
	list   list.List // list of *Refusal, the newest first
}

// Refusal is a command that a user was not allowed to run, or a login that failed.
type Refusal struct {
	ID                   int64
	Count                int64
	Reason               acl.Reason
	Context              Context
	Object               string // command, key or channel; for a login the command as typed
	User                 string
	Client               string // as CLIENT INFO describes it
	CreatedMS, UpdatedMS int64
}

// same reports whether two refusals belong into one entry.
func (r *Refusal) same(o *Refusal) bool {
	apart := r.UpdatedMS - o.UpdatedMS
	return r.Reason == o.Reason && r.Context == o.Context && max(apart, -apart) <= mergeMS && r.Object == o.Object && r.User == o.User
}

// Denied counts a refused command of s and adds it to ACL LOG. s.LastCommand is the command under
// way.
func (n *Node) Denied(s *Session, d *acl.Denial, where Context) {
	n.refused(s, &Refusal{Reason: d.Reason, Context: where, Object: d.Object, User: s.User})
}

// refused adds r to the log, after it has filled in the fields that describe s.
func (n *Node) refused(s *Session, r *Refusal) {
	n.Refusals.Total[r.Reason]++
	limit := n.Settings.ACLLogMaxLen()
	if limit == 0 {
		n.Refusals.trim(0)
		return
	}
	now := n.Host.NowMS()
	r.Object, r.User = cutName(r.Object), cutName(r.User)
	r.Count, r.CreatedMS, r.UpdatedMS = 1, now, now
	r.Client = string(s.AppendLine(nil, now))
	n.Refusals.add(r)
	n.Refusals.trim(limit)
}

func cutName(name string) string {
	if len(name) <= maxRefusalBytes {
		return name
	}
	return fmt.Sprintf("%s... (%d more bytes)", name[:maxRefusalBytes], len(name)-maxRefusalBytes)
}

// add makes r the newest entry, or counts it in an equal entry, which then becomes the newest.
func (l *Refusals) add(r *Refusal) {
	place := l.list.Front()
	for range mergeDepth {
		if place == nil {
			break
		}
		if old := place.Value.(*Refusal); old.same(r) {
			old.Count++
			old.Client, old.UpdatedMS = r.Client, r.UpdatedMS
			l.list.MoveToFront(place)
			return
		}
		place = place.Next()
	}
	r.ID = l.nextID
	l.nextID++
	l.list.PushFront(r)
}

// trim drops the oldest entries until there are no more than limit.
func (l *Refusals) trim(limit int) {
	for l.list.Len() > limit {
		l.list.Remove(l.list.Back())
	}
}

// Get returns up to n entries, the newest first.
func (l *Refusals) Get(n int64) []*Refusal {
	var entries []*Refusal
	for place := l.list.Front(); place != nil && int64(len(entries)) < n; place = place.Next() {
		entries = append(entries, place.Value.(*Refusal))
	}
	return entries
}

// Reset removes all entries. Their ids are not used again.
func (l *Refusals) Reset() { l.list.Init() }
