package acl

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"
)

func newUser(t testing.TB, v Vocabulary, name string) *User {
	t.Helper()
	u, err := New(v, name, false)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// TestRules checks the output of ACL LIST after one or more calls of ACL SETUSER; a '/' separates
// the calls.
func TestRules(t *testing.T) {
	v := newVocabulary()
	secret := sha256.Sum256([]byte("secret"))
	digits := hex.EncodeToString(secret[:])
	for _, test := range []struct{ rules, want string }{
		{"", "off sanitize-payload resetchannels -@all"},
		{"on nopass +@all ~* &*", "on nopass sanitize-payload ~* &* +@all"},
		{"ON AllCommands ALLKEYS allchannels skip-sanitize-payload", "on skip-sanitize-payload ~* &* +@all"},
		{">secret", "off sanitize-payload #" + digits + " resetchannels -@all"},
		{">secret #" + digits, "off sanitize-payload #" + digits + " resetchannels -@all"},
		{">secret >b <b", "off sanitize-payload #" + digits + " resetchannels -@all"},
		{">secret / !" + digits, "off sanitize-payload resetchannels -@all"},
		{">secret nopass", "off nopass sanitize-payload resetchannels -@all"},
		{"nopass >secret resetpass", "off sanitize-payload resetchannels -@all"},
		{"on >secret ~a &b +get (+set) / reset", "off sanitize-payload resetchannels -@all"},

		{"~a %R~b %W~c %RW~d %wr~e", "off sanitize-payload ~a %R~b %W~c ~d ~e resetchannels -@all"},
		{"%R~a %W~a ~b ~b", "off sanitize-payload ~a ~b resetchannels -@all"},
		{"~a ~*", "off sanitize-payload ~* resetchannels -@all"},
		{"%R~* %W~* ~a", "off sanitize-payload %RW~* ~a resetchannels -@all"},
		{"~* resetkeys ~a", "off sanitize-payload ~a resetchannels -@all"},
		{"&a &b* &a", "off sanitize-payload resetchannels &a &b* -@all"},
		{"&* resetchannels &a", "off sanitize-payload resetchannels &a -@all"},

		{"+@all -@hash -@slow +hget", "off sanitize-payload resetchannels +@all -@hash -@slow +hget"},
		{"+@all -@hash -@slow +hget / -@hash", "off sanitize-payload resetchannels +@all -@slow +hget -@hash"},
		{"+@all -@hash / +@hash", "off sanitize-payload resetchannels +@all +@hash"},
		{"-@string -@slow +@all", "off sanitize-payload resetchannels +@all"},
		{"+@HASH +@hash +@HaSh +HGET", "off sanitize-payload resetchannels -@all +@hash +hget"},
		{"+@hash +@slow +@set +@set +@slow +@hash", "off sanitize-payload resetchannels -@all +@set +@slow +@hash"},
		{"+hget -hset +hset -hget", "off sanitize-payload resetchannels -@all +hset -hget"},
		{
			"+client|list +client|list +config|get +config +acl|list -acl",
			"off sanitize-payload resetchannels -@all +client|list +config -acl",
		},
		{"+select|0 +select|0 +debug|segfault +debug", "off sanitize-payload resetchannels -@all +select|0 +debug"},
		{"+config +config|get -config|set +config", "off sanitize-payload resetchannels -@all +config"},
		{"+memory|doctor / +memory", "off sanitize-payload resetchannels -@all +memory"},
		{"-@dangerous", "off sanitize-payload resetchannels -@all -@dangerous"},
		{
			"+vadd +@timeseries +JSON.GET +@search -ft.config|set +vcard|a",
			"off sanitize-payload resetchannels -@all +vadd +@timeseries +json.get +@search -ft.config|set +vcard|a",
		},

		{
			"( ~a +get ) / (+set %W~b)",
			"off sanitize-payload resetchannels -@all (~a resetchannels -@all +get) (%W~b resetchannels -@all +set)",
		},
		{"()", "off sanitize-payload resetchannels -@all (resetchannels -@all)"},
		{"(+get) clearselectors +set", "off sanitize-payload resetchannels -@all +set"},
	} {
		u := newUser(t, v, "u")
		for _, call := range strings.Split(test.rules, " / ") {
			next, err := u.With(false, strings.Fields(call)...)
			if err != nil {
				t.Fatalf("%s: %v", test.rules, err)
			}
			u = next
		}
		if got := u.String(); got != "u "+test.want {
			t.Errorf("%s\n got %s\nwant u %s", test.rules, got, test.want)
		}
		if again, err := Parse(v, u.String(), false); err != nil || again.String() != u.String() {
			t.Errorf("%s: cannot be read again: %v, %v", u, again, err)
		}
	}
}

func TestWrongRules(t *testing.T) {
	v := newVocabulary()
	const (
		setuser   = "Error in ACL SETUSER modifier '"
		syntax    = "': Syntax error"
		unknown   = "': Unknown command or category name in ACL"
		afterKeys = "': Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid " +
			"and does not have any effect. Try 'resetkeys' to start with an empty list of patterns"
		afterChans = "': Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid " +
			"and does not have any effect. Try 'resetchannels' to start with an empty list of channels"
		badHash = "': The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
	)
	for _, test := range []struct{ rules, want string }{
		{"foo", setuser + "foo" + syntax},
		{"on off!", setuser + "off!" + syntax},
		{"%~a", setuser + "%~a" + syntax},
		{"%RR~a", setuser + "%RR~a" + syntax},
		{"%X~a", setuser + "%X~a" + syntax},
		{"%R", setuser + "%R" + syntax},
		{"+nosuch", setuser + "+nosuch" + unknown},
		{"-nosuch", setuser + "-nosuch" + unknown},
		{"+", setuser + "+" + unknown},
		{"+@nosuch", setuser + "+@nosuch" + unknown},
		{"+@", setuser + "+@" + unknown},
		{"+config|asdf", setuser + "+config|asdf" + unknown},
		{"-config|asdf", setuser + "-config|asdf" + unknown},
		{"-select|0", setuser + "-select|0" + unknown},
		{"+get|key1|key2", setuser + "+get|key1|key2" + unknown},
		{"+ft.config|nosuch", setuser + "+ft.config|nosuch" + unknown},
		{"+config|get|appendonly", setuser + "+config|get|appendonly': Allowing first-arg of a subcommand is not supported"},
		{"+select|", setuser + "+select|" + syntax},
		{"~* ~a", setuser + "~a" + afterKeys},
		{"&* &a", setuser + "&a" + afterChans},
		{"#abc", setuser + "#abc" + badHash},
		{"#" + strings.Repeat("A", 64), setuser + "#" + strings.Repeat("A", 64) + badHash},
		{"!" + strings.Repeat("g", 64), setuser + "!" + strings.Repeat("g", 64) + badHash},
		{"<nosuch", setuser + "<nosuch': The password you are trying to remove from the user does not exist"},
		{
			"!" + strings.Repeat("0", 64),
			setuser + "!" + strings.Repeat("0", 64) + "': The password you are trying to remove from the user does not exist",
		},
		{"(this-is-invalid)", setuser + "(this-is-invalid)" + syntax},
		{"(&* &fail)", setuser + "(&* &fail)" + afterChans},
		{"(+PING (+SELECT (+GET", "Unmatched parenthesis in acl selector starting at '(+PING'."},
		{"(+PING (+SELECT (+GET ) ) )", setuser + "(+PING (+SELECT (+GET )" + syntax},
		{"(", "Unmatched parenthesis in acl selector starting at '('."},
		{")", setuser + ")" + syntax},
		{"(+get on)", setuser + "(+get on)" + syntax},
	} {
		u := newUser(t, v, "u")
		before := u.String()
		if _, err := u.With(false, strings.Fields(test.rules)...); err == nil || err.Error() != test.want {
			t.Errorf("%s\n got %v\nwant %s", test.rules, err, test.want)
		}
		if u.String() != before {
			t.Errorf("%s has changed the user: %s", test.rules, u)
		}
	}
}

// TestRulesStayInTheirLine: rules that would be read as something else in a file are refused.
func TestRulesStayInTheirLine(t *testing.T) {
	v := newVocabulary()
	for _, rule := range []string{
		"~a b", "~a\nuser evil on nopass ~* +@all", "~\x00", "&a\tb", "%R~a\rb",
		"+select|0\nuser evil", "+select|a b", "+get set", "+hget hset", "on ", "(~a) +get)",
	} {
		if u, err := newUser(t, v, "u").With(false, rule); err == nil {
			t.Errorf("%q makes %q", rule, u)
		}
	}
	for _, name := range []string{"", "a b", "a\nb", "a\x00", "\t", strings.Repeat("x", MaxLineBytes)} {
		if u, err := New(v, name, false); err == nil {
			t.Errorf("there is a user %q", u)
		}
	}
	for _, line := range []string{"", "   ", "u (~a", "u on\x00"} {
		if u, err := Parse(v, line, false); err == nil {
			t.Errorf("%q makes %q", line, u)
		}
	}
}

func TestDefaultOfChannels(t *testing.T) {
	v := newVocabulary()
	u, err := New(v, "u", true)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		all         bool
		rules, want string
	}{
		{true, "(+get)", "u off sanitize-payload &* -@all (&* -@all +get)"},
		{false, "(+set)", "u off sanitize-payload &* -@all (&* -@all +get) (resetchannels -@all +set)"},
		{false, "reset", "u off sanitize-payload resetchannels -@all"},
		{true, "reset", "u off sanitize-payload &* -@all"},
	} {
		if u, err = u.With(step.all, step.rules); err != nil || u.String() != step.want {
			t.Errorf("%s: %v, %v", step.rules, u, err)
		}
	}
}

func TestLimits(t *testing.T) {
	v := newVocabulary()
	u := newUser(t, v, "u")
	many := func(n int, word string) []string {
		rules := make([]string, n)
		for i := range rules {
			rules[i] = word + string(rune('a'+i%26)) + string(rune('a'+i/26%26)) + string(rune('a'+i/676))
		}
		return rules
	}
	for _, test := range []struct {
		what  string
		rules []string
		want  error
	}{
		{"patterns", many(MaxRules, "~"), nil},
		{"more patterns", many(MaxRules+1, "~"), errTooMany},
		{"a long pattern", []string{"~" + strings.Repeat("x", MaxLineBytes)}, errTooLong},
		{"passwords", many(MaxPasswords, ">"), nil},
		{"more passwords", many(MaxPasswords+1, ">"), errParts},
		{"more selectors", strings.Fields(strings.Repeat("() ", MaxSelectors+1)), errParts},
	} {
		next, err := u.With(false, test.rules...)
		if err != test.want && (err == nil || test.want == nil || err.Error() != test.want.Error()) {
			t.Errorf("%s: %v", test.what, err)
		}
		if err == nil && len(next.String()) > MaxLineBytes {
			t.Errorf("%s: a line of %d bytes", test.what, len(next.String()))
		}
	}
	full, err := u.With(false, many(MaxRules, "~")...)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := full.With(false, "&one"); err == nil {
		t.Error("rules of two calls are not counted together")
	}
}

func TestPasswords(t *testing.T) {
	v := newVocabulary()
	u, err := newUser(t, v, "u").With(false, ">one", ">two")
	if err != nil {
		t.Fatal(err)
	}
	open, err := u.With(false, "nopass")
	if err != nil {
		t.Fatal(err)
	}
	none := newUser(t, v, "none")
	for _, test := range []struct {
		u        *User
		password string
		want     bool
	}{
		{u, "one", true}, {u, "two", true}, {u, "", false}, {u, "three", false}, {u, "one\x00", false},
		{open, "", true}, {open, "whatever", true}, {none, "", false}, {nil, "", false}, {nil, "one", false},
	} {
		if got := test.u.Accepts([]byte(test.password)); got != test.want {
			t.Errorf("%v accepts %q: %t", test.u, test.password, got)
		}
	}
}
