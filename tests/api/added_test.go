package api

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// forUsers lists the packages that are meant for other programs.
var forUsers = []string{"queue", "server", "server/servertest", "server/settings"}

// TestNewNames prints the names that the next release would freeze, although no user needs them.
func TestNewNames(t *testing.T) {
	dir := extract(t, release, ".")
	packages, names := additions(t, dir, root)
	for _, pkg := range packages {
		t.Errorf("the new package %s can be imported: move it into a folder named internal", pkg)
	}
	for _, name := range names {
		fmt.Println("newly exported:", name) // t.Log would need -v
	}
}

// additions returns the importable packages that only the module in newDir has, and the new names
// that programs can reach through the other ones.
func additions(t *testing.T, oldDir, newDir string) (packages, names []string) {
	released := importable(t, oldDir)
	for _, pkg := range importable(t, newDir) {
		if !slices.Contains(released, pkg) {
			packages = append(packages, pkg)
		}
	}
	known := reachable(load(t, oldDir, released), released)
	for name := range reachable(load(t, newDir, released), released) {
		if !known[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return packages, names
}

// reachable returns the exported names, fields and methods on the surface of some packages, except
// those that the packages for users declare.
func reachable(tr tree, packages []string) map[string]bool {
	names := map[string]bool{}
	for name := range surfaceOf(tr, packages) {
		pkg := strings.TrimPrefix(name.Pkg().Path(), module)
		if slices.Contains(forUsers, pkg) {
			continue
		}
		if name.Exported() {
			names[pkg+"."+name.Name()] = true
		}
		for _, member := range membersOf(name) {
			if member.Exported() {
				names[pkg+"."+name.Name()+"."+member.Name()] = true
			}
		}
	}
	return names
}

// membersOf returns the fields and methods of a type, and nothing for other names.
func membersOf(name types.Object) (members []types.Object) {
	named, ok := name.Type().(*types.Named)
	if !ok || named.Obj() != name {
		return nil
	}
	for m := range named.Methods() {
		members = append(members, m)
	}
	switch t := named.Underlying().(type) {
	case *types.Struct:
		for f := range t.Fields() {
			members = append(members, f)
		}
	case *types.Interface:
		for m := range t.Methods() {
			members = append(members, m)
		}
	}
	return members
}

func TestAdditionsAreFound(t *testing.T) {
	before := writeModule(t, map[string]string{
		"queue": `type Job struct{}`,
		"disk":  `type File struct{ Name string; base }; type base struct{}`,
	})
	after := writeModule(t, map[string]string{
		"queue": `type Job struct{ Name string }; func Add() {}`,
		"disk": `import "` + module + `internal/mode"
			type File struct{ Name, Path, private string; base }
			type base struct{}
			func (base) Close() {}
			type FS interface{ Sync(mode.Mode) }
			var Null File`,
		"internal/mode": `type Mode int; type Unused int`,
		"helper":        ``,
	})
	packages, names := additions(t, before, after)
	if !slices.Equal(packages, []string{"helper"}) {
		t.Errorf("found the packages %q", packages)
	}
	want := []string{"disk.FS", "disk.FS.Sync", "disk.File.Path", "disk.Null", "disk.base.Close", "internal/mode.Mode"}
	if !slices.Equal(names, want) {
		t.Errorf("found %q, want %q", names, want)
	}
}
