package resp

import (
	"bytes"
	"errors"
	"strings"
	"testing"
)

// scanAll returns the replies found in text when it is offered in pieces of a size.
func scanAll(text string, piece int) (replies []string, err error) {
	var s Scanner
	var in, reply []byte
	for len(text) > 0 {
		n := min(piece, len(text))
		in, text = append(in, text[:n]...), text[n:]
		for len(in) > 0 {
			n, done, err := s.Scan(in)
			if err != nil {
				return replies, err
			}
			reply, in = append(reply, in[:n]...), in[n:]
			if done {
				replies, reply = append(replies, string(reply)), nil
				continue
			}
			break
		}
	}
	if len(reply)+len(in) > 0 {
		replies = append(replies, "unfinished")
	}
	return replies, nil
}

func TestScannerFindsTheEndsOfReplies(t *testing.T) {
	want := []string{
		"+OK\r\n", "-ERR no\r\n", ":12\r\n", "$-1\r\n", "$0\r\n\r\n", "$5\r\na\r\nbc\r\n", "*-1\r\n", "*0\r\n", "_\r\n", "#t\r\n", ",1.5\r\n", "(123\r\n",
		"*2\r\n$1\r\na\r\n*2\r\n:1\r\n*1\r\n$2\r\nbb\r\n", "%1\r\n+k\r\n*0\r\n", "~2\r\n:1\r\n:2\r\n", "=7\r\ntxt:abc\r\n", "!5\r\nERR x\r\n",
		">2\r\n+a\r\n+b\r\n", "|1\r\n+ttl\r\n:3\r\n$1\r\nv\r\n", "*1\r\n|0\r\n:1\r\n", "*3\r\n$-1\r\n*-1\r\n_\r\n",
		"$70000\r\n" + strings.Repeat("x", 70000) + "\r\n",
	}
	text := strings.Join(want, "")
	for _, piece := range []int{1, 2, 3, 7, 1000, len(text)} {
		got, err := scanAll(text, piece)
		if err != nil || strings.Join(got, "|") != strings.Join(want, "|") {
			t.Errorf("in pieces of %d bytes: %v, %d replies, want %d", piece, err, len(got), len(want))
		}
	}
}

func TestScannerRefusesWhatIsNoReply(t *testing.T) {
	for _, text := range []string{
		"\r\n", "OK\r\n", "+OK\n", "$x\r\n", "$-2\r\n", "$99999999999\r\n", "*-2\r\n", "*99999999999\r\n",
		strings.Repeat("*1\r\n", maxReplyDepth+1), strings.Repeat("+", maxReplyLine+2),
		strings.Repeat("-", maxErrorLine+2),
	} {
		if got, err := scanAll(text, len(text)); !errors.Is(err, ErrReply) {
			t.Errorf("%.20q: got %q, %v", text, got, err)
		}
	}
}

// FuzzScanner holds the Scanner to the Reader: both find the same ends, whatever pieces the bytes come in.
func FuzzScanner(f *testing.F) {
	f.Add([]byte("*2\r\n$1\r\na\r\n%1\r\n+k\r\n#t\r\n:1\r\n"), 3)
	f.Add([]byte("|1\r\n+a\r\n+b\r\n*1\r\n_\r\n"), 1)
	f.Fuzz(func(t *testing.T, text []byte, piece int) {
		if len(text) > 1<<12 {
			return
		}
		got, err := scanAll(string(text), max(piece, 1))
		whole, wholeErr := scanAll(string(text), max(len(text), 1))
		if (err == nil) != (wholeErr == nil) || len(got) != len(whole) {
			t.Fatalf("%q: %d replies, %v in pieces; %d, %v at once", text, len(got), err, len(whole), wholeErr)
		}
		if err != nil {
			return
		}
		r := NewReader(bytes.NewReader(text))
		for _, reply := range got {
			if reply == "unfinished" {
				break
			}
			v, err := r.Read()
			if err != nil && !errors.Is(err, ErrReply) {
				t.Fatalf("%q: the scanner found %q, the reader: %v %v", text, reply, v, err)
			}
			if err != nil {
				return // the reader is stricter about what is inside of lines
			}
		}
	})
}

func TestScannerAwaitsTheEndOfALongError(t *testing.T) {
	var s Scanner
	reply := []byte("-" + strings.Repeat("x", 4*maxReplyLine) + "\r\n")
	if n, _, err := s.Scan(reply[:len(reply)-2]); n != 0 || err != nil {
		t.Fatalf("the beginning: %d bytes, %v", n, err)
	}
	if n, done, err := s.Scan(reply); n != len(reply) || !done {
		t.Errorf("the whole: %d bytes, %v", n, err)
	}
}
