package rdb

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

var update = flag.Bool("update", false, "write testdata/files/keys.txt")

// files are dumps of real servers after testdata/files/commands.txt, and of those that know these
// commands, commands-7.4.txt. Redis 8.0 has a vector set as well.
var files = []string{"redis-7.0", "redis-8.0", "valkey-9.1"}

func readFile(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", "files", name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// keysOf reads a file and returns a line for each key.
func keysOf(t testing.TB, f *File) (lines []string, parts int) {
	t.Helper()
	var whole Value
	for {
		p, err := f.Next()
		if errors.Is(err, io.EOF) {
			slices.Sort(lines)
			return lines, parts
		}
		if err != nil {
			t.Fatal(err)
		}
		parts++
		shown := p.Skipped
		if shown == "" {
			v := decode(t, bytes.Clone(p.Payload))
			if v.Groups != nil && p.More {
				// A group that has read an entry, and does not have it pending, lets it be deleted.
				v.Groups.Ascend(func(g *groups.Group) bool {
					if !g.LastID().IsZero() {
						t.Errorf("%s: group %s has read up to %v before all groups are there", p.Key, g.Name(), g.LastID())
					}
					return true
				})
			}
			if p.Joins {
				join(t, &whole, &v)
			} else {
				whole = v
			}
			shown = show(whole)
		}
		if p.More {
			continue
		}
		due := ""
		if p.DeadlineMS != 0 {
			due = fmt.Sprintf(" until %d", p.DeadlineMS)
		}
		if p.Blessed {
			due += " blessed"
		}
		lines = append(lines, fmt.Sprintf("%d %s%s: %s", p.DB, p.Key, due, shown))
	}
}

// join adds what is in more to v, as RESTORE with JOIN does.
func join(t testing.TB, v, more *Value) {
	t.Helper()
	if more.Type != v.Type {
		t.Fatalf("type %d joins %d", more.Type, v.Type)
	}
	v.Text = append(bytes.Clone(v.Text), more.Text...)
	v.Texts = append(v.Texts, more.Texts...)
	v.Scores = append(v.Scores, more.Scores...)
	v.DeadlinesMS = append(v.DeadlinesMS, more.DeadlinesMS...)
	if v.Stream == nil {
		return
	}
	v.Stream.SetID(v.Stream.LastEntryID(), stream.ID{}, 0)
	for c := more.Stream.Scan(stream.MinID, stream.MaxID); c.Next(); {
		if err := v.Stream.Append(c.ID(), c.Fields(nil), stream.Limits{}); err != nil {
			t.Fatal(err)
		}
	}
	v.Stream.SetID(more.Stream.LastID(), more.Stream.MaxDeletedID(), more.Stream.EntriesAdded())
	if more.Producers {
		v.Stream.Idmp().SetConfig(more.Stream.Idmp().Config())
		more.Stream.Idmp().Each(func(pid []byte, iids []stream.Recorded) {
			for _, r := range iids {
				v.Stream.Idmp().Record(pid, []byte(r.IID), r.ID)
			}
		})
	}
	more.Groups.Ascend(func(from *groups.Group) bool {
		g := v.Groups.Get(from.Name())
		if g == nil {
			g = v.Groups.Create(from.Name(), stream.ID{}, 0)
		}
		g.SetLastID(from.LastID())
		g.SetEntriesRead(from.EntriesRead())
		from.Ascend(func(c *groups.Consumer) bool {
			if g.Consumer(c.Name()) == nil {
				g.AddConsumer(c.Name(), c.SeenMS).ActiveMS = c.ActiveMS
			}
			return true
		})
		for c := from.Pendings(stream.MinID); c.Next(); {
			if p := c.Pending(); p.Owner == nil {
				g.Nack(p.ID, p.Count)
			} else {
				g.Put(p.ID, g.Consumer(p.Owner.Name()), p.SinceMS, p.Count)
			}
		}
		return true
	})
}

var untold = regexp.MustCompile(`\d+ nodes, |( consumer \S+) \d+ -?\d+`) // nodes end where parts do, times are those of the server

// show shows a value of any type.
func show(v Value) string {
	var items []string
	for i, text := range v.Texts {
		item := string(text)
		switch {
		case v.Type == Hash && i%2 == 1:
			continue
		case v.Type == Hash:
			item += "=" + string(v.Texts[i+1])
			if v.DeadlinesMS != nil && v.DeadlinesMS[i/2] != 0 {
				item += fmt.Sprint("@", v.DeadlinesMS[i/2])
			}
		case v.Type == Set && v.DeadlinesMS != nil && v.DeadlinesMS[i] != 0:
			item += fmt.Sprint("@", v.DeadlinesMS[i])
		case v.Type == SortedSet:
			item += fmt.Sprint("=", v.Scores[i])
		}
		items = append(items, item)
	}
	switch v.Type {
	case String:
		return string(v.Text)
	case Stream:
		return untold.ReplaceAllString(describe(v), "$1")
	case List:
	default:
		slices.Sort(items)
	}
	return strings.Join(items, " ")
}

func TestFiles(t *testing.T) {
	all := strings.Split(strings.TrimSpace(string(readFile(t, "keys.txt"))), "\n")
	for _, name := range files {
		f, err := NewFile(bytes.NewReader(readFile(t, name+".rdb")))
		if err != nil {
			t.Fatal(err)
		}
		lines, _ := keysOf(t, f)
		if *update && name == "redis-8.0" {
			if err := os.WriteFile(filepath.Join("testdata", "files", "keys.txt"),
				[]byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		want := slices.DeleteFunc(slices.Clone(all), func(line string) bool {
			return name != "redis-8.0" && strings.HasPrefix(line, "0 vectors") || name == "redis-7.0" && strings.HasPrefix(line, "0 timed")
		})
		if !slices.Equal(lines, want) {
			t.Errorf("%s:\n%s\nwant\n%s", name, strings.Join(lines, "\n"), strings.Join(want, "\n"))
		}
		notes := f.Notes()
		if notes["redis-ver"]+notes["valkey-ver"] == "" ||
			len(f.Libraries()) != min(strings.Count(strings.Join(want, "\n"), "timed"), 1) {
			t.Errorf("%s: notes %q, %d libraries", name, notes, len(f.Libraries()))
		}
	}
}

// TestParts: however small the parts are, together they have the same elements.
func TestParts(t *testing.T) {
	for _, name := range files {
		file := readFile(t, name+".rdb")
		f, err := NewFile(bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		want, keys := keysOf(t, f)
		most := 0
		for _, size := range []int{64, 1 << 12} {
			for largest := 8; largest < 400; largest += 130 {
				for _, portion := range []int{1, 50, 200, 1000} {
					f, err := newFile(bytes.NewReader(file), size, largest, portion)
					if err != nil {
						t.Fatal(err)
					}
					lines, parts := keysOf(t, f)
					most = max(most, parts)
					if !slices.Equal(lines, want) {
						t.Fatalf("%s, buffer %d, values from %d in parts of %d:\n%s\nwant\n%s",
							name, size, largest, portion, strings.Join(lines, "\n"), strings.Join(want, "\n"))
					}
				}
			}
		}
		if most < 3*keys {
			t.Errorf("%s: at most %d parts of %d keys", name, most, keys)
		}
	}
}

// TestSqueezedParts: a compressed string is whole wherever the buffer ends, also close to the end
// of the file.
func TestSqueezedParts(t *testing.T) {
	for size := 1; size < 200; size++ {
		text := bytes.Repeat([]byte("x"), size)
		var packed []byte
		for piece := range slices.Chunk(text, 32) {
			packed = append(append(packed, byte(len(piece)-1)), piece...)
		}
		file := append([]byte("REDIS0004\x00\x01k"), squeezed) // version 4 has no checksum
		file = append(appendLength(appendLength(file, uint64(len(packed))), uint64(size)), packed...)
		f, err := newFile(bytes.NewReader(append(file, markEnd)), 64, 10, 50)
		if err != nil {
			t.Fatal(err)
		}
		if lines, _ := keysOf(t, f); len(lines) != 1 || lines[0] != "0 k: "+string(text) {
			t.Fatalf("%d bytes: %q", size, lines)
		}
	}
}

// fileOf returns a file with marks and keys, which are hexadecimal.
func fileOf(t testing.TB, head string, body ...string) []byte {
	t.Helper()
	b := append([]byte(head), unhex(t, strings.ReplaceAll(strings.Join(body, ""), " ", ""))...)
	return seal64(append(b, markEnd))
}

func seal64(b []byte) []byte { return binary.LittleEndian.AppendUint64(b, sum(b)) }

// keyOf returns the type, key and value of a payload, in hexadecimal.
func keyOf(key string, payload []byte) string {
	return hex.EncodeToString(append(appendText([]byte{payload[0]}, []byte(key)), bare(payload)[1:]...))
}

// stream50 is session70 without what Redis 5.0 did not write. Its checksum is wrong.
var stream50 = strings.Replace("0f"+session70[2:], "0203000101030003010167010181ffffffffffffffff", "0203000101670101", 1)

// TestStreamsInParts: streams of all releases.
func TestStreamsInParts(t *testing.T) {
	v := newestForm()
	other := v.Groups.Create([]byte("c"), stream.ID{MS: 1040}, 17)
	for i := range 20 {
		other.Put(stream.ID{MS: uint64(2000 + i)}, other.AddConsumer(fmt.Append(nil, "consumer", i), 7000), 7000, 1)
	}
	for name, payload := range map[string][]byte{
		"newest":          AppendStream(nil, v.Stream, v.Groups, true),
		"7.0":             unhex(t, session70),
		"7.4":             unhex(t, session74),
		"7.0, compressed": unhex(t, squeezed7),
		"5.0":             unhex(t, stream50[:len(stream50)-16]+strings.Repeat("0", 16)),
	} {
		whole := decode(t, payload)
		whole.Stream.SetID(whole.Stream.LastID(), whole.Stream.MaxDeletedID(), whole.Stream.EntriesAdded())
		file := fileOf(t, "REDIS0015", keyOf("s", payload))
		for _, portion := range []int{1, 90, 1000, 20_000} {
			f, err := newFile(bytes.NewReader(file), 64, 10, portion)
			if err != nil {
				t.Fatal(err)
			}
			lines, parts := keysOf(t, f)
			if want := "0 s: " + show(whole); parts < 2 || len(lines) != 1 || lines[0] != want {
				t.Errorf("%s, %d parts of %d:\n%s\nwant\n%s", name, parts, portion, strings.Join(lines, "\n"), want)
			}
		}
	}
}

// TestMarks: all that stands between keys is read or passed over, and so are the values that are
// not taken.
func TestMarks(t *testing.T) {
	const text = " 00 016b 0176 "
	for _, test := range []struct{ name, head, body, want string }{
		{"nothing", "REDIS0012", "", ""},
		{"database and sizes", "REDIS0012", "fe03 fb0505" + text, "3 k: v"},
		{"expiry", "REDIS0003", "fd 01000000" + text, "0 k until 1000: v"},
		{"use in the RAM of Redis Enterprise", "REDIS0012", "6b 4043" + text, "0 k: v"},
		{"slots", "REDIS0012", "f4 05 01 00" + text, "0 k: v"},
		{"functions of a release candidate", "REDIS0010", "f6 0161 0162 01 0163 0164" + text, "0 k: v"},
		{"a module's data", "REDIS0012", "f7 81 0000000000000002 0202 0503616263 0105 0300000000 040000000000000000 00" + text, "0 k: v"},
		{"key data, no eviction", "REDIS0017", "f3 01 6b6d6574 0205 00 f1" + text + "00 016c 0176", "0 k blessed: v\n0 l: v"},
		{"shared names", "REDIS0015", "f2 05 02 0161 0162 20 016b 05 0178 0179", "0 k: a=x b=y"},
		{"shared names in a listpack", "REDIS0015", "f2 05 02 0161 0162 1e 016b 0f 0f000000 0300 0501 817802 817902 ff", "0 k: a=x b=y"},
		{
			"an array",
			"REDIS0014",
			"1c 016b 04 0109 00000161 0101 0000000000000000 0202 0000000000000000 0503 0162" + text,
			"0 k: an array\n0 k: v",
		},
		{
			"a module's value",
			"REDIS0012",
			"07 016b 81 45e25238df912c03 0502c061 00" + text,
			"0 k: a value of the module type ReJSON-RL\n0 k: v",
		},
		{"members that expire", "REDIS0017", "22 016b 0500000000000000 11 11000000 0400 816102 0501 816202 0001 ff" +
			"23 016c 0500000000000000 03 00 0161 01 0162 03 0163" + text, "0 k: a@5 b\n0 k: v\n0 l: a b@5 c@7"},
		{"a bitmap and a rate limiter", "REDIS0017", "21 016b 05 0161 24 016c 05", "0 k: a compressed bitmap\n0 l: a rate limiter"},
		{
			"members that expire, in Valkey",
			"VALKEY082",
			"18 016b 02 0161 0500000000000000 0162 ffffffffffffffff" + text,
			"0 k: a@5 b\n0 k: v",
		},
		{"paths", "VALKEY081", "17 016b 01 0161 01 0162 0163" + text, "0 k: a hash of paths\n0 k: v"},
	} {
		f, err := NewFile(bytes.NewReader(fileOf(t, test.head, test.body)))
		if err != nil {
			t.Fatal(err)
		}
		if lines, _ := keysOf(t, f); strings.Join(lines, "\n") != test.want {
			t.Errorf("%s: %q, want %q", test.name, lines, test.want)
		}
	}
}

func TestFilesRefused(t *testing.T) {
	const text = "00 016b 0176"
	damaged := fileOf(t, "REDIS0012", text)
	damaged[len(damaged)-10] ^= 1
	for _, test := range []struct {
		file []byte
		want string
	}{
		{nil, "read the beginning of the RDB file: unexpected EOF"},
		{[]byte("*1\r\n$4\r\nPING\r\n"), `this is no RDB file: it begins with "*1\r\n$4\r\nP"`},
		{fileOf(t, "REDIS0099"), "the RDB file has version 99, which no known Redis writes"},
		{
			fileOf(t, "VCS000001"),
			"the RDB file is compressed as a whole, which is not supported: switch the compression off at the server that writes it",
		},
		{damaged, "the RDB file is damaged: its checksum is wrong"},
		{fileOf(t, "REDIS0018", text, "40 016b"), "key 'k' cannot be read or passed over: type 64 of RDB version 18 is not known here"},
		{fileOf(t, "REDIS0018", text, "f0"), "RDB file, byte 15: type 240 of RDB version 18 is not known here"},
		{
			fileOf(t, "REDIS0008", "06 016b"),
			"key 'k' has a module's value in a form of release candidates of Redis 4.0, which cannot be passed over",
		},
		{
			fileOf(t, "VALKEY081", "f3"),
			"the server was taking over slots of its cluster when it wrote the snapshot, so some keys are missing: " +
				"try again when it has them all",
		},
		{
			fileOf(t, "VALKEY081", "f2"),
			"the snapshot has commands between its keys, which cannot be read: " +
				"set forkless-policy to require-fork at the server that writes it",
		},
		{fileOf(t, "REDIS0012", "00 c4"), "RDB file, near byte 11: rdb: malformed value"},
		{fileOf(t, "REDIS0012", "fe 80 80000000", text), "RDB file, near byte 15: rdb: malformed value"},
		{fileOf(t, "REDIS0015", "20 016b 05 0178"), "RDB file, near byte 13: rdb: malformed value"},
		{fileOf(t, "REDIS0012", "00 80 40000001 00"), "RDB file, near byte 15: rdb: a text of more than 1 GiB"},
		{fileOf(t, "REDIS0012", "01 016b 01 80 40000001 00"), "RDB file, near byte 18: rdb: a text of more than 1 GiB"},
	} {
		f, err := NewFile(bytes.NewReader(test.file))
		for err == nil {
			_, err = f.Next()
		}
		if err.Error() != test.want {
			t.Errorf("%q: %v, want %s", test.file, err, test.want)
		}
	}
}

// TestTorn: a file that ends too early is an error, wherever that is.
func TestTorn(t *testing.T) {
	file := readFile(t, "redis-8.0.rdb")
	for n := range file {
		f, err := newFile(bytes.NewReader(file[:n]), 64, 100, 50)
		for err == nil {
			_, err = f.Next()
		}
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("%d of %d bytes: %v", n, len(file), err)
		}
	}
}

// TestRest: what follows a file is there to be read.
func TestRest(t *testing.T) {
	file := append(fileOf(t, "REDIS0012", "00 016b 0176"), strings.Repeat("behind", 100)...)
	f, err := newFile(bytes.NewReader(file), 64, 100, 50)
	if err != nil {
		t.Fatal(err)
	}
	keysOf(t, f)
	if rest, err := io.ReadAll(f.Rest()); err != nil || string(rest) != strings.Repeat("behind", 100) {
		t.Errorf("%q, %v", rest, err)
	}
}

// FuzzFile: whatever a file has, its keys are the same in parts as whole.
func FuzzFile(f *testing.F) {
	for _, name := range files {
		f.Add(readFile(f, name+".rdb"))
	}
	v := newestForm()
	f.Add(fileOf(f, "REDIS0015", keyOf("s", AppendStream(nil, v.Stream, v.Groups, true))))
	f.Add(writtenFile(f))
	f.Fuzz(func(t *testing.T, b []byte) {
		payloads := func(size, largest, portion int) (all int, err error) {
			file, err := newFile(bytes.NewReader(b), size, largest, portion)
			for err == nil {
				var p *Part
				if p, err = file.Next(); err == nil && !p.More {
					all++
				}
			}
			return all, err
		}
		whole, err := payloads(inputBytes, largestWhole, portionBytes)
		if !errors.Is(err, io.EOF) {
			return
		}
		if parts, err := payloads(64, 100, 50); errors.Is(err, io.EOF) && parts != whole {
			t.Errorf("%d keys, in parts %d", whole, parts)
		}
	})
}
