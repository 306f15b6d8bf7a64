package importer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/script"
)

// Libraries of functions belong to no database and no slot. So a Selection does not limit them, and
// each primary of a cluster needs all of them.

// libraries has the code of each library, by its name.
type libraries map[string]string

func (l libraries) names() []string { return slices.Sorted(maps.Keys(l)) }

// join adds the libraries of another primary. It leaves out a second code for the same name.
func (l libraries) join(more libraries) (left []Left) {
	for _, name := range more.names() {
		if code, known := l[name]; !known {
			l[name] = more[name]
		} else if code != more[name] {
			left = append(left, leftLibrary(name, "the primaries of the source have different code: load the same on all"))
		}
	}
	return left
}

func leftLibrary(name, reason string) Left { return Left{Reason: "library " + name + ": " + reason} }

// errUnlisted is wrapped by the error for a server that may have libraries, but does not show them.
var errUnlisted = errors.New("the libraries of functions cannot be read")

// askLibraries returns the libraries of a server. A server without libraries may refuse FUNCTION
// LIST.
func askLibraries(n *connect.Conn) (libraries, error) {
	all := libraries{}
	list, err := n.Do("FUNCTION", "LIST", "WITHCODE")
	var refusal resp.Error
	if !errors.As(err, &refusal) {
		for _, l := range list.Elems {
			about := connect.Pairs(l)
			all[about["library_name"]] = about["library_code"]
		}
		return all, err
	}
	if refusal.Code() != "ERR" && refusal.Code() != "NOPERM" {
		return nil, err
	}
	info, err := n.Do("INFO", "memory")
	if err != nil && !errors.As(err, new(resp.Error)) {
		return nil, err
	}
	if count := connect.ParseInfo(info)["number_of_libraries"]; count == "0" || count == "" && refusal.Code() == "ERR" {
		return all, nil
	}
	return nil, fmt.Errorf("%w at %s, which must allow FUNCTION LIST: %s", errUnlisted, n.Addr, strings.TrimSpace(string(refusal)))
}

// libraries returns the libraries of all primaries. left names what cannot be copied from them.
func (p *Place) libraries() (all libraries, left []Left, err error) {
	all = libraries{}
	for _, n := range p.Nodes {
		own, err := askLibraries(n)
		if errors.Is(err, errUnlisted) {
			left = append(left, Left{Reason: err.Error()})
		} else if err != nil {
			return nil, nil, err
		}
		left = append(left, all.join(own)...)
	}
	return all, left, nil
}

// deleteLibraries deletes the chosen libraries on each primary.
func (p *Place) deleteLibraries(chosen func(name, code string) bool) (deleted int64, err error) {
	names := map[string]bool{}
	for _, n := range p.Nodes {
		own, err := askLibraries(n)
		if err != nil {
			return 0, err
		}
		for name, code := range own {
			if !chosen(name, code) {
				continue
			}
			if _, err := n.Do("FUNCTION", "DELETE", name); err != nil {
				return 0, err
			}
			names[name] = true
		}
	}
	return int64(len(names)), nil
}

// storeLibraries loads libraries on each primary that lacks them or has other code.
func (p *Place) storeLibraries(all libraries) (stored int64, left []Left, err error) {
	if len(all) == 0 {
		return 0, nil, nil
	}
	sent, refusals := libraries{}, map[string]string{}
	for _, n := range p.Nodes {
		own, err := askLibraries(n)
		if err != nil && !errors.Is(err, errUnlisted) {
			return 0, nil, err
		}
		lacking := maps.Clone(all)
		maps.DeleteFunc(lacking, func(name, code string) bool { return own[name] == code })
		if err := storeLibraries(n, lacking, refusals); err != nil {
			return 0, nil, err
		}
		maps.Copy(sent, lacking)
	}
	for _, name := range slices.Sorted(maps.Keys(refusals)) {
		left = append(left, leftLibrary(name, refusals[name]))
	}
	return int64(len(sent) - len(left)), left, nil
}

// storeLibraries loads libraries, and notes the reply to each refused one in refusals. It first
// tries all in one command, because a function may have moved from one library to another.
func storeLibraries(n *connect.Conn, all libraries, refusals map[string]string) error {
	var codes [][]byte
	for _, name := range all.names() {
		codes = append(codes, []byte(all[name]))
	}
	var refusal resp.Error
	if len(codes) > 1 {
		if _, err := n.Do("FUNCTION", "RESTORE", string(rdb.AppendLibraries(nil, codes)), "REPLACE"); !errors.As(err, &refusal) {
			return err
		}
	}
	for _, name := range all.names() {
		_, err := n.Do("FUNCTION", "LOAD", "REPLACE", all[name])
		if errors.As(err, &refusal) && (refusal.Code() == "ERR" || refusal.Code() == "NOPERM") {
			refusals[name] = string(refusal)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// copyLibraries stores the libraries of a snapshot. A Copier with a record leaves that to Sweep,
// which knows the libraries of all primaries. The pipes are drained.
func (c *Copier) copyLibraries(codes [][]byte) error {
	own := libraries{}
	for _, code := range codes {
		if name, err := script.LibraryName(code); err == nil {
			own[name] = string(code)
		} else {
			line, _, _ := strings.Cut(string(code), "\n")
			c.left(leftLibrary(fmt.Sprintf("%.80q", line), err.Error()))
		}
	}
	for _, l := range c.libraries.join(own) {
		c.left(l)
	}
	if c.record != nil {
		return nil
	}
	_, err := c.storeLibraries(own)
	return err
}

// storeLibraries loads libraries on the target, and leaves out those that it refuses.
func (c *Copier) storeLibraries(all libraries) (stored int64, err error) {
	stored, refused, err := c.to.storeLibraries(all)
	for _, l := range refused {
		c.left(l)
	}
	return stored, err
}

// CompareLibraries returns the libraries that some primary of `to` lacks or has with other code. If
// exact is true, it also returns the libraries that only `to` has. The differences have no Key.
func CompareLibraries(from, to *Place, exact bool) (different []Difference, err error) {
	all, left, err := from.libraries()
	if err != nil {
		return nil, err
	}
	reasons := map[string]string{}
	for _, n := range to.Nodes {
		own, err := askLibraries(n)
		if err != nil {
			return nil, err
		}
		for name, code := range all {
			if own[name] == "" {
				reasons[name] = "missing"
			} else if own[name] != code {
				reasons[name] = "its code differs"
			}
		}
		for name := range own {
			if exact && len(left) == 0 && all[name] == "" {
				reasons[name] = "extra"
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		left = append(left, leftLibrary(name, reasons[name]))
	}
	for _, l := range left {
		different = append(different, Difference{Reason: l.Reason})
	}
	return different, nil
}
