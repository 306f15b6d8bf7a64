package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// policySet has, for the name of each policy, the arguments of XPOLICY SET that follow the name.
type policySet map[string][]string

// policySet returns the policies of a server; none if it does not know XPOLICY.
func (p *Place) policySet() (policySet, error) {
	v, err := p.Nodes[0].Do("XPOLICY", "LIST")
	if connect.UnknownCommand.In(err) {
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

// copyPolicies copies the policies that differ. It deletes unchanged copies of the policies that
// the source no longer has.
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
		if _, err := s.to.Nodes[0].Do(words...); connect.Unavailable(err) {
			s.leave(Left{Reason: fmt.Sprintf("the policy %q (%v)", name, err)})
		} else if err != nil {
			return err
		}
	}
	return nil
}

// watchPolicies makes the Copier remember the streams of a snapshot, if the target has policies or
// does not tell.
func (c *Copier) watchPolicies() {
	all, err := c.to.policySet()
	c.streams = nil
	if len(all) > 0 || err != nil {
		c.streams = map[int][][]byte{}
	}
}

// removalCounters are the fields of XCFGGET that count removed entries. RESTORE sets them to 0.
var removalCounters = []string{"trimmed", "deleted-acked", "expired", "filtered"}

// checkPolicies counts a stream as left out if a policy has removed entries of its copy.
func (c *Copier) checkPolicies() error {
	for _, from := range slices.Sorted(maps.Keys(c.streams)) {
		db, _ := c.choice.target(from)
		for keys := range slices.Chunk(c.streams[from], keysAtOnce) {
			replies, err := c.to.Each(db, keys, []string{"XCFGGET"})
			if err != nil {
				return err
			}
			for i, key := range keys {
				counters := connect.Pairs(replies[i]) // none if the key has expired or was refused
				if slices.ContainsFunc(removalCounters, func(name string) bool { return cmp.Or(counters[name], "0") != "0" }) {
					c.left(Left{
						DB:     from,
						Key:    key,
						Reason: "a policy of the target removes entries of its copy: set policies after the move",
					})
				}
			}
		}
	}
	return nil
}

// takePolicy sends an XPOLICY SET from an RDB file of streamd to the target. It skips the policy if
// only some keys are copied, because the policy would affect other keys.
func (c *Copier) takePolicy(command [][]byte) error {
	if c.choice != (Selection{}) {
		return nil
	}
	var words []string
	for _, word := range command {
		words = append(words, string(word))
	}
	to, err := c.drainedConn(0, nil) // a cluster with one shard accepts it only at the leader
	if err == nil {
		_, err = to.Do(words...)
	}
	if connect.Unavailable(err) {
		c.left(Left{Reason: fmt.Sprintf("the policy %q (%v)", words[2], err)})
		return nil
	}
	return err
}
