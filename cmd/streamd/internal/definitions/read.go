package definitions

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// streamsAtOnce bounds the streams whose replies are in memory.
const streamsAtOnce = 256

// backlog tells of the messages of a stream or group.
type backlog struct {
	entries         int64 // of a stream; the unread ones of a group, 0 if that is not known
	pending, groups int64
	firstID, lastID string // of a stream; lastID is also the position of a group
}

// Read returns the policies, and the definitions of all streams in the client's database.
func (s *Server) Read() (Set, error) {
	set, err := s.readPolicies()
	if err != nil {
		return set, err
	}
	keys, err := s.streamKeys(s.db, func(string) bool { return true })
	if err != nil {
		return set, err
	}
	return set, s.readStreams(set, s.db, keys)
}

func (s *Server) readPolicies() (Set, error) {
	set := newSet()
	v, err := s.client.Do("XPOLICY", "LIST")
	if err != nil {
		return set, fmt.Errorf("XPOLICY LIST: %w", err)
	}
	for _, row := range v.Elems {
		r := reply(connect.Members(row))
		set.add(id{kind: aPolicy, name: r.text("name")}).take(r)
	}
	return set, nil
}

// take copies the options of a reply.
func (d *definition) take(r reply) {
	for _, name := range kinds[d.kind].options {
		if v, ok := r[name]; ok {
			d.options[name] = string(v.Text)
		}
	}
	_ = d.normalize() // a text of an older grammar stays as it is
}

// takeOwn copies the options from a reply of XPOLICY EXPLAIN that come from no policy, and notes
// the sources of the others.
func (d *definition) takeOwn(v resp.Value) {
	for _, row := range v.Elems {
		if item(row, 2) == "set" {
			d.options[strings.ToLower(item(row, 0))] = item(row, 1)
		} else if name, ok := strings.CutPrefix(item(row, 2), "policy "); ok && !slices.Contains(d.sources, name) {
			d.sources = append(d.sources, name)
		}
	}
}

// queryBatch has commands with the functions that take their replies. These may ask more.
type queryBatch struct {
	commands [][]string
	takers   []func(resp.Value)
}

func (q *queryBatch) ask(words []string, take func(resp.Value)) {
	q.commands, q.takers = append(q.commands, words), append(q.takers, take)
}

// answer sends all questions. It passes over those about missing streams and groups.
func (q *queryBatch) answer(client *connect.Client) error {
	for len(q.commands) > 0 {
		now := *q
		*q = queryBatch{}
		replies, err := client.DoAll(now.commands...)
		if err != nil {
			return err
		}
		for i, v := range replies {
			if err := v.Err(); err == nil {
				now.takers[i](v)
			} else if !isMissing(err) {
				return fmt.Errorf("%s: %w", strings.Join(now.commands[i], " "), err)
			}
		}
	}
	return nil
}

func isMissing(err error) bool {
	return connect.HasCode(err, "WRONGTYPE", "NOGROUP") || errors.Is(err, resp.ErrNoSuchKey)
}

// readStreams adds the definitions of those keys that are streams.
func (s *Server) readStreams(set Set, db int, keys []string) error {
	s.client.Select(db)
	slices.Sort(keys)
	for some := range slices.Chunk(slices.Compact(keys), streamsAtOnce) {
		var q queryBatch
		for _, key := range some {
			a := id{aStream, db, key, ""}
			q.ask(a.words("XINFO STREAM"), func(v resp.Value) {
				d, r := set.add(a), reply(connect.Members(v))
				d.backlog = backlog{
					entries: r.number("length"),
					groups:  r.number("groups"),
					firstID: r.text("recorded-first-entry-id"),
					lastID:  r.text("last-generated-id"),
				}
				for _, name := range []string{idmpDuration, idmpMaxSize} {
					if r.text(name) != s.usual[name] {
						d.options[name] = r.text(name)
					}
				}
				q.ask(a.words("XPOLICY EXPLAIN"), d.takeOwn)
				q.askForParts(set, a)
			})
		}
		if err := q.answer(s.client); err != nil {
			return err
		}
	}
	return nil
}

func (q *queryBatch) askForParts(set Set, a id) {
	q.ask(a.words("XINFO GROUPS"), func(v resp.Value) {
		for _, row := range v.Elems {
			r := reply(connect.Members(row))
			g := set.add(id{aGroup, a.db, a.key, r.text("name")})
			g.backlog = backlog{entries: r.number("lag"), pending: r.number("pending"), lastID: r.text("last-delivered-id")}
			q.ask(g.words("XPOLICY EXPLAIN"), g.takeOwn)
		}
	})
	q.ask(a.words("XTOTAL LIST"), func(v resp.Value) {
		for _, row := range v.Elems {
			r := reply(connect.Members(row))
			set.add(id{aTotal, a.db, a.key, r.text("name")}).take(r)
		}
	})
	q.ask(a.words("XSCHEDULE LIST"), func(v resp.Value) {
		for _, row := range v.Elems {
			x := id{aSchedule, a.db, a.key, item(row, 0)}
			q.ask(x.words("XSCHEDULE GET"), func(v resp.Value) { takeSchedule(set, x, v.Elems) })
		}
	})
}

func takeSchedule(set Set, a id, words []resp.Value) {
	star := slices.IndexFunc(words, func(v resp.Value) bool { return string(v.Text) == "*" })
	if star < 0 { // its last run has just taken place
		return
	}
	d := set.add(a)
	for _, v := range words[star+1:] {
		d.fields = append(d.fields, string(v.Text))
	}
	d.take(connect.Members(resp.Value{Elems: words[:star]}))
}
