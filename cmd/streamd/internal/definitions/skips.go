package definitions

import (
	"cmp"
	"fmt"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
)

// findSkips fills p.Skips.
func (p *Plan) findSkips() error {
	until := time.Now().Add(countWithin)
	for _, g := range p.next.sorted() {
		if s := p.have.all[g.stream()]; g.kind != aGroup || s == nil || s.backlog.entries == 0 || !p.anyNewFilter(g) {
			continue
		}
		after, old, next := cmp.Or(g.start, "0"), "", p.final(g)["filter"]
		if was := p.have.all[g.id]; was != nil {
			after, old = was.backlog.lastID, inForce(p.stages[0], was, policy.OfGroups)["filter"]
		}
		if after == "$" {
			continue
		} else if time.Now().After(until) {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s and later ones: no time was left to try their filters", g))
			break
		}
		matches, err := p.server.hasMatch(g.id, after, next)
		waiting := false
		if err == nil && !matches {
			waiting, err = p.server.hasMatch(g.id, after, old)
		}
		switch {
		case connect.Code(err) != "":
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s: its filter could not be tried: %v", g, err))
		case err != nil:
			return fmt.Errorf("try the filter of %s: %w", g, err)
		case waiting:
			p.Skips = append(p.Skips, fmt.Sprintf("%s: %s", g, next))
		}
	}
	return nil
}

// hasMatch reports whether an entry after an id matches a filter, which may be empty.
func (s *Server) hasMatch(a id, after, filter string) (found bool, err error) {
	words := []string{"XRANGE", a.key, "(" + after, "+", "COUNT", "1"}
	if filter != "" {
		words = append(words, "FILTER", filter)
	}
	s.client.Select(a.db)
	err = s.client.Retry(func() error {
		if err := s.client.Send(resp.AppendRequest(nil, words...)); err != nil {
			return err
		}
		left, err := s.client.AwaitSearch()
		found = left > 0
		for n := 0; left > 0 && err == nil; left += max(n, 0) - 1 {
			_, n, err = s.client.Next(nil)
		}
		return err
	})
	return found, err
}
