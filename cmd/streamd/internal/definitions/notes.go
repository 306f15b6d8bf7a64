package definitions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/policy"
)

// remarks has texts, each with the definitions that it is about.
type remarks map[string][]id

// add ignores an empty text.
func (r remarks) add(d *definition, text string) {
	if text != "" {
		r[text] = append(r[text], d.id)
	}
}

// lines returns a line for each text.
func (r remarks) lines() (lines []string) {
	for text, ids := range r {
		more := ""
		if len(ids) > 1 {
			more = fmt.Sprintf(" and %d more", len(ids)-1)
		}
		lines = append(lines, fmt.Sprintf("%s%s: %s", ids[0], more, text))
	}
	slices.Sort(lines)
	return lines
}

// findNotes fills p.Notes.
func (p *Plan) findNotes() {
	notes := remarks{}
	policies := p.stages[len(p.policies)]
	for _, d := range p.next.sorted() {
		inFile := d.line > 0
		switch d.kind {
		case aPolicy:
			if inFile && d.options[nameOf(policy.MaxDeliver)]+d.options[nameOf(policy.Visibility)] != "" {
				notes.add(d, shortAttempts(policies, d.options["match"], d.options["group"], d.options.values()))
			}
		case aStream:
			notes.add(d, p.lostKeep(d))
		case aGroup:
			var before options
			if was := p.have.all[d.id]; was != nil {
				before = inForce(p.stages[0], was, policy.OfGroups)
			}
			if after := p.final(d); inFile || !maps.Equal(before, after) {
				notes.add(d, shortAttempts(policies, d.key, d.name, d.options.values()))
				notes.add(d, lostRetry(before, after))
			}
		}
	}
	p.Notes = notes.lines()
}

// shortAttemptsMS is the time of an ordinary outage, which the attempts of a message should
// outlast.
const shortAttemptsMS = 5 * 60_000

// shortAttempts returns a note if the attempts of a group end soon only because BACKOFF is unset.
func shortAttempts(policies policy.List, key, group string, own policy.Values) string {
	r := policies.GroupRules(key, group, own)
	if r == nil || r.VisibilityMS == 0 || r.MaxDeliver < 2 {
		return ""
	}
	unset := func(s policy.Setting) bool {
		return s.Option == policy.Backoff && s.Source() == policy.Default && s.Text == s.Option.Row().Default
	}
	if !slices.ContainsFunc(policies.Explain(policy.OfGroups, key, group, own), unset) {
		return ""
	}
	waitMS := (r.MaxDeliver - 1) * r.BackoffMS[0]
	if waitMS >= shortAttemptsMS {
		return ""
	}
	return fmt.Sprintf("a failing message can spend its %d attempts in %s, because BACKOFF is not set; "+
		"add 'retry: yes' or a backoff", r.MaxDeliver, policy.FormatDuration(waitMS))
}

// lostKeep returns a note if a stream loses KEEP without the file saying so.
func (p *Plan) lostKeep(d *definition) string {
	was := p.have.all[d.id]
	if was == nil || !retention(p.stages[0], was).HasKeep {
		return ""
	}
	if after := p.final(d); after[nameOf(policy.Keep)] != "" || after[nameOf(policy.DeleteAcked)] == "yes" {
		return ""
	}
	return "KEEP is removed, so finished entries stay; add 'keep' to have them deleted"
}

// lostRetry returns a note if a group loses RETRY without the file saying so.
func lostRetry(before, after options) string {
	retry := nameOf(policy.Retry)
	if before[retry] != "yes" || after[retry] != "" {
		return ""
	}
	var effects []string
	for _, o := range []policy.Option{policy.Visibility, policy.Backoff, policy.MaxDeliver, policy.ConsumerTTL} {
		if name := nameOf(o); before[name] != after[name] {
			effects = append(effects, fmt.Sprintf("%s %s -> %s", name, before[name], after[name]))
		}
	}
	if effects == nil {
		return ""
	}
	return "RETRY is removed (" + strings.Join(effects, "; ") + "); add 'retry: yes' to keep it"
}
