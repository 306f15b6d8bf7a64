package definitions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
)

// Workers set KEEP on their streams, where it wins over policies. So a server can match a file, and
// still delete the entries that the file means to keep.

// findShortKeeps warns of each stream whose own KEEP undercuts the retention in the file. A KEEP
// that the file itself gives to the stream is only a note.
func (p *Plan) findShortKeeps(file Set, streams []*definition) {
	warnings, notes := remarks{}, remarks{}
	for _, d := range streams {
		longer, ok := undercut(p.stages[len(p.policies)], d)
		if !ok {
			continue
		}
		text := fmt.Sprintf("its own KEEP %s deletes finished entries sooner than %s %s",
			d.options[nameOf(policy.Keep)], longer.Option, longer.Text)
		name, ofPolicy := strings.CutPrefix(longer.Source(), "policy ")
		source := id{kind: aPolicy, name: name}
		if ofPolicy {
			text += " of " + source.String()
		}
		switch listed := file.all[d.id]; {
		case listed != nil && listed.options[nameOf(policy.Keep)] != "":
			notes.add(d, text)
		case listed != nil, ofPolicy && file.all[source] != nil:
			warnings.add(d, text+"; list the stream with this 'keep' to accept it, "+
				"or with 'keep: default' once no worker sets it")
		}
	}
	p.Warnings = append(p.Warnings, warnings.lines()...)
	p.Notes = append(p.Notes, notes.lines()...)
}

// undercut returns the KEEP or MAXAGE that would keep finished entries longer than the stream's own
// KEEP does. ok is false if there is none.
func undercut(policies policy.List, d *definition) (longer policy.Setting, ok bool) {
	if d.options[nameOf(policy.Keep)] == "" || d.kind != aStream {
		return longer, false
	}
	without := &definition{id: d.id, options: maps.Clone(d.options)}
	delete(without.options, nameOf(policy.Keep))
	r := retention(policies, without)
	option, limitMS := policy.Keep, keptMS(r)
	if r.MaxAgeMS > 0 && r.MaxAgeMS < limitMS {
		option, limitMS = policy.MaxAge, r.MaxAgeMS
	}
	for _, s := range policies.Explain(policy.OfStreams, d.key, "", without.options.values()) {
		if s.Option == option && s.Source() != policy.Default {
			return s, keptMS(retention(policies, d)) < limitMS
		}
	}
	return longer, false
}

// readOtherKeeps returns the streams with a KEEP of their own that the plan has not read, because
// only unchanged policies of the file reach them. A missing permission is a note.
func (p *Plan) readOtherKeeps(file Set) (streams []*definition, err error) {
	var policies []policy.Policy
	for a, d := range file.all {
		if a.kind == aPolicy && same(d, p.have.all[a]) && d.options[nameOf(policy.Keep)]+d.options[nameOf(policy.MaxAge)] != "" {
			policies = append(policies, d.policy())
		}
	}
	if policies == nil {
		return nil, nil
	}
	for _, db := range append(p.server.OtherDatabases, p.server.db) {
		found, err := p.server.readKeeps(db, func(key string) bool {
			applies := func(x policy.Policy) bool { return x.Applies(key) }
			return p.next.all[id{aStream, db, key, ""}] == nil && slices.ContainsFunc(policies, applies)
		})
		if connect.Code(err) == "NOPERM" {
			p.Notes = append(p.Notes, fmt.Sprintf("the KEEP of streams in database %d could not be compared with the policies: %v", db, err))
		} else if err != nil {
			return nil, err
		}
		streams = append(streams, found...)
	}
	return streams, nil
}

// readKeeps returns those of the wanted streams that have a KEEP of their own.
func (s *Server) readKeeps(db int, wanted func(key string) bool) (streams []*definition, err error) {
	keys, err := s.streamKeys(db, wanted)
	if err != nil {
		return nil, err
	}
	slices.Sort(keys)
	for some := range slices.Chunk(slices.Compact(keys), streamsAtOnce) {
		var q queryBatch
		for _, key := range some {
			d := &definition{id: id{aStream, db, key, ""}, options: options{}}
			q.ask(d.words("XPOLICY EXPLAIN"), func(v resp.Value) {
				d.takeOwn(v)
				if d.options[nameOf(policy.Keep)] != "" {
					streams = append(streams, d)
				}
			})
		}
		if err := q.answer(s.client); err != nil {
			return streams, err
		}
	}
	return streams, nil
}
