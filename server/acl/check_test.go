package acl

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// need parses "get R:a W:b -:c &channel &&pattern" or "select 0".
func need(t testing.TB, v Vocabulary, text string) *Need {
	t.Helper()
	words := strings.Fields(text)
	id, ok := v.CommandID([]byte(words[0]))
	if !ok {
		t.Fatalf("no command %s", words[0])
	}
	n := &Need{Command: id, Args: [][]byte{[]byte(words[0])}}
	for _, word := range words[1:] {
		how, name, isKey := strings.Cut(word, ":")
		switch {
		case isKey:
			n.Keys = append(n.Keys, Key{Name: []byte(name), Reads: strings.Contains(how, "R"), Writes: strings.Contains(how, "W")})
		case strings.HasPrefix(word, "&"):
			name = strings.TrimLeft(word, "&")
			n.Channels, n.Patterns = append(n.Channels, []byte(name)), strings.HasPrefix(word, "&&")
			word = name
		}
		n.Args = append(n.Args, []byte(word))
	}
	return n
}

func TestDenies(t *testing.T) {
	v := newVocabulary()
	for _, test := range []struct{ rules, need, want string }{
		{"+@all ~*", "get R:a", ""},
		{"~*", "get R:a", "1 get"},
		{"+get", "get R:a", "2 a"},
		{"+get ~b ~a*", "get R:abc", ""},
		{"+@all %R~a", "get R:a", ""},
		{"+@all %R~a", "set W:a", "2 a"},
		{"+@all %W~a", "set W:a", ""},
		{"+@all %W~a", "set RW:a", "2 a"},
		{"+@all %R~a %W~a*", "set RW:a", "2 a"}, // one pattern must give both permissions
		{"+@all %W~a", "get -:a", ""},
		{"+@all %R~a", "get -:a", ""},
		{"+@all %R~a", "get -:b", "2 b"},
		{"+@all %R~r %W~w", "get R:r W:w", ""},
		{"+@all %R~r %W~w", "get R:w W:r", "2 w"},

		// The permissions of several selectors do not add up.
		{"(+@all %R~r) (+@all %W~w)", "get R:r W:w", "2 w"},
		{"(+@write ~w) (+@read ~r)", "set W:w", ""},
		{"(+@write ~w) (+@read ~r)", "get R:r", ""},
		{"(+@write ~w) (+@read ~r)", "get R:w", "2 w"},
		{"(+@write ~w) (+@read ~r)", "ping", "1 ping"},
		{"+get ~key (+get ~key ~otherkey)", "get R:otherkey R:someotherkey", "2 someotherkey"},
		{"+get ~key (+get ~key ~otherkey)", "get R:key R:otherkey R:someotherkey", "2 someotherkey"},
		{"+get (+publish)", "publish &c", "3 c"},

		{"+publish &a*", "publish &abc", ""},
		{"+publish &a*", "publish &b", "3 b"},
		{"+publish &a*", "publish &&a*", ""},
		{"+publish &a*", "publish &&abc", "3 abc"},
		{"+publish &*", "publish &&abc", ""},

		{"+select|0", "select 0", ""},
		{"+select|0 +select|a", "select A", ""},
		{"+select|0", "select 1", "1 select"},
		{"+select|0", "select", "1 select"},
		{"+select|0 -@connection", "select 0", "1 select"},
		{"+@all -select +select|0", "select 1", "1 select"},
		{"+client|id", "client|id", ""},
		{"+client|id", "client|kill", "1 client|kill"},
		{"+@all -client|kill", "client|kill", "1 client|kill"},
		{"+client -client|kill", "client|list", ""},
		{"+@all -client", "client|id", "1 client|id"},
		{"+hget +json.get", "get", "1 get"},
	} {
		u, err := newUser(t, v, "u").With(false, strings.Fields(test.rules)...)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if d := u.Denies(need(t, v, test.need)); d != nil {
			got = fmt.Sprint(d.Reason, " ", d.Object)
		}
		if got != test.want {
			t.Errorf("%s: %s: %q, want %q", test.rules, test.need, got, test.want)
		}
	}
}

func TestMayAll(t *testing.T) {
	v := newVocabulary()
	for rules, want := range map[string]bool{
		"+@all ~* &*": true, "+@all ~*": false, "+@all &*": false, "~* &*": false, "+@all -get ~* &*": false,
		"+@all -get +get ~* &*": true, "+@all -vadd ~* &*": true, "+get (+@all ~* &*)": true, "+@all %R~* &*": false,
	} {
		if u, err := newUser(t, v, "u").With(false, strings.Fields(rules)...); err != nil || u.MayAll() != want {
			t.Errorf("%s: %t, %v", rules, u.MayAll(), err)
		}
	}
	if u := Unlimited(v); !u.MayAll() || u.String() != "default on nopass sanitize-payload ~* &* +@all" {
		t.Error(u)
	}
}

func TestMayHear(t *testing.T) {
	v := newVocabulary()
	u, err := newUser(t, v, "u").With(false, "&a*", "(&b)")
	if err != nil {
		t.Fatal(err)
	}
	for channel, want := range map[string][2]bool{
		"a":   {true, false},
		"abc": {true, false},
		"a*":  {true, true},
		"b":   {true, true},
		"c":   {false, false},
	} {
		for i, pattern := range []bool{false, true} {
			if u.MayHear([]byte(channel), pattern) != want[i] {
				t.Errorf("%s, a pattern: %t", channel, pattern)
			}
		}
	}
}

// model decides by the list of all rules so far, of which the newest that applies counts. It has
// one selector.
type model struct {
	v     *vocabulary
	rules []string
}

func (m *model) in(command, category string) bool {
	id, _ := m.v.CommandID([]byte(command))
	return slices.Contains(m.v.categories[category], id)
}

// may reports whether the newest rule about a command allows it. Rules about a first argument hold
// until there is one about the command.
func (m *model) may(command, firstArg string) bool {
	container, _, _ := strings.Cut(command, "|")
	for _, rule := range slices.Backward(m.rules) {
		on, name := rule[0] == '+', strings.ToLower(rule[1:])
		if rule[0] != '+' && rule[0] != '-' {
			continue
		}
		category, isCategory := strings.CutPrefix(name, "@")
		switch {
		case isCategory && (m.in(command, category) || m.in(container, category)):
			return on
		case name == command, name == container:
			return on
		case on && firstArg != "" && name == command+"|"+firstArg:
			return true
		}
	}
	return false
}

func (m *model) mayUse(key string, reads, writes bool) bool {
	patterns := map[string][2]bool{}
	for _, rule := range m.rules {
		flags, pattern, isKey := strings.Cut(rule, "~")
		switch {
		case rule == "resetkeys":
			clear(patterns)
		case isKey:
			p := patterns[pattern]
			patterns[pattern] = [2]bool{p[0] || flags != "%W", p[1] || flags != "%R"}
		}
	}
	for pattern, p := range patterns {
		if (p[0] || !reads) && (p[1] || !writes) && resp.Match([]byte(pattern), []byte(key)) {
			return true
		}
	}
	return false
}

// TestRandomRules changes users again and again, and compares them with a model that only keeps the
// rules, and with users that are parsed from their text.
func TestRandomRules(t *testing.T) {
	v := newVocabulary()
	pool := strings.Fields(`+@all -@all +@read -@read +@write -@write +@slow -@slow +@connection -@connection +@dangerous -@dangerous
		+get -get +set -set +select -select +select|0 +select|1 +client -client +client|id -client|id +client|kill -client|kill
		~a ~b* %R~a %W~a %R~b %W~c* %RW~c resetkeys`)
	random := rand.New(rand.NewPCG(1, 2))
	for range 60 {
		u, m := newUser(t, v, "u"), &model{v: v}
		for range 40 {
			rule := pool[random.IntN(len(pool))]
			next, err := u.With(false, rule)
			if err != nil {
				t.Fatal(err)
			}
			u, m.rules = next, append(m.rules, rule)
			again, err := Parse(v, u.String(), false)
			if err != nil {
				t.Fatal(err)
			}
			key := []string{"a", "b", "bb", "c", "d"}[random.IntN(5)]
			reads, writes := random.IntN(2) == 0, random.IntN(2) == 0
			for id, name := range v.names {
				for _, arg := range []string{"", "0", "1"} {
					n := &Need{Command: id, Args: [][]byte{[]byte(name)}, Keys: []Key{{[]byte(key), reads, writes}}}
					if arg != "" {
						n.Args = append(n.Args, []byte(arg))
					}
					want := m.may(name, arg) && m.mayUse(key, reads, writes)
					if got := u.Denies(n) == nil; got != want || (again.Denies(n) == nil) != want {
						t.Fatalf("%v\n%s\n%s %s, key %s read %t written %t: %t, want %t",
							m.rules, u, name, arg, key, reads, writes, got, want)
					}
				}
			}
		}
	}
}

// FuzzRules checks that each accepted set of rules is written as a line that parses to the same
// user.
func FuzzRules(f *testing.F) {
	for _, line := range []string{
		"u on nopass ~* &* +@all",
		"u >secret ~a* %R~b (+get ~c &d) ( +set %W~e )",
		"u +select|0 -client|id +hget +@json",
		"u (~a) +get)",
		"u reset #00",
		"u %R~* %W~* ~a \xff\x00",
		"u (+get ~)) ())",
	} {
		f.Add(line)
	}
	v := newVocabulary()
	f.Fuzz(func(t *testing.T, line string) {
		u, err := Parse(v, line, false)
		if err != nil {
			return
		}
		text := u.String()
		if len(text) > MaxLineBytes || strings.ContainsAny(text, "\n\r\x00") {
			t.Fatalf("%q makes a line of %d bytes: %q", line, len(text), text)
		}
		again, err := Parse(v, text, false)
		if err != nil || again.String() != text {
			t.Fatalf("%q is read as %v, %v", text, again, err)
		}
		one, err := u.With(false, strings.SplitN(line, " ", 2)...) // arguments may contain spaces
		if err == nil {
			if _, err := Parse(v, one.String(), false); err != nil {
				t.Fatalf("%q cannot be read: %v", one, err)
			}
		}
	})
}
