package follow

import (
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/script"
)

// RefusedLibrary is a library of the source that cannot be loaded here.
type RefusedLibrary struct {
	Name   string
	Reason error
}

// ReadLibraries runs the libraries of a snapshot, and returns the change that replaces this
// server's libraries by them. It needs no lock.
func ReadLibraries(codes [][]byte) (c library.Change, refused []RefusedLibrary) {
	c.Mode = library.Flush
	var all []*library.Library
	for _, code := range codes {
		if l, err := script.ReadLibrary(code); err == nil {
			all = append(all, l)
		} else {
			name, _ := script.LibraryName(code) // err says why there is none
			refused = append(refused, RefusedLibrary{name, err})
		}
	}
	var err error
	if c.Add, err = library.NewSet(all...); err != nil {
		for _, l := range all {
			refused = append(refused, RefusedLibrary{l.Name, err})
		}
	}
	return c, refused
}

// Libraries makes a change of the libraries, where there is only one shard.
func (a *Applier) Libraries(c library.Change, nowMS int64) error {
	a.op.Reset()
	machine.LibraryOp(&a.op, c)
	return a.propose(nowMS)
}

// LibraryChange returns the change that a command of the source asks of a cluster with several
// shards. ok is false for other commands, and for malformed ones, which Command counts as left out.
// It needs no lock.
//
// The cluster stores the change separately from the position in the source, so some changes come
// again after a failover. They must then succeed, although the libraries are ahead of them.
func (a *Applier) LibraryChange(args [][]byte) (c library.Change, ok bool) {
	if len(args) == 0 || !resp.Is(args[0], "FUNCTION") {
		return c, false
	}
	spec, err := a.Table.Find(args)
	if err != nil || spec.Parse == nil {
		return c, false
	}
	var op machine.Op
	if _, err := spec.Parse(args, &op); err != nil || op.Err != nil || op.Kind != machine.Function {
		return c, false
	}
	if c, err = machine.LibraryChange(&op); c.Mode == library.Append || c.Mode == library.Replace {
		c.Mode = library.Displace
	}
	return c, err == nil
}
