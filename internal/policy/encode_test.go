package policy

import (
	"bytes"
	"errors"
	"testing"
)

func values(t testing.TB, pairs ...string) Values {
	t.Helper()
	var v Values
	for i := 0; i < len(pairs); i += 2 {
		o, ok := Find([]byte(pairs[i]))
		if !ok {
			t.Fatalf("no option %q", pairs[i])
		}
		text, err := o.Parse([]byte(pairs[i+1]))
		if err != nil {
			t.Fatal(err)
		}
		v = v.With(o, text)
	}
	return v
}

func TestEncoding(t *testing.T) {
	for want, v := range map[string]Values{
		"\x00": {},
		"\x02\x06MAXAGE\x027d\x0aVISIBILITY\x0330s": values(t, "visibility", "30s", "maxage", "7d"),
		"\x01\x0aDELAYFIELD\x00":                    values(t, "delayfield", ""),
	} {
		got := string(v.Append(nil))
		if got != want {
			t.Errorf("%v is written as %q, want %q", v, got, want)
		}
		back, rest, err := ReadValues([]byte(want + "rest"))
		if err != nil || string(rest) != "rest" || !back.Equal(v) {
			t.Errorf("%q is read as %v, %q, %v", want, back, rest, err)
		}
	}
}

func TestReadValuesRefuses(t *testing.T) {
	for _, c := range []struct {
		name, src string
		want      error
	}{
		{"nothing", "", ErrDamaged},
		{"cut off", "\x01\x06MAXAGE\x037d", ErrDamaged},
		{"long number", "\x80\x00", ErrDamaged},
		{"wrong order", "\x02\x06MAXLEN\x011\x06MAXAGE\x027d", ErrDamaged},
		{"twice", "\x02\x06MAXLEN\x011\x06MAXLEN\x011", ErrDamaged},
		{"not canonical", "\x01\x06MAXAGE\x0324h", ErrDamaged},
		{"unknown option", "\x01\x05ORDER\x06SINGLE", ErrUnknownOption},
		{"lower case", "\x01\x06maxage\x027d", ErrUnknownOption},
		{"unknown value", "\x01\x08OVERFLOW\x05BLOCK", ErrUnknownOption},
	} {
		if _, _, err := ReadValues([]byte(c.src)); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
}

func TestChanged(t *testing.T) {
	v := values(t, "MAXLEN", "5", "MAXAGE", "1d")
	for _, c := range []struct {
		pairs string
		want  Values
		err   error
	}{
		{"MAXLEN 7 MAXBYTES 1kb", values(t, "MAXLEN", "7", "MAXAGE", "1d", "MAXBYTES", "1kb"), nil},
		{"MAXLEN default TRIMMODE default", values(t, "MAXAGE", "1d"), nil},
		{"MAXLEN", v, ErrDamaged},
		{"MAXLEN 07", v, ErrDamaged},
		{"VISIBILITY 30s", v, ErrDamaged},
		{"ORDER SINGLE", v, ErrUnknownOption},
		{"ORDER default", v, ErrUnknownOption},
	} {
		got, err := v.Changed(bytes.Fields([]byte(c.pairs)), OfStreams)
		if !errors.Is(err, c.err) || err == nil && !got.Equal(c.want) {
			t.Errorf("%s: %v, %v, want %v, %v", c.pairs, got, err, c.want, c.err)
		}
	}
}

// FuzzReadValues: bytes that can be decoded are the only encoding of their content.
func FuzzReadValues(f *testing.F) {
	f.Add(values(f, "MAXLEN", "5", "BACKOFF", "1s,1m", "DLQ", "{*}:dead").Append(nil))
	f.Fuzz(func(t *testing.T, src []byte) {
		v, rest, err := ReadValues(src)
		if err != nil {
			return
		}
		if got := string(v.Append(nil)) + string(rest); got != string(src) {
			t.Errorf("%q is written as %q", src, got)
		}
	})
}
