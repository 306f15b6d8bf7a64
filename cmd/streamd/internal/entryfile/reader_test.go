package entryfile

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// show writes the fields like "a=1 b=2 |".
func show(e *Entry) (text string) {
	for i := 0; i < e.Words(); i += 2 {
		text += string(e.Word(i)) + "=" + string(e.Word(i+1)) + " "
	}
	return text + "|"
}

func readAll(in io.Reader, o Options) (text string, err error) {
	o.MaxBytes = cmp.Or(o.MaxBytes, 1<<24)
	r, err := NewReader(in, "", o)
	for e := new(Entry); err == nil; {
		if err = r.Read(e); err == nil {
			text += show(e)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return text, err
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	for _, text := range []string{
		"a,b\n1.50,ü\n2,y",
		mark + "a;b\r\n1.50;ü\r\n;\r\n\r\n2;y\r\n\x1a",
		"a\tb\t\r1.50\tü\t\r2\ty\t\r",
		"sep=|\r\na|b\n1.50|ü\n2|y\n",
		"Orders, March;\n;\na;b\n1.50;ü\n2;y\n",
		"Orders\nof March\n\"a\",\"b\"\n\"1.50\",\"ü\"\n2,y\n",
		"a, b\n1.50, ü\n2, \"y\"\n",
		"a,b\n1.50,ü\n" + mark + "a,b\n2,y\n",
		"\xff\xfe" + strings.Join(strings.Split("a\tb\r\n1.50\t\xfc\r\n2\ty", ""), "\x00") + "\x00",
		"\x00" + strings.Join(strings.Split("a,b\n1.50,\xfc\n2,y", ""), "\x00"),
		`{"a":1.50,"b":"\u00fc","c":null}` + "\r\n\r\n" + mark + `{"a":2,"b":"y"}`,
		"[\n {\"a\": 1.50,\n  \"b\": \"ü\"},\n {\"a\":2,\"b\":\"y\"}\n]\n",
		`{"id":"1-0","fields":{"a":1.50,"b":{"base64":"w7w="}}} {"fields":[["a","2"],["b","y"]],"id":"2-0"}`,
	} {
		for _, in := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
			if got, err := readAll(in, Options{}); err != nil || got != "a=1.50 b=ü |a=2 b=y |" {
				t.Errorf("%q from %T: %s, %v", text, in, got, err)
			}
		}
	}
}

func TestOptionsAndMistakes(t *testing.T) {
	for _, c := range []struct {
		text string
		o    Options
		want string // the entries, or the beginning of the error
	}{
		{`{"a": {"b": [1e400, "\n"]}, "a": "\ud83d\ude00"}`, Options{}, `a={"b":[1e400,"\n"]} a=😀 |`},
		{`{"id":"1-0","fields":{}}`, Options{Format: "objects"}, "id=1-0 fields={} |"},
		{`{"id":"2026-01","fields":{}}`, Options{}, "id=2026-01 fields={} |"},
		{" x\xff \r\n\n[y", Options{Field: "d"}, "d= x\xff  |d=[y |"},
		{"[\n{\"a\": 1},\n2]", Options{Field: "d"}, `d={"a":1} |d=2 |`},
		{"a;b\n1.234,5;\x80", Options{Encoding: "windows-1252", DecimalComma: []string{"a"}}, "a=1234.5 b=€ |"},
		{"1,2\n", Options{Columns: []string{"a", "b"}}, "a=1 b=2 |"},
		{"x\r\na,2026\r\n1,2", Options{HeaderLine: 2}, "a=1 2026=2 |"},
		{",a,b\n0,\"x\r\n\"\"\",5\" disk", Options{}, "column1=0 a=x\r\n\" b=5\" disk |"},
		{"{\"a\":1}\r\n{\"a\":2\r\n{\"a\":3}", Options{}, "line 2: the object that begins here"},
		{"[{\"a\":1}", Options{}, "line 1: the input ends"},
		{"\n{}", Options{}, "line 2: there is no value"},
		{`{"a":01}`, Options{}, `line 1: "01" is not a JSON value`},
		{`{"a":"\ud83d"}`, Options{}, `line 1: \ud83d is only half`},
		{`{"a":` + strings.Repeat("[", 20000), Options{}, "line 1: the JSON is nested"},
		{`{"a":"` + strings.Repeat("x", 200) + `"}`, Options{MaxBytes: 100}, "line 1: the entry is larger"},
		{"a,b\n\"x\ny\",1\n1,2\n1,2,3\n", Options{}, "line 5: the row has 3 cells"},
		{"a,b\n1,2\n1,\"2\n3,4\n", Options{}, "line 3: a cell lacks"},
		{"a,b\nx,y,z\nu,v,w\n", Options{}, "line 2: the row has 3 cells, but line 1"},
		{"a,b\n1,\xfc\n", Options{}, `line 2: "\xfc" is not UTF-8`},
		{"a,b;c\n1,2;3\n", Options{}, "line 1: both ',' and ';'"},
		{"1,x\n2,y\n", Options{}, "line 1: this should be the header"},
		{"Orders, March\na,b\n1,2\n", Options{}, "line 1: this may be the header"},
		{"# today\na\nx\n", Options{Format: "csv"}, `line 1: "# today" may be a title`},
		{"Orders, March\na;b\n1;2,5\n2;3,5\n", Options{}, "a=1 b=2,5 |a=2 b=3,5 |"},
		{"Orders, March\na;b, EUR\nx;2,5\ny;3,5\n", Options{}, "line 1: both ',' and ';'"},
		{"a;b\n1;Doe, Jo\n2;Lee, Al\n", Options{}, "a=1 b=Doe, Jo |a=2 b=Lee, Al |"},
		{"Report;Sales\na;b\n1;2\n3;4\n", Options{}, "line 1: this may be the header"},
		{"Report;Sales\nBy;Ann\na;b\nx;2\ny;4\n", Options{}, "line 1: this may be the header"},
		{"Report;;Sales\na;b;c\nx;y;z\n", Options{}, "line 1: this may be the header"},
		{"Report;Sales;\nBy;Ann;\na;b;c\nx;y;\n", Options{}, "line 1: this may be the header"},
		{"a;b\nx;N/A\ny;2\nz;3\n", Options{}, "a=x b=N/A |a=y b=2 |a=z b=3 |"},
		{"Orders;;\na;b;c\n", Options{Format: "csv"}, "line 2: the row has 3 cells"},
		{"Staff\na;b\nx;y\n", Options{}, "a=x b=y |"},
		{",a\nx,Ann\ny,Bob\n", Options{}, "line 1: this may be the header"},
		{"a\nDoe, Jo\nLee, Al\n", Options{}, "line 1: this may be the header"},
		{"a;b\nx,Ann\ny,Bob\n", Options{}, "line 1: this may be the header"},
		{"\"a\" b,c\nx,Ann\ny,Bob\n", Options{}, "line 1: this may be the header"},
		{"a,b,\n1,2,\n3,4,x\n5,6\n", Options{}, "a=1 b=2 |a=3 b=4 column3=x |a=5 b=6 |"},
		{"a,b,\n1,2,\n3,4,5,\n", Options{}, "line 3: the row has 4 cells"},
		{"a,b\n1,2\nb,a\n3,4\n", Options{}, "line 3: another header"},
		{"stream-id,stream-time,a\n1-0,,x\nstream-id,stream-time,b\n", Options{}, "line 3: another header"},
		{"a,b\n1,\x81\xff\n", Options{Encoding: "shift_jis"}, "line 2: a character is not shift_jis"},
		{"hello\nworld\n", Options{}, "line 1: this is neither"},
		{"PK\x03\x04", Options{}, "this is a workbook"},
	} {
		got, err := readAll(strings.NewReader(c.text), c.o)
		if err == nil && got != c.want || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%.60q: %q, %v", c.text, got, err)
		}
	}
}

// TestLineNeedsNoSuccessor reads input that fails behind a line, where a slow pipe would wait.
func TestLineNeedsNoSuccessor(t *testing.T) {
	broken := errors.New("broken")
	for text, o := range map[string]Options{
		`{"a":1}`: {}, `[{"a":1}`: {}, "a,b\r\n1,2\r\n": {}, "a,b\n1,2\n3,4": {}, "x\n": {Field: "d"}, "a\nx\n": {HeaderLine: 1},
	} {
		got, err := readAll(io.MultiReader(strings.NewReader(text), iotest.ErrReader(broken)), o)
		if strings.Count(got, "|") != 1 || !errors.Is(err, broken) {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
}
