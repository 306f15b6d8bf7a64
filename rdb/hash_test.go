package rdb

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// payloadOf returns the payload of a value that is given in hexadecimal.
func payloadOf(t *testing.T, value string) []byte {
	b := unhex(t, value)
	return seal(b, 0, newest)
}

func describeHash(v Value) string {
	var b strings.Builder
	for i := 0; i < len(v.Texts); i += 2 {
		fmt.Fprintf(&b, "%s=%s", v.Texts[i], v.Texts[i+1])
		if v.DeadlinesMS != nil {
			fmt.Fprintf(&b, "@%d", v.DeadlinesMS[i/2])
		}
		b.WriteByte(' ')
	}
	return b.String()
}

// TestHashesOfRedis reads hashes in all forms that Redis has used.
func TestHashesOfRedis(t *testing.T) {
	pack := func(texts ...any) string {
		p := newPacker(nil)
		for _, x := range texts {
			switch x := x.(type) {
			case string:
				p.text([]byte(x))
			case int:
				p.number(int64(x))
			}
		}
		b := p.finish()
		return hex.EncodeToString(append(appendLength(nil, uint64(len(b))), b...))
	}
	timed := pack("a", "1", 1000, "b", "2", 0)
	for _, test := range []struct{ name, value, want string }{
		{"2.4, zipmap", "0910" + "02026631020076310266320200763" + "2ff", "f1=v1 f2=v2 "},
		{"zipmap with unused bytes", "090c" + "01026631030276317878" + "78ff", "f1=v1x "},
		{"zipmap with a long length", "090d" + "01fe020000006631" + "02007631" + "ff", "f1=v1 "},
		{"2.6, ziplist", "0d1b" + "1b00000016000000040000026631040276310402663204027632ff", "f1=v1 f2=v2 "},
		{"7.0, listpack", "101d" + "1d0000000600816102010181620283" + "74776f04846c6f6e6705c12c02ff", "a=1 b=two long=300 "},
		{"table", "0402016203" + "74776f0161c001", "b=two a=1 "},
		{"7.4, listpack with deadlines", "19" + "e803000000000000" + timed, "a=1@1000 b=2@0 "},
		{"7.4 RC, listpack with deadlines", "17" + timed, "a=1@1000 b=2@0 "},
		{"7.4, table with deadlines", "18" + "e803000000000000" + "03" + "01016101310001620132" + "0501630133", "a=1@1000 b=2@0 c=3@1004 "},
		{"7.4 RC, table with deadlines", "16" + "02" + "0501610131" + "0001620132", "a=1@5 b=2@0 "},

		{"8.10, names and values in listpacks", "1d" + "00" + pack("a", "long name") + pack(7, "1", "two"), "a=1 long name=two "},
		{"8.10, counted names", "1d" + "01" + "02" + "0161" + "0162" + pack(300, "x", "y"), "a=x b=y "},
		{"8.10, values by themselves", "1f" + "00" + pack("a", "b") + "c001" + "0179", "a=1 b=y "},
		{"8.10, all by themselves", "1f" + "01" + "02" + "0161" + "0162" + "0178" + "0179", "a=x b=y "},

		{"names without values", "1d" + "00" + pack("a", "b") + pack(7, "1"), ""},
		{"names twice", "1f" + "01" + "02" + "0161" + "0161" + "0178" + "0179", ""},
		{"names in a later form", "1f" + "02" + "0161" + "0178", ""},
		{"no field", "0400", ""},
		{"a field twice", "040201610131" + "01610132", ""},
		{"a field without value", "10" + pack("a", "1", "b"), ""},
		{"a deadline that is none", "17" + pack("a", "1", "x"), ""},
		{"a negative deadline", "17" + pack("a", "1", -5), ""},
		{"a deadline too late", "17" + pack("a", "1", 1<<48), ""},
		{"cut off", "0402016101", ""},
	} {
		v, err := Decode(payloadOf(t, test.value))
		if got := describeHash(v); err == nil && got != test.want || err != nil && test.want != "" {
			t.Errorf("%s: %q, %v", test.name, got, err)
		}
	}
}

func TestHashRoundTrip(t *testing.T) {
	for _, deadlines := range [][]int64{{0, 0, 0}, {0, 1_700_000_000_000, 1_700_000_000_001}, {5, 5, MaxDeadlineMS}} {
		texts := [][]byte{[]byte("f"), []byte("12345"), nil, []byte("x"), []byte("g"), make([]byte, 70000)}
		soonest, i := int64(0), -1
		for _, ms := range deadlines {
			if ms != 0 && (soonest == 0 || ms < soonest) {
				soonest = ms
			}
		}
		payload := AppendHash([]byte("before"), 3, soonest, func() (field, value []byte, deadlineMS int64) {
			i++
			return texts[2*i], texts[2*i+1], deadlines[i]
		})[len("before"):]
		v := decode(t, payload)
		if soonest == 0 {
			deadlines = nil
		}
		if v.Type != Hash || describeHash(v) != describeHash(Value{Texts: texts, DeadlinesMS: deadlines}) ||
			!slices.Equal(v.DeadlinesMS, deadlines) {
			t.Errorf("%v became %v", deadlines, v.DeadlinesMS)
		}
	}
}
