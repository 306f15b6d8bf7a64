package releases

import "github.com/streamd/streamd/tests/integration/internal/kit"

// workerOps has the commands and options that came with 0.5.0, but for those of playReceipts. Its
// last line has another effect from feature level 6 on.
const workerOps = `
XGROUP CREATE retried{t} g 0 MKSTREAM RETRY yes CONSUMERTTL 36500d
XADD retried{t} 1-1 f v
XADD retried{t} 2-1 f v
XREADGROUP GROUP g a WITHRECEIPTS STREAMS retried{t} >
XNACK retried{t} g SILENT IDS 1 1-1 DELAY 26000d
XGROUP CFGSET retried{t} g VISIBILITY 0
XSCHEDULE RESET runs{t}
XADD reminder{t} IDMP p k DELAY 26000d * f v
`

// playReceipts settles a delivery in each way that takes a receipt.
func playReceipts(c *kit.Client, tag string) {
	c.T.Helper()
	key := "receipts" + tag
	c.Play("XGROUP CREATE receipts{t} g 0 MKSTREAM DLQ receipts-dead{t}", tag)
	deliver := func() (id, receipt string) {
		c.Play("XADD receipts{t} * f v", tag)
		reply := c.Do("XREADGROUP", "GROUP", "g", "a", "WITHRECEIPTS", "STREAMS", key, ">")
		entry := reply.Elems[0].Elems[1].Elems[0].Elems
		return string(entry[0].Text), string(entry[3].Text)
	}
	for _, mode := range []string{"ACK", "EXTEND", "SILENT", "FAIL", "FATAL"} {
		id, receipt := deliver()
		c.Want("*1[:1]", "XDELIVERY", key, "g", mode, "IDS", "1", id, receipt)
	}
	id, receipt := deliver()
	c.Want(`"1-1"`, "XACKADD", key, "g", "a", id, "receipts-done"+tag, "RECEIPT", receipt, "1-1", "f", "v")
}
