package releases

import "github.com/streamd/streamd/tests/integration/internal/kit"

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

// playAtLimit causes the ops of version 6 that no command asks for: timed work sheds spare data and
// expires a token, and an op lacks the room for a dead letter. Other streams lose their spare data
// too. The servers are all that can lead the shard of the tag.
func playAtLimit(c *kit.Client, tag string, servers ...*kit.Process) {
	c.T.Helper()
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
	c.Want(":0", "EXISTS", "tight-dead"+tag)
}
