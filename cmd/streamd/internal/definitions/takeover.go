package definitions

import (
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// TakeoverLosses names the streams that lose entries when the server stops following a source, so
// that its policies take effect. unfinished reports whether unread or pending entries may be among
// those. With an error, it reports whether a known policy could delete such entries.
func (s *Server) TakeoverLosses() (losses []string, unfinished bool, err error) {
	policies, err := s.readPolicies()
	if connect.UnknownCommand.In(err) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	// The count is that of applying the policies to a server that has none.
	p := &Plan{server: s, have: newSet(), next: newSet(), takeover: true}
	err = p.readStreams(policies)
	if err == nil {
		p.merge(policies)
		p.compare()
		err = p.countLosses()
	}
	if err != nil {
		return p.Losses, p.unfinished || slices.ContainsFunc(policies.sorted(), hasLimit), err
	}
	hidden, err := s.HidesPolicies()
	if hidden {
		err = resp.Error("NOPERM this user may not list all policies")
	}
	return p.Losses, p.unfinished, err
}

// hasLimit reports whether a policy has an option that can delete unfinished entries.
func hasLimit(d *definition) bool {
	r := retention(policy.List{}, d)
	return r.MaxLen > 0 || r.MaxBytes > 0 || r.MaxAgeMS > 0 || r.TTLMS > 0
}

// losesUnfinished reports whether a loss may include unread or pending entries. In a stream without
// groups, all entries are unread.
func (p *Plan) losesUnfinished(l *loss, groups []*definition, until time.Time) (bool, error) {
	filtered := l.acked > 0 && p.anyNewFilter(groups...)
	if len(groups) == 0 || l.entries == 0 && !filtered {
		return l.entries > 0, nil
	}
	var ends []stream.ID // all entries up to the lowest of these are finished
	var q queryBatch
	for _, g := range groups {
		ends = append(ends, parseID(g.backlog.lastID))
		q.ask(append(g.words("XPENDING"), l.stream.backlog.firstID, "+", "1"), func(v resp.Value) {
			for _, row := range v.Elems {
				before, _ := parseID(item(row, 0)).Prev()
				ends = append(ends, before)
			}
		})
	}
	err := q.answer(p.server.client)
	end := slices.MinFunc(ends, stream.ID.Compare)
	if err != nil || !end.Less(parseID(l.stream.backlog.lastID)) {
		return false, err
	}
	if filtered || l.bound == atLeast {
		return true, nil
	}
	finished, _, err := p.server.countIDs(l.stream.key, "-", end.String(), l.entries, until)
	return finished < l.entries, err
}

func parseID(text string) (entry stream.ID) {
	_, _ = fmt.Sscanf(text, "%d-%d", &entry.MS, &entry.Seq) // the server sends valid ids
	return entry
}
