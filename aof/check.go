package aof

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
)

// CheckReport says what is in a data directory and what is wrong with it.
type CheckReport struct {
	Report               // as Open would give it, up to the first damage that a repair cannot undo; Cut and Short are what Open mends by itself
	Damage []DamageError // why Open refuses; empty if it does not
	Mends  []Mend        // what Repair writes as it was: nothing is lost there
	Drops  []Drop        // what Repair takes away so that Open no longer refuses
	// Unrepairable says why Repair cannot help; empty if it can, or need not.
	Unrepairable string
	Aside        []Aside // after Repair: the files as they were
}

// Mend is a place whose content follows from the rest, beyond doubt.
type Mend struct {
	File   string
	Offset int64
	What   string
}

func (m Mend) String() string { return fmt.Sprintf("%s at offset %d: %s", m.File, m.Offset, m.What) }

// Drop is one thing that Repair takes out of the log. The bytes stay in a file beside it.
type Drop struct {
	File   string
	Offset int64  // 0: all of the file
	Frames int    // whole frames that are lost although each is intact by itself
	First  uint64 // their lowest and highest index, if there are any
	Last   uint64
}

func (d Drop) String() string {
	var b strings.Builder
	b.WriteString(d.File)
	if d.Offset > 0 {
		fmt.Fprintf(&b, " from offset %d on", d.Offset)
	}
	if d.Frames > 0 {
		fmt.Fprintf(&b, ", with %d intact frames of index %d to %d", d.Frames, d.First, d.Last)
	}
	return b.String()
}

// Aside is a file that Repair kept. Renaming all From to To, in order, undoes the repair, as long
// as no server has written there since.
type Aside struct{ From, To string }

// Visitor sees what is in a damaged directory. Each of its functions may be nil.
type Visitor struct {
	Begin   func() // comes first, again if what was seen turns out to be damaged
	Restore func(r io.Reader, index uint64) error
	Apply   func(payload []byte, index uint64) error
	Kept    func()                             // a repair keeps what was seen so far
	Lost    func(payload []byte, index uint64) // of a frame that is intact, and that a repair drops because others before it are missing

	// Always makes Begin, Restore and Apply see a directory without damage too.
	Always bool
	// Unusable has intact frames that count as damaged, by index, each with the reason.
	Unusable map[uint64]string
}

// Check examines a data directory that no server has open, and changes nothing. v, if there is one,
// sees its content if it is damaged.
func Check(dir string, fs FS, v *Visitor) (CheckReport, error) {
	report, _, err := locked(dir, fs, v, false)
	return report, err
}

// Repair makes Open accept the directory, by dropping what Check lists and nothing else. What it
// changes stays beside the log in files whose names end in ".dropped". The report tells what was
// found before.
func Repair(dir string, fs FS, v *Visitor) (CheckReport, error) {
	report, p, err := locked(dir, fs, v, true)
	if err != nil || len(report.Damage) == 0 {
		return report, err
	}
	if report.Unrepairable != "" {
		return report, fmt.Errorf("cannot repair %s: %s", dir, report.Unrepairable)
	}
	defer p.release()
	err = p.repair(&report)
	report.Aside = p.aside
	return report, err
}

// examination is a replay that looks past damage.
type examination struct {
	replay
	release func()
	bad     []string // snapshots that a repair takes away
	damage  *DamageError
	aside   []Aside
}

// locked examines the directory under its lock, and keeps the lock if there is something to repair and it is asked to.
func locked(dir string, fs FS, v *Visitor, keep bool) (CheckReport, *examination, error) {
	if fs == nil {
		fs = OS()
	}
	if _, err := readLayout(fs, dir); err != nil { // before the lock leaves a file in a directory of somebody else
		return CheckReport{}, nil, err
	}
	lock, err := fs.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return CheckReport{}, nil, err
	}
	release := func() { _ = lock.Close() }
	if v == nil {
		v = &Visitor{}
	}
	report, p, err := examine(dir, fs, v)
	if err != nil || !keep || len(report.Damage) == 0 || report.Unrepairable != "" {
		release()
		return report, nil, err
	}
	p.release = release
	return report, p, nil
}

// examine replays the directory as a start does. If that refuses it, it does so again, mends what
// it can, and finds out what has to go.
func examine(dir string, fs FS, v *Visitor) (CheckReport, *examination, error) {
	names, err := readLayout(fs, dir)
	if err != nil {
		return CheckReport{}, nil, err
	}
	p := &examination{replay: replay{fs: fs, dir: dir, layout: names, unusable: v.Unusable}}
	if v.Always {
		if p.restore, p.apply = v.Restore, v.Apply; v.Begin != nil {
			v.Begin()
		}
	}
	err = p.run()
	report := CheckReport{Report: p.report()}
	if err == nil {
		return report, p, nil
	}
	var bad []string
	for {
		var damage *DamageError
		if !errors.As(err, &damage) {
			return report, nil, err
		}
		if !slices.Contains(report.Damage, *damage) {
			report.Damage = append(report.Damage, *damage)
		}
		if p.mending != nil && p.problem != badSnapshot {
			p.damage = damage
			break
		}
		if p.mending != nil {
			snap, _ := names.newest()
			bad = append(bad, snap.name)
			report.Drops = append(report.Drops, Drop{File: snap.name})
			names.snapshots = names.snapshots[:len(names.snapshots)-1]
			if len(names.snapshots) == 0 && len(names.segments) == 0 {
				report.Unrepairable = "it is the only snapshot, and there is no log"
				return report, p, nil
			}
		}
		if v.Begin != nil {
			v.Begin()
		}
		p = &examination{replay: replay{fs: fs, dir: dir, layout: names, mending: &logFixes{}, restore: v.Restore, apply: v.Apply}, bad: bad}
		p.unusable = v.Unusable
		if err = p.run(); err == nil {
			break
		}
	}
	report.Report = p.report()
	for _, m := range p.mending.list {
		report.Mends = append(report.Mends, Mend{m.file, m.offset, m.what})
	}
	return report, p, p.judge(&report, v)
}

// judge says what has to go for the log to end at the damage.
func (p *examination) judge(report *CheckReport, v *Visitor) error {
	if v.Kept != nil {
		v.Kept()
	}
	switch {
	case p.damage == nil:
		return nil
	case p.layout.shared:
		report.Unrepairable = "a node that drops entries from its log may lose what it confirmed to others"
	case p.problem == missingStart && p.base.Name == "":
		report.Unrepairable = "the log does not begin where a snapshot ends, and there is no other snapshot"
		report.Drops = nil
	case p.problem == missingStart, p.problem == badFrames:
		return p.drops(report, v)
	case p.problem == missingLog: // nothing to drop: an empty segment will do
	}
	return nil
}

// drops lists what goes if the log is to end at the damage.
func (p *examination) drops(report *CheckReport, v *Visitor) error {
	for i := p.damaged(); i < len(p.live); i++ {
		d := Drop{File: p.live[i].name}
		if p.live[i].name == p.damage.File && p.next > p.base.Index {
			d.Offset = p.damage.Offset
		}
		r, err := openSegment(p.fs, filepath.Join(p.dir, d.File))
		if err != nil && !IsDamage(err) {
			return err
		}
		if err == nil {
			m, err := r.remains(max(d.Offset, segmentHeaderSize), v.Lost)
			end := r.size
			r.close()
			if err != nil {
				return err
			}
			d.Frames, d.First, d.Last = m.frames, m.first, m.last
			if d.Offset > 0 && (d.Offset == end || m.end == 0) {
				continue // nothing is there
			}
		}
		report.Drops = append(report.Drops, d)
	}
	return nil
}

// damaged returns which live segment the damage is in.
func (p *examination) damaged() int {
	return max(0, slices.IndexFunc(p.live, func(s segmentFile) bool { return s.name == p.damage.File }))
}
