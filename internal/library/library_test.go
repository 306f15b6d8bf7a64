package library

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"
)

// setOf returns libraries that are written as name:function.
func setOf(t *testing.T, text string) Set {
	t.Helper()
	var all []*Library
	for code := range strings.FieldsSeq(text) {
		name, function, _ := strings.Cut(code, ":")
		all = append(all, &Library{Name: name, Code: code, Functions: []Function{{Name: function}}})
	}
	s, err := NewSet(all...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestApply(t *testing.T) {
	before := setOf(t, "b:f c:g")
	for _, test := range []struct {
		mode            Mode
		name, add, want string
		reflected       bool
	}{
		{Append, "a", "a:h", "a:h b:f c:g", false},
		{Append, "b", "b:f", "ERR Library 'b' already exists", true},
		{Append, "", "a:h b:i", "ERR Library b already exists", false},
		{Replace, "a", "a:G", "ERR Function G already exists", false},
		{Replace, "", "b:g c:f", "b:g c:f", false},
		{Displace, "a", "a:G", "a:G b:f", false},
		{Flush, "", "b:f", "b:f", false},
		{Flush, "", "b:f c:g", "b:f c:g", true},
		{Delete, "b", "", "c:g", false},
		{Delete, "B", "", "ERR Library not found", true},
	} {
		c := Change{test.mode, test.name, setOf(t, test.add)}
		after, err := before.Apply(c)
		var got []string
		for _, l := range after.All() {
			got = append(got, l.Code)
		}
		if err != nil {
			got = []string{err.Error()}
		}
		if strings.Join(got, " ") != test.want || before.Reflects(c) != test.reflected {
			t.Errorf("%+v: %q, reflected: %v", test, got, before.Reflects(c))
		}
	}
}

func TestEncoding(t *testing.T) {
	s, _ := NewSet(&Library{Name: "a", Code: "\xff", Functions: []Function{
		{Name: "f", Flags: 1}, {Name: "g", Flags: 16, Described: true, Description: "d"},
	}})
	s.Revision = 7
	b := s.Append(nil)
	if got := hex.EncodeToString(b); got != "0701016101ff020166010167500164" {
		t.Error("encoded as", got)
	}
	if back, err := Read(b); err != nil || !reflect.DeepEqual(back, s) {
		t.Errorf("read as %+v: %v", back, err)
	}
	for n := range b {
		if _, err := Read(b[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
}
