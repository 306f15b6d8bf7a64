package machine

import (
	"strings"
	"testing"
)

// TestRestoreOfShortBackLength: 0.8.0 has logged such a payload, and read "v" as 118.
func TestRestoreOfShortBackLength(t *testing.T) {
	pack := "\x0b\x40\x00\x00\x02\x00" + "\xf0\xfa\x3f\x00\x00" + strings.Repeat("x", 16378) + "\x7f\xff" +
		"\x81v\x02" + "\xff"
	payload := "\x12\x01\x02" + "\x80\x00\x00\x40\x0b" + pack + "\x0e\x00" + strings.Repeat("\x00", 8)
	x := newWorld(t)
	logged := on(Restore, "l", payload)
	fresh := logged
	fresh.Known = NewestLevel
	x.want(fresh, "-"+string(errBadData)+": the payload for 'l' is malformed")
	x.want(on(Type, "l"), "+none")

	x.want(logged, "+OK")
	x.want(on(Type, "l"), "+list")
}
