package rdb

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
)

// writtenFile has each note of streamd.
func writtenFile(t testing.TB) []byte {
	var b bytes.Buffer
	w, v := NewWriter(&b), newestForm()
	w.Policy([]string{"p", "MATCH", "*", "maxlen", "5"})
	w.Stream(Key{Name: []byte("s"), Blessed: true}, v.Stream, v.Groups)
	member := func(letter string, deadlinesMS ...int64) []byte {
		set := Value{Type: Set, Texts: [][]byte{[]byte(strings.Repeat(letter, 80))}}
		return set.withDeadlines(deadlinesMS)
	}
	w.Collection(Key{DB: 2, Name: []byte("set")}, 3, true, slices.Values([][]byte{member("a"), member("b", 7), member("c")}))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestWrittenFileIsReadBack(t *testing.T) {
	for _, sizes := range [][3]int{{inputBytes, largestWhole, portionBytes}, {64, 100, 50}, {64, 100, portionBytes}} {
		f, err := newFile(bytes.NewReader(writtenFile(t)), sizes[0], sizes[1], sizes[2])
		var whole Value
		var deadlinesMS []int64
		for err == nil {
			var p *Part
			switch p, err = f.Next(); {
			case err != nil:
			case p.DB == 2:
				v, _ := Decode(p.Payload)
				deadlinesMS = append(deadlinesMS, append(v.DeadlinesMS, 0)[:len(v.Texts)]...)
			case IsWhole(p.Payload):
				whole, err = DecodeWhole(p.Payload)
			case p.Rest != nil:
				entries := whole.Stream
				whole, err = DecodeWhole(p.Rest)
				whole.Stream.TakeEntries(entries)
			default:
				v, _ := Decode(p.Payload)
				whole.Stream.Join(v.Stream)
			}
		}
		if err != io.EOF {
			t.Fatal(err)
		}
		v := newestForm()
		if !bytes.Equal(AppendStream(nil, whole.Stream, whole.Groups, false), AppendStream(nil, v.Stream, v.Groups, false)) {
			t.Errorf("%v: the stream is %s", sizes, show(whole))
		}
		policy := string(bytes.Join(f.TakePolicies()[0], []byte(" ")))
		if !slices.Equal(deadlinesMS, []int64{0, 7, 0}) || policy != "XPOLICY SET p MATCH * maxlen 5" {
			t.Errorf("%v: %v, %s", sizes, deadlinesMS, policy)
		}
	}
}

func TestDamagedNotesAreRefused(t *testing.T) {
	good := writtenFile(t)
	for at := 0; at < len(good); at += 1 + len(good)/100 {
		flipped := bytes.Clone(good)
		flipped[at] ^= 0x10
		for _, bad := range [][]byte{flipped, good[:at]} {
			f, err := NewFile(bytes.NewReader(bad))
			for err == nil {
				_, err = f.Next()
			}
			if err == io.EOF {
				t.Fatalf("the damage at byte %d was not noticed", at)
			}
		}
	}
}

func TestStreamWithTooLongRestIsSkipped(t *testing.T) {
	file := writtenFile(t)
	defer func(before int) { most = before }(most)
	most = 30
	f, err := newFile(bytes.NewReader(file), inputBytes, largestWhole, portionBytes)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := f.Next(); err != nil || !strings.Contains(p.Skipped, "streamd restore") {
		t.Errorf("the first key is %+v, %v", p, err)
	}
}
