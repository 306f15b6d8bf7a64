// Package btrees lets structures contain the B-trees of tidwall/btree without slowing the build.
//
// The compiler generates all methods of a generic type again in each package from which the type
// can be reached, even through unexported fields. For the trees of streams and groups that would be
// 2,800 functions and several seconds in each of twenty packages. The types here have no methods,
// so only a package that calls Of or MapOf pays. These calls cost nothing at run time.
package btrees

import (
	"cmp"

	"github.com/tidwall/btree"
)

// Tree is a btree.BTreeG without its methods.
type Tree[T any] btree.BTreeG[T]

// New returns an empty tree that takes no locks.
func New[T any](less func(a, b T) bool) *Tree[T] {
	return (*Tree[T])(btree.NewBTreeGOptions(less, btree.Options{NoLocks: true}))
}

// Of returns t with its methods.
func Of[T any](t *Tree[T]) *btree.BTreeG[T] { return (*btree.BTreeG[T])(t) }

// Copy returns a copy of t. The two trees share each node until one of them changes it.
func Copy[T any](t *Tree[T]) *Tree[T] { return (*Tree[T])(Of(t).Copy()) }

// Map is a btree.Map without its methods. The zero value is an empty map.
type Map[K cmp.Ordered, V any] btree.Map[K, V]

// MapOf returns m with its methods.
func MapOf[K cmp.Ordered, V any](m *Map[K, V]) *btree.Map[K, V] { return (*btree.Map[K, V])(m) }

// CopyMap returns a copy of m. The two maps share each node until one of them changes it.
func CopyMap[K cmp.Ordered, V any](m *Map[K, V]) *Map[K, V] { return (*Map[K, V])(MapOf(m).Copy()) }

// Hint remembers where the last operation on a Tree took place. The zero value is ready.
type Hint = btree.PathHint
