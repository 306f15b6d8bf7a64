package strings_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

const wrongType = "-" + string(resp.ErrWrongType)

func TestSet(t *testing.T) {
	x := newWorld(t)
	x.want(on(machine.Set, "a", "1"), "+OK")
	x.wantHeard("0:a n new", "0:a changed dirty", "0:a $ set")
	x.want(with(on(machine.Set, "a", "2"), 0, x.nowMS+500), "+OK")
	x.wantHeard("0:a o overwritten", "0:a changed dirty", "0:a $ set", "0:a g expire")
	x.want(on(machine.Get, "a"), "$1 2")
	x.want(with(on(machine.TTL, "a"), machine.TTLInMS), ":500")
	x.want(with(on(machine.Set, "a", "3"), machine.SetKeepTTL), "+OK")
	x.want(with(on(machine.TTL, "a"), machine.TTLInMS), ":500")
	x.want(with(on(machine.Set, "a", "4"), machine.SetNX), "$-1")
	x.wantHeard()
	x.want(with(on(machine.Set, "a", "4"), machine.SetNX|machine.SetGet), "$1 3")
	x.want(with(on(machine.Set, "b", "4"), machine.SetXX), "$-1")
	x.want(with(on(machine.Set, "b", "4"), machine.SetXX|machine.SetGet), "$-1")
	x.want(with(on(machine.Set, "b", "4"), machine.SetNX|machine.SetReplyInt), ":1")
	x.want(with(on(machine.Set, "b", "5"), machine.SetNX|machine.SetReplyInt), ":0")
	x.want(with(on(machine.Set, "b", "5"), machine.SetGet), "$1 4")
	x.want(with(on(machine.Set, "c", "5"), machine.SetGet), "$-1")
	x.wantHeard("0:c m keymiss", "0:c n new", "0:c changed dirty", "0:c $ set")
	x.want(on(machine.Set, "a", "5"), "+OK")
	x.want(on(machine.TTL, "a"), ":-1")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.Set, Key: []byte("a"), Args: list("x")}, Context: machine.Context{Err: resp.ErrSyntax}}, "-"+string(resp.ErrSyntax))

	x.addEntry("s", 1)
	x.want(with(on(machine.Set, "s", "x"), machine.SetGet), wrongType)
	x.want(with(on(machine.Set, "s", "x", "y"), machine.IfEq), wrongType)
	x.want(on(machine.Set, "s", "x"), "+OK")
	x.wantHeard("0:s o overwritten", "0:s c type_changed", "0:s changed dirty gone", "0:s $ set")
	x.want(on(machine.Type, "s"), "+string")
}

func TestSetComparing(t *testing.T) {
	x := newWorld(t)
	x.fill("a", "hello")
	digest := strings.TrimPrefix(x.do(on(machine.DigestValue, "a")), "$16 ")
	if len(digest) != 16 {
		t.Fatalf("DIGEST answers %q", digest)
	}
	x.want(on(machine.DigestValue, "none"), "$-1")
	x.want(with(on(machine.Set, "a", "1", "world"), machine.IfEq), "$-1")
	x.want(with(on(machine.Set, "a", "1", "hello"), machine.IfNe), "$-1")
	x.want(with(on(machine.Set, "a", "1", "0123456789abcdef"), machine.IfDeq), "$-1")
	x.want(with(on(machine.Set, "a", "1", digest), machine.IfDne), "$-1")
	x.want(with(on(machine.Set, "a", "hello", strings.ToUpper(digest)), machine.IfDeq), "+OK")
	x.want(with(on(machine.Set, "a", "hello", "not hexadecimal!"), machine.IfDne), "+OK")
	x.want(with(on(machine.Set, "a", "world", "hello"), machine.IfEq|machine.SetGet), "$5 hello")
	x.want(with(on(machine.Set, "a", "world", "hello"), machine.IfNe), "+OK")
	x.want(with(on(machine.Set, "none", "1", ""), machine.IfEq), "$-1")
	x.want(with(on(machine.Set, "none", "1", digest), machine.IfDeq), "$-1")
	x.want(with(on(machine.Set, "none", "1", ""), machine.IfNe), "+OK")
	x.want(with(on(machine.Set, "none2", "1", digest), machine.IfDne), "+OK")
}

// The digest is part of the protocol: clients compute it themselves.
func TestDigestIsXXH3(t *testing.T) {
	x := newWorld(t)
	x.fill("empty", "", "a", "a")
	x.want(on(machine.DigestValue, "empty"), "$16 2d06800538d394c2")
	x.want(on(machine.DigestValue, "a"), "$16 e6c632b61e964e1f")
}

func TestGetDelAndGetEx(t *testing.T) {
	x := newWorld(t)
	x.fill("a", "1")
	x.addEntry("s", 1)
	x.want(on(machine.GetEx, "a"), "$1 1")
	x.wantHeard()
	x.want(with(on(machine.GetEx, "a"), machine.GetExPersist), "$1 1")
	x.wantHeard()
	x.want(with(on(machine.GetEx, "a"), machine.GetExExpire, x.nowMS+1000), "$1 1")
	x.wantHeard("0:a g expire", "0:a changed dirty")
	x.want(with(on(machine.GetEx, "a"), machine.GetExPersist), "$1 1")
	x.wantHeard("0:a g persist", "0:a changed dirty")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.GetEx, Key: []byte("none")}, Context: machine.Context{Err: resp.ErrSyntax}}, "$-1")
	x.wantHeard("0:none m keymiss")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.GetEx, Key: []byte("s")}, Context: machine.Context{Err: resp.ErrSyntax}}, wrongType)
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.GetEx, Key: []byte("a")}, Context: machine.Context{Err: resp.ErrSyntax}}, "-"+string(resp.ErrSyntax))
	x.want(with(on(machine.GetEx, "a"), machine.GetExExpire, x.nowMS), "$1 1")
	x.wantHeard("0:a g del", "0:a changed dirty")
	x.want(on(machine.Get, "a"), "$-1")
	x.fill("a", "1")
	x.want(on(machine.GetDel, "a"), "$1 1")
	x.wantHeard("0:a g del", "0:a changed dirty")
	x.want(on(machine.GetDel, "a"), "$-1")
	x.want(on(machine.GetDel, "s"), wrongType)
}

func TestDelEx(t *testing.T) {
	x := newWorld(t)
	x.fill("a", "1")
	x.addEntry("s", 1)
	x.want(with(on(machine.DelEx, "a", "2"), machine.IfEq), ":0")
	x.want(with(on(machine.DelEx, "a", "1"), machine.IfNe), ":0")
	x.want(with(on(machine.DelEx, "a", "1"), machine.IfDeq), "-ERR must be exactly 16 hexadecimal characters")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.DelEx, Key: []byte("a")}, Context: machine.Context{Err: resp.ErrSyntax}}, "-"+string(resp.ErrSyntax))
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.DelEx, Key: []byte("s")}, Context: machine.Context{Err: resp.ErrSyntax}}, "-ERR Key should be of string type if conditions are specified")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.DelEx, Key: []byte("none")}, Context: machine.Context{Err: resp.ErrSyntax}}, ":0")
	x.wantHeard()
	x.want(with(on(machine.DelEx, "a", "1"), machine.IfEq), ":1")
	x.wantHeard("0:a g del", "0:a changed dirty")
	x.want(with(on(machine.DelEx, "s", "1"), machine.IfEq), "-ERR Key should be of string type if conditions are specified")
	x.want(on(machine.DelEx, "s"), ":1")
	x.wantHeard("0:s g del", "0:s changed dirty gone")
}

func TestMSetAndMGet(t *testing.T) {
	x := newWorld(t)
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.MSet, Args: list("a", "1", "b", "2", "a", "3")}}, "+OK")
	x.wantHeard("0:a n new", "0:a changed dirty", "0:a $ set", "0:b n new", "0:b changed dirty", "0:b $ set",
		"0:a o overwritten", "0:a changed dirty", "0:a $ set")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.MSet, Flags: machine.SetNX | machine.SetReplyInt, Args: list("c", "1", "b", "2")}}, ":0")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.MSet, Flags: machine.SetXX | machine.SetReplyInt, Args: list("c", "1", "b", "2")}}, ":0")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.MSet, Flags: machine.SetNX | machine.SetReplyInt, Args: list("c", "1", "d", "2")}}, ":1")
	x.wantHeard("0:c n new", "0:c changed dirty", "0:c $ set", "0:d n new", "0:d changed dirty", "0:d $ set")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.MSet, Flags: machine.SetXX | machine.SetReplyInt, N: [4]int64{x.nowMS + 500}, Args: list("c", "1", "d", "2")}}, ":1")
	x.wantHeard("0:c o overwritten", "0:c changed dirty", "0:c g expire", "0:c $ set",
		"0:d o overwritten", "0:d changed dirty", "0:d g expire", "0:d $ set")
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.MSet, Flags: machine.SetKeepTTL, Args: list("c", "1")}}, "+OK")
	x.want(with(on(machine.TTL, "c"), machine.TTLInMS), ":500")
	x.addEntry("s", 1)
	x.want(machine.Op{Logged: machine.Logged{Kind: machine.MGet, Args: list("a", "none", "s", "d")}}, "*4 $1 3 $-1 $-1 $1 2")
}

func TestAppendAndRanges(t *testing.T) {
	x := newWorld(t)
	x.addEntry("s", 1)
	x.want(on(machine.Append, "a", "Hello"), ":5")
	x.wantHeard("0:a n new", "0:a changed dirty", "0:a $ append")
	x.want(on(machine.Append, "a", " World"), ":11")
	x.want(on(machine.Append, "s", "x"), wrongType)
	x.want(on(machine.StrLen, "a"), ":11")
	x.want(on(machine.StrLen, "none"), ":0")
	x.want(on(machine.StrLen, "s"), wrongType)
	for _, c := range []struct {
		start, end int64
		want       string
	}{{0, 4, "$5 Hello"}, {-5, -1, "$5 World"}, {0, -1, "$11 Hello World"}, {5, 2, "$0"}, {-1, -5, "$0"}, {6, 100, "$5 World"},
		{-100, 0, "$1 H"}, {-100, -50, "$1 H"}, {50, 60, "$0"}, {-1 << 63, 1<<63 - 1, "$11 Hello World"}} {
		got := x.do(with(on(machine.GetRange, "a"), 0, c.start, c.end))
		if strings.TrimRight(got, " ") != c.want {
			t.Errorf("GETRANGE %d %d: got %q, want %q", c.start, c.end, got, c.want)
		}
	}
	x.want(with(on(machine.SetRange, "a", "Redis"), 0, 6), ":11")
	x.wantHeard("0:a changed dirty", "0:a $ setrange")
	x.want(on(machine.Get, "a"), "$11 Hello Redis")
	x.want(with(on(machine.SetRange, "pad", "x"), 0, 3), ":4")
	x.want(on(machine.Get, "pad"), "$4 \x00\x00\x00x")
	x.want(with(on(machine.SetRange, "pad", ""), 0, 100), ":4")
	x.want(with(on(machine.SetRange, "none", ""), 0, 100), ":0")
	x.wantHeard()
	x.want(with(on(machine.SetRange, "pad", "x"), 0, machine.MaxStringBytes), "-"+string(resp.ErrStringTooLong))
	x.want(with(on(machine.SetRange, "none", "x"), 0, machine.MaxStringBytes), "-"+string(resp.ErrStringTooLong))
	x.want(with(on(machine.SetRange, "a", "x"), 0, -1), "-ERR offset is out of range")
	x.want(with(on(machine.SetRange, "s", "x"), 0, 1), wrongType)
	// A shrunk value leaves room behind, which must read as zeros when it is used again.
	x.fill("r", "abcdefgh")
	x.fill("r", "ab")
	x.want(with(on(machine.SetRange, "r", "x"), 0, 5), ":6")
	x.want(on(machine.Get, "r"), "$6 ab\x00\x00\x00x")
}

func TestIncrBy(t *testing.T) {
	x := newWorld(t)
	x.addEntry("s", 1)
	x.want(with(on(machine.IncrBy, "a"), 0, 5), ":5")
	x.wantHeard("0:a n new", "0:a changed dirty", "0:a $ incrby")
	x.want(with(on(machine.IncrBy, "a"), 0, -7), ":-2")
	x.want(with(on(machine.IncrBy, "a"), 0, 0), ":-2")
	x.want(with(on(machine.IncrBy, "s"), 0, 1), wrongType)
	x.fill("max", "9223372036854775807", "min", "-9223372036854775808")
	x.want(with(on(machine.IncrBy, "max"), 0, 1), "-ERR increment or decrement would overflow")
	x.want(with(on(machine.IncrBy, "min"), 0, -1), "-ERR increment or decrement would overflow")
	x.want(with(on(machine.IncrBy, "min"), 0, 1), ":-9223372036854775807")
	for _, text := range []string{"", " 1", "1 ", "01", "+1", "-0", "1.5", "9223372036854775808", "abc", "-"} {
		x.fill("bad", text)
		x.want(with(on(machine.IncrBy, "bad"), 0, 1), "-ERR value is not an integer or out of range")
	}
	x.want(with(on(machine.Set, "e", "1"), 0, x.nowMS+1000), "+OK")
	x.want(with(on(machine.IncrBy, "e"), 0, 1), ":2")
	x.want(on(machine.TTL, "e"), ":1")
}

func TestIncrByFloat(t *testing.T) {
	for _, c := range []struct{ value, by, want string }{
		{"3.0", "1.5", "4.5"}, {"10.50", "0.1", "10.6"}, {"5.0e3", "2.0e2", "5200"}, {"0.1", "0.2", "0.3"}, {"1", "-1", "0"},
		{"3", "-0.0", "3"}, {"-1.5", "1", "-0.5"}, {"1e-05", "0", "0.00001"}, {"1.23", "0.4", "1.63"}, {".5", "1.", "1.5"},
		{"17179869184", "1.5", "17179869185.5"}, {"1e20", "1", "100000000000000000000"}, {"+1", "1", "2"},
		{"123456789.123456789", "0", "123456789.12345678899873747"}, {"-0.00000000000000000001", "0", "0"},
	} {
		x := newWorld(t)
		x.fill("a", c.value)
		if got := x.do(on(machine.IncrByFloat, "a", c.by)); !strings.HasSuffix(got, " "+c.want) {
			t.Errorf("%s + %s: got %q, want %q", c.value, c.by, got, c.want)
		}
		x.wantHeard("0:a changed dirty", "0:a $ incrbyfloat")
	}
	x := newWorld(t)
	x.want(on(machine.IncrByFloat, "new", "2.50"), "$3 2.5")
	for _, bad := range []string{"", " 1", "1 ", "abc", "1e", "1e5000", "1e99999999999", "1.2.3", "e5", ".", "-", "nan", "1_000", "0b1"} {
		x.want(on(machine.IncrByFloat, "new", bad), "-ERR value is not a valid float")
	}
	x.want(on(machine.IncrByFloat, "new", "inf"), "-ERR increment would produce NaN or Infinity")
	x.want(on(machine.IncrByFloat, "new", "-Infinity"), "-ERR increment would produce NaN or Infinity")
	x.fill("bad", "abc")
	x.want(on(machine.IncrByFloat, "bad", "1"), "-ERR value is not a valid float")
	x.fill("huge", "1.1e4932")
	x.want(on(machine.IncrByFloat, "huge", "1.1e4932"), "-ERR increment would produce NaN or Infinity")
	x.addEntry("s", 1)
	x.want(on(machine.IncrByFloat, "s", "1"), wrongType)
}

func TestEncoding(t *testing.T) {
	x := newWorld(t)
	encoding := func(key, want string) {
		t.Helper()
		if got := x.do(on(machine.ObjectInfo, key)); !strings.HasSuffix(got, " "+want) {
			t.Errorf("%s: got %q, want %s", key, got, want)
		}
	}
	x.fill("int", "123", "text", "hello", "long", strings.Repeat("x", 45), "limit", strings.Repeat("x", 44), "zero", "0123")
	encoding("int", "int")
	encoding("text", "embstr")
	encoding("limit", "embstr")
	encoding("long", "raw")
	encoding("zero", "embstr")
	x.do(on(machine.Append, "int", "4"))
	encoding("int", "raw")
	x.do(with(on(machine.IncrBy, "int"), 0, 1))
	encoding("int", "int")
	x.do(on(machine.IncrByFloat, "int", "1"))
	encoding("int", "embstr")
	x.do(on(machine.Append, "fresh", "4"))
	encoding("fresh", "int")
	x.do(with(on(machine.SetRange, "ranged", "4"), 0, 0))
	encoding("ranged", "raw")
	x.addEntry("s", 1)
	encoding("s", "stream")
	x.want(on(machine.ObjectInfo, "none"), "$-1")
}

// A deadline that has passed deletes what is there and adds nothing (redis/redis#14784).
func TestSetWithPastDeadline(t *testing.T) {
	x := newWorld(t)
	x.fill("k", "v")
	x.want(with(on(machine.Set, "k", "w"), machine.SetGet, 1), "$1 v")
	x.wantHeard("0:k g del", "0:k changed dirty")
	x.want(with(on(machine.Set, "new", "w"), 0, 1), "+OK")
	x.wantHeard()
}

// TestOwnedValueIsNotCopied: a value that nobody else has is kept as it is, and an image keeps it
// when it is changed.
func TestOwnedValueIsNotCopied(t *testing.T) {
	m := machine.New(16)
	value := bytes.Repeat([]byte("v"), 100)
	for _, key := range []string{"new", "new", "other"} {
		op := &machine.Op{Logged: machine.Logged{Kind: machine.Set, AtMS: 1, Key: []byte(key), Args: [][]byte{bytes.Clone(value)}}, Context: machine.Context{Owned: true}}
		m.Apply(op, nil)
		if o := m.Lookup(0, op.Key); !op.Kept || &o.Text()[0] != &op.Args[0][0] || string(o.Text()) != string(value) {
			t.Errorf("%s: the value is a copy", key)
		}
	}
	refused := &machine.Op{Logged: machine.Logged{Kind: machine.Set, AtMS: 1, Key: []byte("new"), Args: [][]byte{value}, Flags: machine.SetNX}, Context: machine.Context{Owned: true}}
	if m.Apply(refused, nil); refused.Kept {
		t.Error("a value that was not set is kept")
	}
}
