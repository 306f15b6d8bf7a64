package need

import (
	"cmp"
	"math"
	"slices"

	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/set"
	"github.com/streamd/streamd/server/machine/zset"
)

// sliceBytes is the size of a reference to an element.
const sliceBytes = 24

// elements returns how many of n elements the collection at key has, and their likely size.
func (r Request) elements(key []byte, n int64) (count, size int64) {
	o := r.at(key)
	if o == nil || o.Items == nil {
		return 0, 0
	}
	all := int64(o.Items.Len())
	if n < 0 || n >= all {
		return all, o.Items.SizeBytes()
	}
	return n, (o.Items.SizeBytes()/all + 1) * n
}

func scanned(r Request) int64 {
	_, size := r.elements(r.Op.Key, min(r.Op.N[machine.ScanCount], machine.MostAtOnce))
	return appended(size)
}

func sorted(r Request) int64 {
	rows, rowBytes := r.elements(r.Op.Key, r.Op.N[machine.SortCount])
	n, size := r.elements(r.Op.Key, -1)
	if r.Op.Flags&machine.SortAsIs != 0 {
		n, size = rows, rowBytes
	}
	columns := int64(max(len(r.Op.Args), 1))
	if r.Op.Flags&machine.SortStore != 0 {
		size += rowBytes * columns
	}
	return size + n*(2*sliceBytes+8) + rows*columns*sliceBytes
}

// Workers take single elements, which is how a full server drains. Such ops never ask.

func listMove(r Request) int64 {
	if r.Op.N[machine.MoveCount] <= 1 {
		return 0
	}
	n, size := r.elements(r.Op.Args[0], r.Op.N[machine.MoveCount])
	return size + n*sliceBytes
}

// setPop counts the reply, or the new set. An undo keeps the old leaves too. The members are all over
// the set, so some thousand of them touch most leaves.
func setPop(r Request) int64 {
	count := r.Op.N[machine.PopCount]
	if count <= 1 {
		return 0
	}
	all, _ := r.elements(r.Op.Key, -1)
	_, size := r.elements(r.Op.Key, count)
	if count >= all || size < room.MinAskedBytes {
		return 0
	}
	left := all - count
	if left*5 <= count { // the others make a new set
		_, size = r.elements(r.Op.Key, 4*left)
		return size
	}
	if !r.Undoable {
		return r.replied(size)
	}
	const leafMembers, inlineBytes, sharedBytes = 48, 300, 40
	memberBytes := size / count
	if memberBytes > inlineBytes { // the copy of a leaf shares long members
		memberBytes = sharedBytes
	}
	touched := 1 - math.Pow(float64(left)/float64(all), leafMembers)
	return r.replied(size) + int64(touched*float64(all*memberBytes))
}

func sortedSetPop(r Request) int64 {
	if r.Op.N[machine.PopCount] <= 1 {
		return 0
	}
	r.Whole = r.Whole || r.Op.Flags&machine.PopKeyed != 0
	for _, key := range r.Op.Args {
		if n, size := r.elements(key, r.Op.N[machine.PopCount]); n > 0 {
			return r.replied(size)
		}
	}
	return 0
}

// selected returns the number and the size of the members that the op selects at key.
func (r Request) selected(key []byte) (count, size int64) {
	if o := r.at(key); o != nil {
		if t, ok := o.Items.(*zset.T); ok {
			return r.elements(key, int64(zset.Selected(r.Op, t)))
		}
	}
	return 0, 0
}

func storedRange(r Request) int64 {
	n, size := r.selected(r.Op.Key)
	return size + n*2*sliceBytes
}

// removedRange counts the draft, which is a clone that loses the members.
func removedRange(r Request) int64 {
	all, size := r.elements(r.Op.Key, -1)
	if r.Whole || all <= machine.MostAtOnce {
		return 0
	}
	if n, _ := r.selected(r.Op.Key); n <= machine.MostAtOnce {
		return 0
	}
	return size
}

func geoSearch(r Request) int64 {
	n, _ := r.selected(r.Op.Key)
	return appended(n * (sliceBytes + 16))
}

func sortedSetMove(r Request) int64 {
	if r.Op.N[machine.MoveCount] == 1 {
		return 0
	}
	_, size := r.selected(r.Op.Args[0])
	return size + r.replied(size)
}

func setAlgebra(r Request) int64 {
	switch r.Op.N[machine.SetOperation] {
	case machine.SetInter:
		return intersection(r)
	case machine.SetDiff:
		return difference(r)
	case machine.SetUnion, machine.SetUnionCard:
		if r.Op.Kind == machine.SStore {
			return union(r)
		}
		// The result starts as a clone of the largest set.
		return union(r) - r.sizeAt(slices.MaxFunc(r.Op.Args, r.bySize))
	}
	return 0
}

func (r Request) bySize(a, b []byte) int { return cmp.Compare(r.sizeAt(a), r.sizeAt(b)) }

func union(r Request) int64 {
	largest := slices.MaxFunc(r.Op.Args, r.bySize)
	size := r.sizeAt(largest)
	for _, key := range r.Op.Args {
		size += r.share(key, [][]byte{largest}, false)
	}
	return size
}

func intersection(r Request) int64 {
	return r.share(slices.MinFunc(r.Op.Args, r.bySize), r.Op.Args, true)
}

func difference(r Request) int64 { return r.share(r.Op.Args[0], r.Op.Args[1:], false) }

// share returns the size of the members at key that are in all of the others, or else in none.
func (r Request) share(key []byte, others [][]byte, inAll bool) int64 {
	n, size := r.elements(key, -1)
	if size < room.MinAskedBytes {
		return size
	}
	items := r.at(key).Items
	var kept int64
	for i := range int64(samples) {
		member := memberAt(items, int(i*n/samples))
		if !slices.ContainsFunc(others, func(other []byte) bool { return has(r.at(other), member) != inAll }) {
			kept++
		}
	}
	return size * kept / samples
}

func memberAt(items machine.Collection, rank int) []byte {
	switch v := items.(type) {
	case *set.Set:
		c := v.From(rank)
		c.Next()
		return c.Text()
	case *zset.T:
		c := v.From(rank)
		c.Next()
		return c.Member
	}
	return nil
}

func has(o *machine.Object, member []byte) bool {
	if o == nil {
		return false
	}
	switch v := o.Items.(type) {
	case *set.Set:
		return v.Has(member)
	case *zset.T:
		return v.Find(member).Found
	}
	return false
}
