package executor_test

import (
	"strings"
	"testing"
)

func TestKeep(t *testing.T) {
	scripts := map[string]string{
		"finished entries stay until they are old": `
			G
			XCFGSET s KEEP 10s
			XADD s * v done
			XADD s * v pending
			R
			XADD s * v unread
			XACK s g T-0
			tick 9999
			XLEN s => :3
			tick 1
			XLEN s => :2
			XACK s g T-1
			XRANGE s - + => *1[…"unread"]]]
			XCFGGET s => …"deleted-acked", :2,…"lost", :0,…"bytes-disk", :0, "KEEP", "10s"]`,
		"a pending entry holds no other back": `
			G
			XPOLICY SET p MATCH s KEEP 1s
			XADD s * v pending
			XADD s * v done
			R
			XACK s g T-1
			tick 1000
			XRANGE s - + => *1[…"pending"]]]`,
		"all groups must finish": `
			G
			XGROUP CREATE s slow 0
			XCFGSET s KEEP 1s
			XADD s * v 1
			XREADGROUP GROUP g w NOACK STREAMS s >
			tick 5000
			XLEN s => :1
			XGROUP DESTROY s slow
			XLEN s => :0`,
		"no group": `
			XADD s * v 1
			XCFGSET s KEEP 1s
			tick 5000
			XLEN s => :1`,
		"forever wins over a policy": `
			XPOLICY SET p MATCH * KEEP 0
			G
			XCFGSET s KEEP FOREVER
			XADD s * v 1
			XREADGROUP GROUP g w NOACK STREAMS s >
			tick 5000
			XLEN s => :1
			XCFGSET s KEEP default
			XLEN s => :0`,
		"a longer time holds for old entries too": `
			G
			XCFGSET s KEEP 1s
			XADD s * v 1
			R
			tick 2000
			XCFGSET s KEEP 1d
			XACK s g T-0
			XLEN s => :1`,
		"a name without the policy": `
			XPOLICY SET p MATCH s KEEP 1s
			XPOLICY SET q MATCH other MAXLEN 10
			G
			XADD s * v 1
			tick 2000
			XADD s * v 2
			XREADGROUP GROUP g w NOACK STREAMS s >
			RENAME s other
			tick 5000
			XLEN other => :1`,
		"finished entries make room in a full stream": `
			G
			XCFGSET s KEEP 1d MAXLEN 2 OVERFLOW REJECT
			XADD s * v 1
			XADD s * v 2
			R
			XADD s * v 3 => -OOM stream 's' is full…
			XACK s g T-1
			XADD s * v 3
			XACKADD s g w T-0 s * v 4 => "T-3"`,
		"slips": `
			G
			XADD s * v 1
			XREADGROUP GROUP g w NOACK STREAMS s >
			tick 400000
			XCFGSET s KEEP 6M => -ERR KEEP 6M…
			XCFGSET s KEEP 30 => -ERR KEEP cannot be '30': it takes a duration…or forever…
			XCFGSET s KEEP 1d DELETEACKED yes
			XCFGGET s => …"KEEP without DELETEACKED no: finished entries are deleted at once"]`,
	}
	for _, keep := range []string{"0", "1s"} {
		scripts["entries that no group received stay with "+keep] = `
			XADD s * v history
			XGROUP CREATE s g $
			XCFGSET s KEEP ` + keep + `
			XADD s * v job
			XREADGROUP GROUP g w NOACK STREAMS s >
			tick 5000
			XRANGE s - + => *1[…"history"]]]`
	}
	for name, script := range scripts {
		scripts[name] = strings.ReplaceAll(script, "T-", "1700000000000-")
	}
	playEach(t, scripts)
}

func TestTokenCountsFromTheAdd(t *testing.T) {
	playEach(t, map[string]string{
		"delayed": `
			XADD s IDMP p k DELAY 30d * v 1 => "1702592000000-1099511627776"
			XDEL s 1702592000000-1099511627776 => :1
			DEBUG RELOAD
			tick 99999
			XADD s IDMP p k DELAY 30d * v 1 => "1702592000000-1099511627776"
			tick 1
			XADD s IDMP p k DELAY 30d * v 1 => "1702592100000-…"
			XDELAYED s => *1[…`,
		"deduplicated": `
			G
			XADD s UNIQUE u * v 1
			tick 200000
			XADD s IDMP p k UNIQUE u * v 2 => "1700000000000-0"
			R
			XADD s IDMP p k UNIQUE u * v 2 => "1700000000000-0"`,
	})
}
