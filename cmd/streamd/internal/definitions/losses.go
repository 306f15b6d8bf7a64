package definitions

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
)

const (
	// firstTimeMS is the least id that the server takes for a time.
	firstTimeMS = 1_000_000_000_000
	// countWithin bounds the time for which old entries are counted. Afterwards each stream gets a
	// lower bound.
	countWithin = 30 * time.Second
	pageBytes   = 1 << 20
	atLeast     = "at least "
)

// retention returns the rules of a stream, without the limits that refuse entries instead of
// deleting them.
func retention(policies policy.List, d *definition) policy.StreamRules {
	r := *cmp.Or(policies.StreamRules(d.key, d.options.values()), &policy.StreamRules{})
	if r.Reject {
		r.MaxLen, r.MaxBytes = 0, 0
	}
	return r
}

// lower reports whether a limit is lowered. 0 is no limit.
func lower(was, is int64) bool { return is > 0 && (was == 0 || is < was) }

// keptMS returns how long DELETEACKED and KEEP let a finished entry stay.
func keptMS(r policy.StreamRules) int64 {
	if r.DeletesFinished() {
		return r.KeepMS
	}
	return math.MaxInt64
}

// stricter reports whether the rules `is` may delete an entry that `was` keeps.
func stricter(was, is policy.StreamRules) bool {
	trims := is.MaxLen > 0 || is.MaxBytes > 0 || is.MaxAgeMS > 0
	return lower(was.MaxLen, is.MaxLen) || lower(was.MaxBytes, is.MaxBytes) || lower(was.MaxAgeMS, is.MaxAgeMS) ||
		lower(was.TTLMS, is.TTLMS) || keptMS(is) < keptMS(was) ||
		trims && was.TrimMode == policy.Acked && is.TrimMode != policy.Acked ||
		is.HeedsGroups() && lower(was.GroupIdleMS, is.GroupIdleMS)
}

func inForce(policies policy.List, d *definition, scope policy.Scope) options {
	all := options{}
	for _, s := range policies.Explain(scope, d.key, d.name, d.options.values()) {
		all[nameOf(s.Option)] = s.Text
	}
	return all
}

func entries(n int64) string { return cli.Count(n, "entry", "entries") }

func (p *Plan) countLosses() error {
	groups, hides := p.groupsByStream(), sync.OnceValues(p.server.HidesPolicies)
	var left []*loss
	for _, d := range p.have.sorted() {
		if d.kind != aStream || d.backlog.entries == 0 {
			continue
		}
		l := &loss{stream: d, was: retention(p.stages[0], d), is: retention(p.stages[len(p.policies)], p.next.all[d.id])}
		if !p.takeover && p.needsAllPolicies(d, groups[d.id]) {
			if hidden, err := hides(); err != nil {
				return err
			} else if hidden {
				p.Losses = append(p.Losses, fmt.Sprintf("%s: up to %s, depending on policies that this user may not list",
					d, entries(d.backlog.entries)))
				continue
			}
		}
		if stricter(l.was, l.is) || l.is.HeedsGroups() && p.anyNewFilter(groups[d.id]...) {
			left = append(left, l)
		}
	}
	until := time.Now().Add(countWithin)
	for _, l := range left {
		p.server.client.Select(l.stream.db)
		err := p.count(l, groups[l.stream.id], until)
		if err == nil && p.takeover && !p.unfinished {
			p.unfinished, err = p.losesUnfinished(l, groups[l.stream.id], until)
		}
		if err != nil {
			return fmt.Errorf("count the entries of %s: %w", l.stream, err)
		}
		if l.acked > 0 && l.bound != atLeast {
			l.entries, l.bound = min(l.entries+l.acked, l.stream.backlog.entries), "up to "
		}
		if l.entries > 0 {
			p.Losses = append(p.Losses, fmt.Sprintf("%s: %s%d of %s, because of %s",
				l.stream, l.bound, l.entries, entries(l.stream.backlog.entries), strings.Join(l.causes, " and ")))
		}
	}
	return nil
}

// needsAllPolicies reports whether a policy that the server has not listed could change what a
// stream loses: one is in force there, or could take the place of an option.
func (p *Plan) needsAllPolicies(d *definition, groups []*definition) bool {
	unlisted := slices.ContainsFunc(d.sources, func(name string) bool { return p.have.all[id{kind: aPolicy, name: name}] == nil })
	next := p.next.all[d.id]
	was := p.stages[0].Explain(policy.OfStreams, d.key, "", d.options.values())
	is := p.stages[len(p.policies)].Explain(policy.OfStreams, d.key, "", next.options.values())
	for _, s := range slices.Concat(was, is) { // an option that is not set may be in only one of them
		_, own := next.options[nameOf(s.Option)]
		changes := !slices.Contains(was, s) || !slices.Contains(is, s)
		if changes && slices.Contains(deleting, s.Option) && (unlisted || !own) {
			return true
		}
	}
	return unlisted && p.anyNewFilter(groups...)
}

// anyNewFilter reports whether a group gets another filter, which may finish its unread entries.
func (p *Plan) anyNewFilter(groups ...*definition) bool {
	for _, g := range groups {
		is := p.final(g)["filter"]
		if was := p.have.all[g.id]; is != "" && (was == nil || is != inForce(p.stages[0], was, policy.OfGroups)["filter"]) {
			return true
		}
	}
	return false
}

// loss counts the entries that new rules delete from a stream.
type loss struct {
	stream  *definition
	was, is policy.StreamRules
	entries int64  // the oldest ones
	acked   int64  // at most so many finished ones, which may lie anywhere
	bound   string // "" if the count is exact
	causes  []string
}

// noteAcked records a cause that deletes only finished entries.
func (l *loss) noteAcked(cause policy.Option, n int64) {
	if n > 0 {
		l.causes, l.acked = append(l.causes, nameOf(cause)), max(l.acked, n)
	}
}

// note records a cause that deletes the oldest entries, so the largest count holds for all.
func (l *loss) note(cause policy.Option, n int64, bound string) {
	if n > 0 {
		l.causes = append(l.causes, nameOf(cause))
	}
	if n > l.entries {
		l.entries, l.bound = n, bound
	}
}

func (p *Plan) count(l *loss, groups []*definition, until time.Time) error {
	d, r, s := l.stream, &l.is, p.server
	finished, received, err := p.finished(l, groups)
	if err != nil {
		return err
	}
	trim := func(cause policy.Option, n int64, bound string) {
		if r.TrimMode == policy.Acked && len(groups) > 0 {
			if bound == atLeast {
				n = finished
			}
			l.noteAcked(cause, min(n, finished))
		} else {
			l.note(cause, n, bound)
		}
	}
	if r.MaxLen > 0 {
		trim(policy.MaxLen, d.backlog.entries-r.MaxLen, "")
	}
	if r.MaxBytes > 0 {
		size, err := s.dataBytes(d.key)
		if err != nil {
			return err
		}
		stay := int64(float64(d.backlog.entries) * min(float64(r.MaxBytes)/float64(size), 1))
		trim(policy.MaxBytes, d.backlog.entries-max(stay, 1), "about ")
	}
	if r.MaxAgeMS > 0 && timeOf(d.backlog.lastID) >= firstTimeMS {
		n, bound, err := s.countRange(d, 0, s.nowMS-r.MaxAgeMS, until)
		trim(policy.MaxAge, n, bound)
		if err != nil {
			return err
		}
	}
	sooner := keptMS(l.is) < keptMS(l.was) || lower(l.was.GroupIdleMS, r.GroupIdleMS) || p.anyNewFilter(groups...)
	if r.DeletesFinished() && received && sooner {
		if err := p.countFinished(l, finished, until); err != nil {
			return err
		}
	}
	if lower(l.was.TTLMS, r.TTLMS) {
		n, bound, err := s.countRange(d, firstTimeMS, s.nowMS-r.TTLMS, until)
		l.note(policy.TTL, n, cmp.Or(bound, "up to ")) // entries may have a TTL of their own
		return err
	}
	return nil
}

// countFinished records how many of the finished entries DELETEACKED or KEEP deletes.
func (p *Plan) countFinished(l *loss, finished int64, until time.Time) error {
	switch d := l.stream; {
	case p.final(p.next.all[d.id])[nameOf(policy.DeleteAcked)] == "yes":
		l.noteAcked(policy.DeleteAcked, finished)
	case l.is.KeepMS == 0:
		l.noteAcked(policy.Keep, finished)
	case finished > 0 && timeOf(d.backlog.lastID) >= firstTimeMS:
		old, bound, err := p.server.countRange(d, 0, p.server.nowMS-l.is.KeepMS, until)
		if bound == atLeast {
			old = finished
		}
		l.noteAcked(policy.Keep, min(old, finished))
		return err
	}
	return nil
}

// finished returns an upper bound for the entries that no group holds back after the changes.
// received reports whether a group may have got some.
func (p *Plan) finished(l *loss, groups []*definition) (n int64, received bool, err error) {
	all, held := l.stream.backlog.entries, int64(0)
	if !l.is.HeedsGroups() || l.was.GroupIdleMS > 0 && l.is.GroupIdleMS > 0 { // any group may be idle
		return all, true, nil
	}
	// Switching DELETEACKED on also deletes the entries before the start of a new group.
	received = l.stream.backlog.groups > 0 || len(groups) > 0 && !l.was.DeleteAcked
	var q queryBatch
	for _, g := range groups {
		was, filters := p.have.all[g.id], p.anyNewFilter(g)
		received = received || filters
		switch {
		case filters:
		case was == nil && cmp.Or(g.start, "0") == "0":
			held = all
		case was != nil:
			held = max(held, was.backlog.entries)
			if was.backlog.pending > 0 {
				q.ask(g.words("XPENDING"), func(v resp.Value) {
					// A pending entry may have been trimmed.
					if first := l.stream.backlog.firstID; item(v, 1) == first || timeOf(item(v, 1)) > timeOf(first) {
						held = max(held, was.backlog.entries+was.backlog.pending)
					}
				})
			}
		}
	}
	err = q.answer(p.server.client)
	return all - held, received, err
}

func timeOf(entryID string) int64 {
	digits, _, _ := strings.Cut(entryID, "-")
	ms, _ := strconv.ParseInt(digits, 10, 64) // a number that is too large gives the largest
	return ms
}

// dataBytes returns the size that MAXBYTES limits.
func (s *Server) dataBytes(key string) (int64, error) {
	v, err := s.client.Do("XCFGGET", key)
	r := reply(connect.Members(v))
	size := r.number("bytes-memory") + r.number("bytes-disk")
	if size == 0 && err == nil { // release 0.3.0 does not tell
		v, err = s.client.Do("MEMORY", "USAGE", key)
		size, _ = v.Int()
	}
	return size, err
}

// countRange counts the entries of a stream between two times.
func (s *Server) countRange(d *definition, fromMS, toMS int64, until time.Time) (n int64, bound string, err error) {
	switch first := timeOf(d.backlog.firstID); {
	case toMS < max(first, fromMS):
		return 0, "", nil
	case fromMS <= first && timeOf(d.backlog.lastID) <= toMS:
		return d.backlog.entries, "", nil
	}
	return s.countIDs(d.key, strconv.FormatInt(fromMS, 10), strconv.FormatInt(toMS, 10), math.MaxInt64, until)
}

// countIDs counts the entries of a stream between two ids. It stops once it has seen enough.
func (s *Server) countIDs(key, from, to string, enough int64, until time.Time) (n int64, bound string, err error) {
	for page := 16; ; {
		v, err := s.client.Do("XRANGE", key, from, to, "COUNT", strconv.Itoa(page))
		n += int64(len(v.Elems))
		if err != nil || len(v.Elems) < page {
			return n, "", err
		} else if n >= enough || time.Now().After(until) {
			return n, atLeast, nil
		}
		from = "(" + item(v.Elems[page-1], 0)
		page = max(min(8*page, int(int64(page)*pageBytes/sizeOf(v))), 1)
	}
}

func sizeOf(v resp.Value) int64 {
	n := int64(16 + len(v.Text))
	for _, e := range v.Elems {
		n += sizeOf(e)
	}
	return n
}
