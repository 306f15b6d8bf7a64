package store

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/tests/suite"
)

// files is what is in the log's directory.
func files(t testing.TB, fs *crashfs.FS) map[string][]byte {
	t.Helper()
	entries, err := fs.ReadDir(LogDir(testDir))
	if err != nil {
		t.Fatal(err)
	}
	list := map[string][]byte{}
	for _, e := range entries {
		if path := filepath.Join(LogDir(testDir), e.Name); e.Name == "base" || strings.HasSuffix(e.Name, ".log") {
			list[path] = fs.ReadFile(path)
		}
	}
	return list
}

// openFiles opens a log made of files.
func openFiles(files map[string][]byte) (*NodeLog, aof.Report, error) {
	fs := crashfs.New()
	for path, b := range files {
		fs.WriteFile(path, b)
	}
	return OpenNodeLog(logOptions(fs), func(error) {})
}

func isRefusal(err error) bool { return aof.IsDamage(err) || errors.Is(err, aof.ErrVersion) }

// flips calls f with every bit of b flipped in turn; the shorter runs leave out some bits.
func flips(b []byte, f func(bit int)) {
	for bit := 0; bit < len(b)*8; bit += suite.Scale(29, 101, 1) {
		b[bit/8] ^= 1 << (bit % 8)
		f(bit)
		b[bit/8] ^= 1 << (bit % 8)
	}
}

// Every bit of a log of 8 KiB, flipped: it is refused, or all is there but possibly the last entry, each by itself acked; and all of it
// after an orderly end, and once it is marked.
func TestEveryBitFlipOfALog(t *testing.T) {
	t.Parallel()
	const n = 20
	for _, closed := range []bool{false, true} {
		fs := crashfs.New()
		o := logOptions(fs)
		o.SegmentBytes = 8 << 10
		s, _, err := OpenNodeLog(o, noFatal(t))
		if err != nil {
			t.Fatal(err)
		}
		for i := uint64(1); i <= n; i++ {
			mustStore(t, s.Group(1), i, i, 1)
			mustStore(t, s.Group(2), i, i, 1)
		}
		if closed {
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		}
		list := files(t, fs.Killed())
		_ = s.Close()
		if len(list) != 2 {
			t.Fatalf("%d files", len(list))
		}
		refused, cut, lost, size := 0, 0, 0, 0
		for path, b := range list {
			size += len(b)
			flips(b, func(bit int) {
				s, report, err := openFiles(list)
				if err != nil {
					if !isRefusal(err) {
						t.Fatalf("bit %d of %s: %v", bit, path, err)
					}
					refused++
					return
				}
				defer s.Close()
				if report.Cut == nil {
					t.Fatalf("bit %d of %s: it goes unnoticed", bit, path)
				}
				cut++
				wantLog(t, s.Group(1), testEntries(1, n, 1)...)
				if last, _ := s.Group(2).LastIndex(); last == n || closed {
					wantLog(t, s.Group(2), testEntries(1, n, 1)...) // what was flipped comes after it
					return
				}
				lost++
				wantLog(t, s.Group(2), testEntries(1, n-1, 1)...)
			})
		}
		t.Logf("closed %v: %d bytes, %d flips refused, %d reported at the end, of which %d lost the last entry", closed, size, refused, cut, lost)
	}
}

// An entry that was damaged after the start is not handed out: the node ends.
func TestDamageWhileRunning(t *testing.T) {
	fs := crashfs.New()
	var cause error
	s, _, err := OpenNodeLog(logOptions(fs), func(err error) { cause = err })
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	g := s.Group(1)
	mustStore(t, g, 1, 3, 1)
	g.tail = tail{}
	path := filepath.Join(LogDir(testDir), segmentNames(t, fs)[0])
	f, err := fs.Open(path, true)
	if err != nil {
		t.Fatal(err)
	}
	at := g.places[1]
	if _, err := f.WriteAt([]byte{0xff}, at.Offset+at.Size-1); err != nil {
		t.Fatal(err)
	}
	var l raft.Log
	if err := g.GetLog(1, &l); err != nil {
		t.Fatal(err)
	}
	if err := g.GetLog(2, &l); !aof.IsDamage(err) || err.Error() != cause.Error() {
		t.Fatalf("%v, fatal %v", err, cause)
	}
	for name, err := range map[string]error{
		"GetLog": g.GetLog(1, &l), "StoreLog": g.StoreLog(testEntry(4, 1)), "DeleteRange": g.DeleteRange(1, 2),
		"another group": s.Group(2).StoreLog(testEntry(1, 1)),
	} {
		if err == nil {
			t.Errorf("%s succeeds afterwards", name)
		}
	}
}

// logOf3 is a log of at least three segments whose first entries were dropped.
func logOf3(t *testing.T, last uint64, closed bool) map[string][]byte {
	t.Helper()
	fs := crashfs.New()
	s := mustOpenLog(t, fs)
	for i := uint64(1); i <= last; i++ {
		mustStore(t, s.Group(1), i, i, 1)
		if i == 60 {
			mustDelete(t, s.Group(1), 1, 40)
		}
	}
	if closed {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return files(t, fs.Killed())
}

// A node's log that was cut off or grew has all of its entries as long as nothing but zeros is
// gone. Where more is gone it is refused, for the other nodes have that.
func TestLogOfAnotherLength(t *testing.T) {
	whole := logOf3(t, 140, true)
	segments := slices.Sorted(maps.Keys(whole))[:len(whole)-1] // the last is the base
	for i, path := range segments {
		b := whole[path]
		used := len(bytes.TrimRight(b, "\x00"))
		for name, c := range map[string]struct {
			b    []byte
			lost bool
		}{
			"an unwritten byte less": {b[:len(b)-1], false},
			"only what was written":  {b[:used+8], false},
			"zeros more":             {append(bytes.Clone(b), make([]byte, 100)...), false},
			"noise more":             {append(bytes.Clone(b), "noise"...), false},
			"half of what it had":    {b[:used/2], true},
			"nothing":                {nil, true},
		} {
			files := maps.Clone(whole)
			files[path] = c.b
			s, _, err := openFiles(files)
			if (err != nil) != c.lost || err != nil && !aof.IsDamage(err) {
				t.Errorf("segment %d, %s: %v", i, name, err)
			}
			if err == nil {
				wantLog(t, s.Group(1), testEntries(41, 140, 1)...)
				_ = s.Close()
			}
		}
	}
}

// One wrong byte in a node's log is repaired; more is not.
func TestMendLog(t *testing.T) {
	for wrong, mended := range map[int]bool{1: true, 100: false} {
		whole := logOf3(t, 140, true)
		fs := crashfs.New()
		for path, b := range whole {
			if strings.HasSuffix(path, ".log") {
				for i := range wrong {
					b[100+i] ^= 0x55
				}
			}
			fs.WriteFile(path, b)
		}
		r, err := MendLog(fs, testDir)
		if err != nil || (len(r.Mends) > 0) != mended {
			t.Errorf("%d wrong bytes: %+v, %v", wrong, r, err)
		}
		s, _, err := OpenNodeLog(logOptions(fs), noFatal(t))
		if (err == nil) != mended {
			t.Fatalf("%d wrong bytes: %v", wrong, err)
		}
		if err == nil {
			wantLog(t, s.Group(1), testEntries(41, 140, 1)...)
			_ = s.Close()
		}
	}
}

func TestMixedUpLogIsRefused(t *testing.T) {
	other := logOf3(t, 140, true)
	fresh := crashfs.New()
	_ = mustOpenLog(t, fresh).Close()
	unused := files(t, fresh)
	base := filepath.Join(LogDir(testDir), "base")
	for name, change := range map[string]func(files map[string][]byte, segments []string){
		"first segment missing":       func(f map[string][]byte, s []string) { delete(f, s[0]) },
		"segment missing inside":      func(f map[string][]byte, s []string) { delete(f, s[1]) },
		"last segment missing":        func(f map[string][]byte, s []string) { delete(f, s[len(s)-1]) },
		"base missing":                func(f map[string][]byte, _ []string) { delete(f, base) },
		"base of another log":         func(f map[string][]byte, _ []string) { f[base] = other[base] },
		"base of a new log":           func(f map[string][]byte, _ []string) { f[base] = unused[base] },
		"segment of another log":      func(f map[string][]byte, s []string) { f[s[0]] = other[s[0]] },
		"last segment of another log": func(f map[string][]byte, s []string) { f[s[len(s)-1]] = other[s[len(s)-1]] },
		"segments swapped":            func(f map[string][]byte, s []string) { f[s[0]], f[s[1]] = f[s[1]], f[s[0]] },
		"last segment zeroed":         func(f map[string][]byte, s []string) { clear(f[s[len(s)-1]][32:]) },
		"all segments missing": func(f map[string][]byte, s []string) {
			for _, p := range s {
				delete(f, p)
			}
		},
	} {
		for _, closed := range []bool{false, true} {
			list := logOf3(t, 140, closed)
			var segments []string
			for path := range list {
				if path != base {
					segments = append(segments, path)
				}
			}
			slices.Sort(segments)
			if len(segments) < 3 {
				t.Fatal(segments)
			}
			s, _, err := openFiles(list)
			if err != nil {
				t.Fatal(err)
			}
			_ = s.Close()
			change(list, segments)
			if s, _, err := openFiles(list); !aof.IsDamage(err) {
				t.Errorf("%s, closed %v: %v", name, closed, err)
				if err == nil {
					_ = s.Close()
				}
			}
		}
	}
}

// Not even of two logs that have the same in them can the files be exchanged.
func TestFilesOfTwoNewLogsAreNotExchanged(t *testing.T) {
	var logs [2]map[string][]byte
	for i := range logs {
		fs := crashfs.New()
		mustStore(t, mustOpenLog(t, fs).Group(1), 1, 1, 1)
		logs[i] = files(t, fs.Killed())
	}
	base := filepath.Join(LogDir(testDir), "base")
	logs[0][base] = logs[1][base]
	if _, _, err := openFiles(logs[0]); !aof.IsDamage(err) {
		t.Error(err)
	}
}

// A log of one machine and one of several groups are not taken for each other; check looks at both, and repairs only the former.
func TestKindsOfLogs(t *testing.T) {
	fs := crashfs.New()
	s := mustOpenLog(t, fs)
	mustStore(t, s.Group(1), 1, 60, 1)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	o := logOptions(fs)
	if _, _, err := aof.Open(o, nil, nil); !errors.Is(err, aof.ErrForeign) {
		t.Errorf("as the log of one machine: %v", err)
	}
	report, err := aof.Check(o.Dir, fs, nil)
	if err != nil || !report.Shared || report.LastIndex != 60 || len(report.Damage) > 0 {
		t.Errorf("check: %+v, %v", report, err)
	}
	segment := filepath.Join(o.Dir, segmentNames(t, fs)[0])
	b := fs.ReadFile(segment)
	clear(b[200:300])
	fs.WriteFile(segment, b)
	if report, err := aof.Repair(o.Dir, fs, nil); err == nil || report.Unrepairable == "" || len(report.Damage) != 1 {
		t.Errorf("repair: %+v, %v", report, err)
	}

	fs = crashfs.New()
	l, _, err := aof.Open(logOptions(fs), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Append([]byte("op")); err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := OpenNodeLog(logOptions(fs), noFatal(t)); !aof.IsDamage(err) {
		t.Errorf("a log of one machine as one of groups: %v", err)
	}
}

// Damage to one copy is repaired from the other; where both are damaged, or there are not two, the directory is refused.
func TestEveryBitFlipOfAVote(t *testing.T) {
	fs := crashfs.New()
	s, err := OpenStable(fs, testDir, noFatal(t))
	if err != nil {
		t.Fatal(err)
	}
	mustVote(t, s, 7, "a node")
	whole := fs.ReadFile(testDir + "/vote")
	open := func(b []byte) (*crashfs.FS, *Stable, error) {
		fs := crashfs.New()
		fs.WriteFile(testDir+"/vote", b)
		s, err := OpenStable(fs, testDir, noFatal(t))
		return fs, s, err
	}
	b := bytes.Clone(whole)
	flips(b, func(bit int) {
		fs, s, err := open(b)
		if err != nil || s.disk.term != 7 || s.disk.voteTerm != 7 || string(s.disk.candidate) != "a node" {
			t.Fatalf("bit %d: %v", bit, err)
		}
		if !bytes.Equal(fs.ReadFile(testDir+"/vote"), whole) {
			t.Fatalf("bit %d is still wrong", bit)
		}
	})
	one := whole[:voteCopy]
	flips(one, func(bit int) {
		if _, _, err := open(append(bytes.Clone(one), one...)); !aof.IsDamage(err) {
			t.Fatalf("bit %d in both copies: %v", bit, err)
		}
	})
	for _, n := range []int{0, 1, voteCopy, len(whole) - 1} {
		if _, _, err := open(whole[:n]); !aof.IsDamage(err) {
			t.Fatalf("the first %d bytes: %v", n, err)
		}
	}
}

// checkSmallFile tries every flip and every length.
func checkSmallFile(t *testing.T, b []byte, open func([]byte) error) {
	t.Helper()
	if err := open(b); err != nil {
		t.Fatal(err)
	}
	flips(b, func(bit int) {
		if err := open(b); !aof.IsDamage(err) {
			t.Fatalf("bit %d: %v", bit, err)
		}
	})
	for size := range len(b) {
		if err := open(b[:size]); !aof.IsDamage(err) {
			t.Fatalf("cut to %d bytes: %v", size, err)
		}
	}
	if err := open(append(slices.Clone(b), 0)); !aof.IsDamage(err) {
		t.Fatalf("with a byte more: %v", err)
	}
	t.Logf("%d flips, %d truncations", len(b)*8, len(b))
}

func TestEveryBitFlipOfAnIdentity(t *testing.T) {
	fs := crashfs.New()
	if _, err := CreateIdentity(fs, testDir, ""); err != nil {
		t.Fatal(err)
	}
	checkSmallFile(t, fs.ReadFile(testDir+"/node"), func(b []byte) error {
		fs := crashfs.New()
		fs.WriteFile(testDir+"/node", b)
		_, err := LoadIdentity(fs, testDir)
		return err
	})
}

// Every bit of a snapshot: neither a store that starts nor one that runs gives out anything of it.
func TestEveryBitFlipOfASnapshot(t *testing.T) {
	fs := crashfs.New()
	s, err := OpenSnapshots(fs, testDir, noFatal(t))
	if err != nil {
		t.Fatal(err)
	}
	state := []byte(strings.Repeat("state ", 100))
	id := mustSnapshot(t, s, 9, 3, state)
	path := filepath.Join(testDir, id)
	whole := fs.ReadFile(path)
	sound := slices.Clone(whole)
	var causes []error
	running := func(b []byte) error {
		fs := crashfs.New()
		fs.WriteFile(path, sound)
		causes = nil
		s, err := OpenSnapshots(fs, testDir, func(err error) { causes = append(causes, err) })
		if err != nil {
			t.Fatal(err)
		}
		fs.WriteFile(path, b)
		if _, err := s.List(); err != nil {
			return err
		}
		_, r, err := s.Open(id)
		if err != nil {
			return err
		}
		defer r.Close()
		got := make([]byte, len(state)) // like a reader that knows where the state ends
		if _, err := io.ReadFull(r, got); err != nil {
			return err
		}
		if !bytes.Equal(got, state) {
			t.Fatal("another state was read")
		}
		return nil
	}
	starting := func(b []byte) error {
		fs := crashfs.New()
		fs.WriteFile(path, b)
		_, err := OpenSnapshots(fs, testDir, noFatal(t))
		return err
	}
	checkSmallFile(t, whole, starting)
	checkSmallFile(t, whole, func(b []byte) error {
		err := running(b)
		if (err == nil) != (len(causes) == 0) || len(causes) > 1 {
			t.Fatalf("%v, but fatal %v", err, causes)
		}
		return err
	})
}
