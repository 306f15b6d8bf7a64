package aof_test

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/tests/suite"
)

// damaged is a data directory with one damaged file.
type damaged struct {
	name   string
	files  map[string][]byte
	file   string
	from   int64 // first wrong byte
	wrong  int64 // number of wrong or missing bytes
	intact int   // number of ops before the first damaged one
}

// frameAt is the place of an op in the log.
type frameAt struct {
	path     string
	from, to int64
	op       int
}

func framesOf(t *testing.T, files map[string][]byte) (list []frameAt) {
	t.Helper()
	fs := crashfs.New()
	for _, path := range slices.Sorted(maps.Keys(files)) {
		fs.WriteFile(path, files[path])
		if !strings.HasSuffix(path, ".log") {
			continue
		}
		err := aof.ReadSegment(fs, path, func(r aof.Record) error {
			if r.Bad != "" {
				t.Fatal(r.Bad)
			}
			if r.Header.Type == aof.FrameOps {
				list = append(list, frameAt{path, r.Offset, r.Offset + aof.HeaderSize + int64(len(r.Payload)), int(r.Header.Index)})
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return list
}

// damages returns directories with one damaged file each. Files are cut off, longer, missing, have
// a flipped byte or a page of zeros, at every place that matters.
func damages(t *testing.T) (list []damaged) {
	t.Helper()
	whole, segments, snapshots := directoryOf3(t, 0)
	frames := framesOf(t, whole)
	add := func(what, path string, from, wrong int64, b []byte) {
		d := damaged{
			name:   fmt.Sprintf("%s %s at %d", filepath.Base(path), what, from),
			files:  maps.Clone(whole),
			file:   path,
			from:   from,
			wrong:  wrong,
			intact: 120,
		}
		d.files[path] = b
		if b == nil {
			delete(d.files, path)
		}
		for _, f := range frames {
			if f.path == path && f.to > from && f.from < from+wrong {
				d.intact = min(d.intact, f.op-1)
			}
		}
		list = append(list, d)
	}
	for _, path := range slices.Concat(segments, snapshots) {
		b := whole[path]
		size := int64(len(b))
		places := []int64{0, 1, 8, 16, 31, 32, 33, 40, 48, 60, size / 2, size - 60, size - 53, size - 9, size - 5, size - 1}
		for i, f := range frames {
			if f.path == path && (i%7 == 0 || i+1 == len(frames) || frames[i+1].path != path) {
				places = append(places, f.from, f.from+5, f.from+43, f.from+44, f.to-1, f.to, f.to+1, f.to+44, f.to+88)
			}
		}
		slices.Sort(places)
		for _, at := range slices.Compact(places) {
			if at < 0 || at >= size {
				continue
			}
			add("cut off", path, at, size-at, b[:at])
			flipped := bytes.Clone(b)
			flipped[at] ^= 0x55
			add("flipped", path, at, 1, flipped)
			zeroed := bytes.Clone(b)
			end := min(size, at+512)
			clear(zeroed[at:end])
			add("zeroed", path, at, end-at, zeroed)
		}
		add("longer by zeros", path, size, 0, append(bytes.Clone(b), make([]byte, 4096)...))
		add("longer by noise", path, size, 0, append(bytes.Clone(b), "something else"...))
		add("missing", path, 0, size, nil)
	}
	return list
}

// TestDamages damages the files of a log that was closed properly. A start either has all synced
// ops or is refused. A repair keeps at least every op before the first damaged one, and can be
// undone.
func TestDamages(t *testing.T) {
	starts, repairs, beyond := 0, 0, 0
	for _, d := range damages(t) {
		snapshot := strings.HasSuffix(d.file, ".snap")
		s, _, err := openFiles(d.files)
		if err == nil {
			starts++
			// If everything from some frame to the end is zero, including the mark behind it, the
			// log looks as if these frames had never been written (docs/internals/format/log.md).
			untold := strings.Contains(d.name, "zeroed") && d.intact == 119 && len(s.ops) == 119
			if !slices.Equal(s.ops, ops(120)) && !untold {
				t.Errorf("%s: the start goes on with %d ops", d.name, len(s.ops))
			}
			continue
		}
		if !isDamage(err) {
			t.Errorf("%s: %v", d.name, err)
			continue
		}
		fs := crashfs.New()
		for path, b := range d.files {
			fs.WriteFile(path, b)
		}
		before := contents(t, fs)
		checked, err := aof.Check(dir, fs, nil)
		if err != nil || len(checked.Damage) == 0 || !maps.Equal(before, contents(t, fs)) {
			t.Errorf("%s: check: %+v, %v", d.name, checked, err)
		}
		report, err := aof.Repair(dir, fs, nil)
		if report.Unrepairable != "" {
			beyond++
			if !snapshot || !maps.Equal(before, contents(t, fs)) {
				t.Errorf("%s: beyond repair: %s", d.name, report.Unrepairable)
			}
			if d.wrong == 1 && strings.Contains(d.name, "flipped") {
				t.Errorf("%s: the state is whole, and beyond repair: %s", d.name, report.Unrepairable)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: repair: %v", d.name, err)
			continue
		}
		repairs++
		disk := crashfs.New()
		for name, b := range contents(t, fs) {
			disk.WriteFile(filepath.Join(dir, name), []byte(b))
		}
		_, s, _ = mustOpen(t, disk)
		if len(s.ops) < d.intact || !isPrefix(s.ops, ops(120)) {
			t.Errorf("%s: %d ops after the repair, %d were intact; %v", d.name, len(s.ops), d.intact, report.Damage)
		}
		if report.LastIndex != uint64(len(s.ops)) {
			t.Errorf("%s: %d ops after the repair, check promised %d", d.name, len(s.ops), report.LastIndex)
		}
		for _, a := range report.Aside {
			if err := fs.Rename(filepath.Join(dir, a.From), filepath.Join(dir, a.To)); err != nil {
				t.Errorf("%s: undo: %v", d.name, err)
			}
		}
		after := contents(t, fs)
		maps.DeleteFunc(after, func(name, _ string) bool { return strings.HasSuffix(name, ".dropped") })
		if !maps.Equal(before, after) {
			t.Errorf("%s: undone, the directory has %q", d.name, slices.Sorted(maps.Keys(after)))
		}
	}
	t.Logf("%d started, %d repaired, %d beyond repair", starts, repairs, beyond)
}

// TestOneWrongByte: a repair restores any single wrong byte in the frames of a log.
func TestOneWrongByte(t *testing.T) {
	file, starts := segmentOf8K(t, 20, false)
	for at := starts[0]; at < starts[19]; at += suite.Scale[int64](5, 23, 5) { // the last frame may not be synced
		b := bytes.Clone(file)
		b[at] ^= byte(1 + at%255)
		fs := crashfs.New()
		fs.WriteFile(firstSegment, b)
		if report, err := aof.Repair(dir, fs, nil); err != nil || len(report.Drops) > 0 || report.LastIndex != 20 {
			t.Fatalf("byte %d: %+v, %v", at, report, err)
		}
		if _, s, _ := mustOpen(t, fs); !slices.Equal(s.ops, ops(20)) {
			t.Fatalf("byte %d: %d ops", at, len(s.ops))
		}
	}
}
