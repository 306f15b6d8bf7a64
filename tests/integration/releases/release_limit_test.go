package releases

import (
	"strings"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// keepOps has the options that came with 0.6.0.
const keepOps = `
XGROUP CREATE kept{t} g 0 MKSTREAM
XCFGSET kept{t} KEEP 36500d
XADD kept{t} * f v
XREADGROUP GROUP g a NOACK STREAMS kept{t} >
`

// sparingOps have another effect from feature level 7 on.
const sparingOps = `
XADD passed{t} 1500000000000-0 f v
XCFGSET passed{t} KEEP 1d
XGROUP CREATE passed{t} g 0 FILTER .other
XREADGROUP GROUP g a STREAMS passed{t} >
RPUSH signed{t} +1
SORT signed{t} STORE sorted-signed{t}
`

// sparedOps leave groups of version 6, in which nothing falls due: a backlog in its grace period,
// and a dead letter that the KEEP of its queue's policy spares.
const sparedOps = `
XADD grace{t} * f v
XADD grace{t} * f v
XCFGSET grace{t} KEEP 36500d
XGROUP CREATE grace{t} g 0 FILTER .other
XREADGROUP GROUP g a STREAMS grace{t} >
XPOLICY SET spared MATCH spared* KEEP 0
XGROUP CREATE spared{t} g 0 MKSTREAM DLQ spared-dead{t}
XGROUP CREATE spared-dead{t} g 0 MKSTREAM
XADD spared{t} 1-1 f v
XREADGROUP GROUP g a STREAMS spared{t} >
XNACK spared{t} g FATAL IDS 1 1-1
XREADGROUP GROUP g a NOACK STREAMS spared-dead{t} >
RPUSH plus{t} +1
SORT plus{t} STORE sorted-plus{t}
`

// A delayed entry's token has its own time, which takes a stream of version 6. It would expire when
// the data is opened, and change the digest. So addToken comes just before a snapshot, and
// dropTokens before each digest.
const (
	addToken   = "XADD reminder{t} IDMP p other DELAY 26000d * f v"
	dropTokens = "XCFGSET reminder{t} IDMP-MAXSIZE 7\nXCFGSET reminder{t} IDMP-MAXSIZE 8"
)

// spareOps prepare playAtLimit: a stream that keeps spare data, a token, and a delivery. The
// delayed entry arrives after timed work has removed the token.
const spareOps = `
XGROUP CREATE spare{t} g 0 MKSTREAM
XCFGSET spare{t} KEEP 36500d TRACE 36500d
XGROUP CREATE timer{t} g 0 MKSTREAM
XCFGSET timer{t} IDMP-DURATION 1
XADD timer{t} IDMP p k * f v
XADD timer{t} DELAY 3s * f v
XGROUP CREATE tight{t} g 0 MKSTREAM DLQ tight-dead{t}
XADD tight{t} 1-1 f v
XREADGROUP GROUP g a STREAMS tight{t} >
`

// playAtLimit causes the ops that no command asks for: timed work sheds spare data, expires a token
// and withholds a due entry on disk, and an op lacks the room for a dead letter. Other streams lose
// their spare data too. The servers are all that can lead the shard of the tag.
func playAtLimit(c *kit.Client, tag string, servers ...*kit.Process) {
	c.T.Helper()
	setBundles("TINY", servers)
	c.Play("XADD withheld{t} DELAY 2s * f v\nXADD withheld{t} * f v", tag)
	setBundles("NORMAL", servers)
	c.Play("XADD withheld{t} * f "+strings.Repeat("v", machine.MinBundleBytes), tag)
	// An op that withholds is logged only if it has other work, such as this consumer's end.
	c.Play("XGROUP CREATE withheld{t} g $ CONSUMERTTL 2s\nXGROUP CREATECONSUMER withheld{t} g a", tag)
	c.Play(spareOps, tag)
	for range 200 { // a history sheds only full chunks
		c.Play("XADD spare{t} * f v\nXGROUP SETID spare{t} g 0\nXREADGROUP GROUP g a NOACK STREAMS spare{t} >", tag)
	}
	for _, p := range servers {
		p.Client().Want("+OK", "CONFIG", "SET", "maxmemory", "1")
	}
	servers[0].Eventually(":0", "XLEN", "spare"+tag)
	servers[0].Eventually(":2", "XLEN", "timer"+tag)
	c.Play("XNACK tight{t} g FATAL IDS 1 1-1", tag)
	c.Want(":1", "XACK", "tight"+tag, "g", "1-1") // or the letter would follow when there is room
	for _, p := range servers {
		p.Client().Want("+OK", "CONFIG", "SET", "maxmemory", "0")
	}
	servers[0].Eventually(":3", "XLEN", "withheld"+tag)
	c.Want(":0", "EXISTS", "tight-dead"+tag)
}
