package api

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// breaks returns the incompatible changes to the surface of the packages in whole. apidiff compares
// a type of another package only by its name, so breaks also runs it on each package that has such
// a type. It first removes the names outside the surface from the packages of `before`.
func breaks(before, after tree, whole []string) (changes []string) {
	byPackage := map[*types.Package][]types.Object{}
	for name := range surfaceOf(before, whole) {
		byPackage[name.Pkg()] = append(byPackage[name.Pkg()], name)
	}
	for pkg, names := range byPackage {
		short := strings.TrimPrefix(pkg.Path(), module)
		if after[pkg.Path()] == nil {
			changes = append(changes, short+": no longer imported")
			continue
		}
		*pkg = *types.NewPackage(pkg.Path(), pkg.Name()) // in place, because the names point to it
		for _, name := range names {
			pkg.Scope().Insert(name)
		}
		for _, c := range apidiff.Changes(pkg, after[pkg.Path()]).Changes {
			if !c.Compatible {
				changes = append(changes, short+": "+c.Message)
			}
		}
	}
	slices.Sort(changes)
	return changes
}

// surface is a set of names that packages of this module declare.
type surface map[types.Object]bool

// surfaceOf returns the exported names of some packages, all types that a program can reach from
// them, and the constants of these types.
func surfaceOf(tr tree, packages []string) surface {
	s := surface{}
	for _, pkg := range packages {
		for _, name := range exported(tr[module+pkg]) {
			s.addType(name.Type())
			s[name] = true
		}
	}
	return s
}

func exported(pkg *types.Package) (names []types.Object) {
	for _, text := range pkg.Scope().Names() {
		if name := pkg.Scope().Lookup(text); name.Exported() {
			names = append(names, name)
		}
	}
	return names
}

func (s surface) addType(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for arg := range t.TypeArgs().Types() {
			s.addType(arg)
		}
		s.addNamed(t.Origin())
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() || f.Embedded() {
				s.addType(f.Type())
			}
		}
	case *types.Interface:
		for m := range t.Methods() {
			s.addType(m.Type())
		}
	case *types.Signature:
		s.addType(t.Params())
		s.addType(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			s.addType(v.Type())
		}
	case *types.Map:
		s.addType(t.Key())
		s.addType(t.Elem())
	case interface{ Elem() types.Type }: // pointers, slices, arrays and channels
		s.addType(t.Elem())
	}
}

func (s surface) addNamed(t *types.Named) {
	pkg := t.Obj().Pkg()
	if s[t.Obj()] || pkg == nil || !strings.HasPrefix(pkg.Path(), module) {
		return
	}
	s[t.Obj()] = true
	s.addType(t.Underlying())
	for m := range t.Methods() {
		if m.Exported() {
			s.addType(m.Type())
		}
	}
	for _, name := range exported(pkg) {
		if _, constant := name.(*types.Const); constant && types.Identical(name.Type(), t) {
			s[name] = true
		}
	}
}
