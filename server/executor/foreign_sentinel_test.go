package executor_test

import (
	"strings"
	"testing"
)

// TestSentinelOfSource: a Sentinel can name the next source, but cannot promote or demote this
// server, change its file or disconnect its clients.
func TestSentinelOfSource(t *testing.T) {
	const no = "-ERR this server takes no orders from a Sentinel: SENTINEL RESET makes the Sentinel forget it"
	one, two := newSource(t, "SELECT 0", "INCR n"), newSource(t)
	r := newRig(t)
	r.talk("a: PING\na< +PONG\ns: CLIENT SETNAME sentinel-0a1b2c3d-cmd\ns< +OK")
	r.talk("s: MULTI\ns: " + one.replicaof() + "\ns: CONFIG REWRITE\ns: CLIENT KILL TYPE normal\ns: EXEC\n" +
		"s< +OK +QUEUED +QUEUED +QUEUED *3[" + no + ", " + no + ", " + no + "]")
	r.talk("a: MULTI\na: " + one.replicaof() + "\na: EXEC\na< +OK +QUEUED *1[+OK]")
	r.until("GET n", `"1"`)
	r.talk("s: SLAVEOF NO ONE\ns< " + no)
	r.talk("s: MULTI\ns: " + two.replicaof() + "\ns: EXEC\ns< +OK +QUEUED *1[+OK]")
	_, addr, _ := strings.Cut(two.replicaof(), " ")
	r.until("CONFIG GET replicaof", `*2["replicaof", "`+addr+`"]`)
}
