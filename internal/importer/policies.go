package importer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/resp"
)

// policySet has, for the name of each policy, the arguments of XPOLICY SET that follow the name.
type policySet map[string][]string

// policySet returns the policies of a server; none if it does not know XPOLICY.
func (p *Place) policySet() (policySet, error) {
	v, err := p.nodes[0].do("XPOLICY", "LIST")
	if e := resp.Error(""); errors.As(err, &e) && strings.HasPrefix(string(e), "ERR unknown command") {
		err = nil
	}
	all := policySet{}
	for _, row := range v.Elems {
		for _, word := range row.Elems[min(2, len(row.Elems)):] {
			name := string(row.Elems[1].Text)
			all[name] = append(all[name], string(word.Text))
		}
	}
	return all, err
}

// bothPolicies returns the policies of source and target, and all their names. It returns none
// unless the source is a streamd.
func (v *Verifier) bothPolicies() (from, to policySet, names []string, err error) {
	if !v.broker {
		return nil, nil, nil, nil
	}
	if from, err = v.from.policySet(); err == nil {
		to, err = v.to.policySet()
	}
	both := maps.Clone(from)
	maps.Copy(both, to)
	return from, to, slices.Sorted(maps.Keys(both)), err
}

// comparePolicies returns the policies that differ.
func (v *Verifier) comparePolicies() (different []Difference, err error) {
	from, to, names, err := v.bothPolicies()
	for _, name := range names {
		how := "differs"
		switch {
		case slices.Equal(from[name], to[name]):
			continue
		case to[name] == nil:
			how = "is missing"
		case from[name] == nil:
			how = "is extra"
		}
		different = append(different, Difference{Reason: fmt.Sprintf("the policy %q %s", name, how)})
	}
	return different, err
}

// copyPolicies treats policies as a pass treats keys.
func (s *Scanner) copyPolicies() error {
	from, to, names, err := s.bothPolicies()
	if err != nil {
		return err
	}
	r := s.copier.record
	hash := func(words []string) uint64 { return xxh3.Hash(fmt.Appendf(nil, "%q", words)) }
	for _, name := range names {
		id := keyHash(-1, -1, []byte(name))
		words := append([]string{"XPOLICY", "SET", name}, from[name]...)
		switch {
		case from[name] != nil:
			r.note(id, hash(from[name]))
		case r.keys[id].is(hash(to[name])):
			words[1] = "DEL"
			r.forget(id)
		default:
			continue
		}
		if slices.Equal(from[name], to[name]) {
			continue
		}
		if err := r.flush(); err != nil {
			return err
		}
		if _, err := s.to.nodes[0].do(words...); unavailable(err) {
			s.leave(Left{Reason: fmt.Sprintf("the policy %q (%v)", name, err)})
		} else if err != nil {
			return err
		}
	}
	return nil
}
