package machine

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/rdb"
)

// TestRestoreOfShortBackLength: 0.8.0 reads "v" as 118, and so must its logs and its clusters.
func TestRestoreOfShortBackLength(t *testing.T) {
	const head = "\x12\x01\x02\x80\x00\x00\x40\x0b" + "\x0b\x40\x00\x00\x02\x00" // a list of one listpack
	long := "\xf0\xfa\x3f\x00\x00" + strings.Repeat("x", 16378) + "\x7f\xff"
	payload := head + long + "\x81v\x02\xff" + "\x0e\x00" + strings.Repeat("\x00", 8)
	for _, test := range []struct {
		name    string
		known   int
		flags   Flags
		last    string
		version byte
	}{
		{"a command", 8, 0, "v", 8},
		{"from today's log", 0, RestoreShort, "v", 8},
		{"a command beside 0.8.0", 7, 0, "118", 1},
		{"from a log of 0.8.0", 0, 0, "118", 1},
	} {
		x := newWorld(t)
		op := on(Restore, "l", payload).with(test.flags)
		op.Known = test.known
		x.want(op, "+OK")
		if x.log[1] != test.version {
			t.Errorf("%s: logged with version %d", test.name, x.log[1])
		}
		_, dumped, _ := strings.Cut(x.do(on(Dump, "l")), " ")
		v, err := rdb.Decode([]byte(dumped))
		if err != nil || string(v.Texts[1]) != test.last {
			t.Errorf("%s: the list ends with %q, %v", test.name, v.Texts[1:], err)
		}
	}
}

// TestShortBackLengthIsNoDamage: where 0.8.0 refuses the payload, its cluster names the real cause.
func TestShortBackLengthIsNoDamage(t *testing.T) {
	const head = "\x12\x01\x02\x80\x00\x00\x40\x08" + "\x08\x40\x00\x00\x01\x00" // a list of one listpack
	long := "\xf0\xfa\x3f\x00\x00" + strings.Repeat("x", 16378) + "\x7f\xff"
	op := on(Restore, "l", head+long+"\xff"+"\x0e\x00"+strings.Repeat("\x00", 8))
	op.Known = 7
	x := newWorld(t)
	reply := strings.TrimPrefix(x.do(op), "-")
	if !strings.HasPrefix(reply, string(errBadData)) || !strings.Contains(reply, "level 8") || Unusable(reply) {
		t.Errorf("beside 0.8.0: %s", reply)
	}
	op.Known = 8
	x.want(op, "+OK")
}
