package store

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/aof"
)

// NodeReport says what is in a node's data directory and what is wrong with it.
type NodeReport struct {
	Identity
	Log    aof.CheckReport
	Groups []GroupReport
	// Damage is why the node refuses to start; empty if it does not.
	Damage []error
}

// GroupReport is what a node has of a group.
type GroupReport struct {
	Group         uint16
	Term          uint64
	Vote          string // whom it voted for in VoteTerm, "": nobody yet
	VoteTerm      uint64
	Snapshot      string // name of the file, "": none
	SnapshotIndex uint64
	SnapshotTerm  uint64
	SnapshotBytes int64
	First, Last   uint64 // entries in the log, 0: none
}

// IsNodeDir tells whether a directory is one of a node, as far as names say.
func IsNodeDir(fsys aof.FS, dir string) bool {
	if marked, named := adoption(fsys, dir); marked {
		return named
	}
	entries, err := fsys.ReadDir(dir)
	return err == nil && slices.ContainsFunc(entries, func(e aof.Entry) bool {
		return e.Name == identityName && !e.Dir || e.Dir && (e.Name == logName || strings.HasPrefix(e.Name, groupPrefix))
	})
}

// CheckNode examines the data directory of a node that does not run. It reads every byte that a start does, and more, and writes nothing.
// The error is about the examination; what is wrong with the directory is in the report.
func CheckNode(fsys aof.FS, dir string) (NodeReport, error) {
	lock, err := fsys.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return NodeReport{}, err
	}
	defer func() { _ = lock.Close() }()
	var r NodeReport
	found := func(err error) {
		if err != nil {
			r.Damage = append(r.Damage, err)
		}
	}
	r.Identity, err = readIdentity(fsys, dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = unused(fsys, dir)
	} else if err == nil {
		err = whole(fsys, dir, r.Identity)
	}
	found(err)
	_, err = LoadFirstUsers(fsys, dir)
	found(err)
	ids, err := groupsIn(fsys, dir)
	if err != nil {
		return r, err
	}
	logs := map[uint16]*offlineGroup{}
	switch r.Log, err = aof.Check(LogDir(dir), fsys, nil); {
	case errors.Is(err, fs.ErrNotExist) && len(ids) == 0: // it has not joined yet
	case errors.Is(err, fs.ErrNotExist):
		// What whole has found.
	case err != nil:
		return r, fmt.Errorf("%s: %w", logName, err)
	case len(r.Log.Damage) > 0:
		for i := range r.Log.Damage {
			found(&r.Log.Damage[i])
		}
	default:
		logs, _, err = offlineLog(fsys, dir)
		found(err)
	}
	for id := range logs {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		g := logs[id]
		if g == nil {
			g = &offlineGroup{}
		}
		err := g.readDirectory(fsys, GroupDir(dir, id))
		if r.halfBegun(id, g, err) {
			continue
		}
		if err == nil && len(r.Log.Damage) == 0 {
			err = g.check(id)
		}
		if err != nil {
			found(fmt.Errorf("%s%d: %w", groupPrefix, id, err))
		}
		r.Groups = append(r.Groups, g.report(id))
	}
	return r, nil
}

// MendLog repairs a node's log where that loses nothing. Any other damage stays: a node that drops
// entries may lose what it confirmed to others.
func MendLog(fsys aof.FS, dir string) (aof.CheckReport, error) {
	lock, err := fsys.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return aof.CheckReport{}, err
	}
	defer func() { _ = lock.Close() }()
	r, err := aof.Repair(LogDir(dir), fsys, nil)
	if errors.Is(err, fs.ErrNotExist) || r.Unrepairable != "" {
		return aof.CheckReport{}, nil
	}
	return r, err
}

func (g *offlineGroup) report(id uint16) GroupReport {
	r := GroupReport{
		Group: id, Term: g.vote.term, Vote: string(g.vote.candidate), VoteTerm: g.vote.voteTerm,
		SnapshotIndex: g.meta.Index, SnapshotTerm: g.meta.Term, SnapshotBytes: g.meta.Size, First: g.first, Last: g.last,
	}
	if g.snapshot != "" {
		r.Snapshot = filepath.Base(g.snapshot)
	}
	return r
}

// groupsIn lists the groups that have a directory.
func groupsIn(fsys aof.FS, dir string) (ids []uint16, err error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("read data directory: %w", err)
	}
	for _, e := range entries {
		number, ok := strings.CutPrefix(e.Name, groupPrefix)
		if id, err := strconv.ParseUint(number, 10, 16); ok && err == nil && e.Dir {
			ids = append(ids, uint16(id))
		}
	}
	return ids, nil
}
