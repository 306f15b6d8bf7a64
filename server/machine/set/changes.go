package set

import "bytes"

// Same reports whether s is unchanged since `image` was taken from it. It takes constant time.
func (s *Set) Same(image *Set) bool {
	if s.form != image.form || s.Len() != image.Len() {
		return false
	}
	if s.form == formMany {
		return s.tree.root.node == image.tree.root.node
	}
	return s.size == image.size && bytes.Equal(s.small, image.small) && sameDeadlines(s, image)
}

// Changes returns the members that were added, removed or given another deadline since `image` was
// taken from s. It looks only at nodes that have changed. ok is false if it would have to look at
// more than limit members, or if the two sets differ and either is small.
func (s *Set) Changes(image *Set, limit int) (members [][]byte, ok bool) {
	if s.form != formMany || image.form != formMany {
		return nil, s.Same(image)
	}
	now, then := []*node{s.tree.root.node}, []*node{image.tree.root.node}
	for {
		now, then = differing(now, then)
		if fan*(len(now)+len(then)-2) > limit {
			return nil, false
		}
		a, b := height(now), height(then)
		if a == 0 && b == 0 {
			break
		}
		if a >= b {
			now = below(now)
		}
		if b >= a {
			then = below(then)
		}
	}
	had := map[string]struct{}{}
	for _, leaf := range then {
		for i := range leaf.n {
			had[string(leaf.text(i))] = struct{}{}
		}
	}
	for _, leaf := range now {
		for i := range leaf.n {
			text := leaf.text(i)
			_, both := had[string(text)]
			delete(had, string(text))
			if !both || s.Deadline(text) != image.Deadline(text) {
				members = append(members, text)
			}
		}
	}
	for text := range had {
		members = append(members, []byte(text))
	}
	return members, true
}

// differing returns the nodes that are in only one of the lists.
func differing(a, b []*node) (onlyA, onlyB []*node) {
	both := make(map[*node]bool, len(a))
	for _, v := range a {
		both[v] = false
	}
	for _, v := range b {
		if _, found := both[v]; found {
			both[v] = true
		} else {
			onlyB = append(onlyB, v)
		}
	}
	for _, v := range a {
		if !both[v] {
			onlyA = append(onlyA, v)
		}
	}
	return onlyA, onlyB
}

// height returns the number of tree levels below the given nodes, which must all be on one level.
func height(nodes []*node) (levels int) {
	if len(nodes) == 0 {
		return 0
	}
	for v := nodes[0]; v.below != nil; v = v.below[0].node {
		levels++
	}
	return levels
}

// below returns the nodes that are directly below nodes.
func below(nodes []*node) (all []*node) {
	for _, v := range nodes {
		for i := range v.n {
			all = append(all, v.below[i].node)
		}
	}
	return all
}

// Many reports whether s is stored as a tree (formMany) and has too many members for an intset or a
// listpack.
func (s *Set) Many(l *Limits) bool {
	return s != nil && s.form == formMany && int64(s.Len()) > max(l.IntsetEntries, l.ListpackEntries)
}

// AsStoredInter returns s, which is the intersection of some sets, in the form that StoredInter
// would have given it. Both s and the smallest input set must be trees (formMany).
func (s *Set) AsStoredInter(l *Limits) *Set {
	if s.Many(l) {
		return s
	}
	return StoredInter([]*Set{s}, l)
}

// AsStoredDiff returns s, which is the difference of sets, in the form that Diff would have given
// it for storing. Both s and sets[0] must be trees (formMany).
func (s *Set) AsStoredDiff(sets []*Set, l *Limits) *Set {
	if s.Many(l) || subtracts(sets) {
		return s
	}
	return Diff([]*Set{s}, true, l)
}

// ChangesOf is Changes for sets that may be small or nil. If Changes cannot compare the two sets,
// and they have at most min(limit, few) members together, ChangesOf returns all their members.
func ChangesOf(now, then *Set, limit, few int) (members [][]byte, ok bool) {
	all := 0
	for _, s := range []*Set{now, then} {
		if s != nil {
			all += s.Len()
		}
	}
	if now != nil && then != nil {
		if members, ok = now.Changes(then, limit); ok {
			return members, true
		}
	}
	if all > min(limit, few) {
		return nil, false
	}
	for _, s := range []*Set{now, then} {
		if s != nil {
			for text := range s.All() {
				members = append(members, append([]byte(nil), text...))
			}
		}
	}
	return members, true
}
