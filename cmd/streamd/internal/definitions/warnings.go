package definitions

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// A server warns only about options that are set, and by then a wrong filter has done its harm. So
// the plan is rehearsed on a machine of this program, with the newest entries of each stream.

// Check validates a file without a server, and returns its warnings and notes.
func Check(file Set) (warnings, notes []string, err error) {
	p := &Plan{server: &Server{nowMS: time.Now().UnixMilli()}, have: newSet(), next: newSet()}
	p.merge(file)
	p.compare()
	err = cmp.Or(p.rehearse(), p.findWarnings())
	p.findNotes()
	p.findShortKeeps(file, p.next.sorted())
	return p.Warnings, p.Notes, err
}

// dryRun has the definitions of one database after the changes.
type dryRun struct {
	*Plan
	state *machine.Machine
	warn  func(d *definition, text string)
}

// findWarnings fills p.Warnings. Definitions with the same warning share a line.
func (p *Plan) findWarnings() error {
	about, byDB, parts := remarks{}, map[int][]*definition{}, map[id][]*definition{}
	r := dryRun{Plan: p, warn: about.add}
	var policies []*definition
	for _, d := range p.next.sorted() {
		switch d.kind {
		case aPolicy:
			policies = append(policies, d)
			r.explainPolicy(d)
		case aStream:
			byDB[d.db] = append(byDB[d.db], d)
		case aGroup, aTotal:
			parts[d.stream()] = append(parts[d.stream()], d)
		}
	}
	for _, db := range slices.Sorted(maps.Keys(byDB)) {
		r.state = machine.New(1)
		for _, d := range slices.Concat(policies, byDB[db]) {
			if d.kind == aStream { // this group keeps the entries that others filter out
				r.do("XGROUP", "CREATE", d.key, firstGroup, "0", "MKSTREAM", "FILTER", "")
			}
			r.do(d.setting(d.options)...)
		}
		for _, d := range byDB[db] {
			if err := r.stream(d, parts[d.id]); err != nil {
				return fmt.Errorf("%s: %w", d, err)
			}
		}
	}
	p.Warnings = about.lines()
	return nil
}

// do ignores refusals: the file was checked, and a text of an older grammar only loses its warning.
func (r *dryRun) do(words ...string) { _ = try(r.state, words, r.server.nowMS) }

func (r *dryRun) explainPolicy(d *definition) {
	if d.line == 0 {
		return
	}
	x := d.policy()
	for _, lack := range r.stages[len(r.policies)].Lacking(&x) {
		r.warn(d, lack.String())
	}
	for _, w := range policy.FilterWarnings(policy.Filter.String(), d.options["filter"], field.Revised) {
		r.warn(d, w.Text)
	}
}

// stream finds the warnings about a stream and its groups and totals.
func (r *dryRun) stream(d *definition, parts []*definition) error {
	all := append([]*definition{d}, parts...)
	if was := r.have.all[d.id]; was != nil && was.backlog.entries > 0 && slices.ContainsFunc(all, r.namesField) {
		if err := r.copyRecent(d); err != nil {
			return err
		}
		defer r.do("XTRIM", d.key, "MAXLEN", "0")
	}
	for _, x := range parts {
		if x.kind == aGroup {
			r.do(x.creation()...)
		} else {
			r.do(x.setting(x.options)...)
		}
	}
	for _, x := range all {
		if x.kind == aTotal || x.line == 0 && maps.Equal(r.final(x), inForce(r.stages[0], r.have.all[x.id], x.scope())) {
			continue // a total's warnings come with its stream, and the others are not the file's business
		}
		op, err := parseCommand(x.words("XPOLICY EXPLAIN"))
		if err != nil {
			return err
		}
		var w resp.Writer
		r.state.Query(op, &w, r.server.nowMS)
		v, _ := resp.NewReader(bytes.NewReader(w.Buf)).Read() // the machine has just written it
		for _, row := range v.Elems {
			if label := item(row, 0); label == "warning" || label == "missing" {
				r.warn(x, item(row, 2))
			}
		}
	}
	return nil
}

func (a id) scope() policy.Scope {
	if a.kind == aGroup {
		return policy.OfGroups
	}
	return policy.OfStreams
}

// final returns the options in force for a stream or group after the changes.
func (p *Plan) final(d *definition) options { return inForce(p.stages[len(p.policies)], d, d.scope()) }

// namesField reports whether a definition depends on the fields of entries.
func (r *dryRun) namesField(d *definition) bool {
	for name, value := range r.final(d) {
		if value != "" && (name == "filter" || strings.HasSuffix(name, "field")) {
			return true
		}
	}
	return d.kind == aTotal
}

// copyRecent copies the newest entries of a stream, if the user may read them.
func (r *dryRun) copyRecent(d *definition) error {
	reads := [][]string{{"XREVRANGE", d.key, "+", "-", "COUNT", "100"}}
	if r.final(d)[nameOf(policy.DelayField)] != "" { // all entries with that field may be delayed
		reads = append(reads, []string{"XDELAYED", d.key, "COUNT", "10"})
	}
	r.server.client.Select(d.db)
	replies, err := r.server.client.DoAll(reads...)
	off, back := options{}, options{}
	for _, o := range []policy.Option{policy.DelayField, policy.TTLField, policy.UniqueField} {
		off[nameOf(o)], back[nameOf(o)] = "", r.final(d)[nameOf(o)]
	}
	r.do(d.setting(off)...)
	for _, v := range replies {
		for _, entry := range slices.Backward(v.Elems) {
			words := []string{"XADD", d.key, "*"}
			for i := 0; len(entry.Elems) > 1 && i < len(entry.Elems[1].Elems); i++ {
				words = append(words, item(entry.Elems[1], i))
			}
			r.do(words...)
		}
	}
	r.do(d.setting(back)...)
	return err
}
