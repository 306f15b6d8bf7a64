package executor_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
)

var deliveryInReply = regexp.MustCompile(`\["(\d+-\d+)", .*?"(\d+:\d+)"\]`)

// take reads with receipts, and returns "id receipt" for each delivery.
func (r *rig) take(key string) (pairs []string) {
	r.t.Helper()
	reply := r.answerTo("XREADGROUP GROUP g w WITHRECEIPTS STREAMS " + key + " >")
	for _, found := range deliveryInReply.FindAllStringSubmatch(reply, -1) {
		pairs = append(pairs, found[1]+" "+found[2])
	}
	if pairs == nil {
		r.t.Fatalf("nothing is delivered: %.200s", reply)
	}
	return pairs
}

// wantStale checks that no command accepts a delivery.
func (r *rig) wantStale(pair string) {
	r.t.Helper()
	r.playLines("XACK s g 9-9") // the work that is due comes first
	before := r.answerTo("DEBUG DIGEST")
	for _, mode := range strings.Fields("ACK EXTEND SILENT FAIL FATAL") {
		r.playLines("XDELIVERY s g " + mode + " IDS 1 " + pair + " => *1[:0]")
	}
	r.playLines("XACKADD s g w " + strings.Replace(pair, " ", " out RECEIPT ", 1) + " * f v => $-1\nDEBUG DIGEST => " + before)
}

// TestReceiptEndsWithItsDelivery: the same consumer gets the message again, mostly within the same
// millisecond and as the same attempt.
func TestReceiptEndsWithItsDelivery(t *testing.T) {
	for _, options := range []string{"", "KEYORDER yes", "SINGLE 1h"} {
		create := "G VISIBILITY 1s BACKOFF 0 MAXDELIVER 9 " + options + "\n"
		for _, end := range []string{
			"tick 1000",
			"XNACK s g SILENT IDS 1 1-0",
			"XACK s g 1-0\nXGROUP SETID s g 0",
			"DIES 1-0\nBACK",
			"XGROUP DELCONSUMER s g w",
			"XGROUP DESTROY s g\n" + create,
			"FLUSHALL\n" + create + "XADD s 1-0 f v",
		} {
			t.Run(options+" "+end, func(t *testing.T) {
				r := newRig(t)
				r.playLines(create + "XADD s 1-0 f v")
				old := r.take("s")[0]
				r.playLines(end)
				r.wantStale(old)
				own := r.take("s")[0]
				r.wantStale(old)
				r.checkSnapshot()
				r.playLines("XDELIVERY s g ACK IDS 2 " + old + " " + own + " => *2[:0, :1]\nXPENDING s g - + 1 => *0…")
				r.wantStale(own)
				r.checkReplay()
			})
		}
	}
}

func TestDeliveryWithoutReceiptEndsTheReceipt(t *testing.T) {
	for _, end := range []string{
		"XCLAIM s g w 0 1-0 RETRYCOUNT 1 JUSTID", "XAUTOCLAIM s g w 0 0", "XREADGROUP GROUP g w STREAMS s 0",
		"XGROUP SETID s g 0\nR", "XGROUP DELCONSUMER s g w\nXCLAIM s g w 0 1-0 FORCE",
	} {
		r := newRig(t)
		r.playLines("G\nXADD s 1-0 f v")
		old := r.take("s")[0]
		r.playLines(end)
		r.wantStale(old)
	}
}

func TestOwnDelivery(t *testing.T) {
	const waits = "\nXDELIVERY s g EXTEND OWN => *1[:0]\ntick 299999\n" +
		"R => *-1\ntick 1\nXREADGROUP GROUP g w WITHRECEIPTS STREAMS s > => …], "
	const beat = "tick 900\nXDELIVERY s g EXTEND OWN => *1[:1]\n"
	for name, script := range map[string]string{
		"heartbeats keep it":            beat + beat + "tick 999\nR => *-1\ntick 1\nR => …1-0…",
		"heartbeats keep SINGLE":        "XGROUP CFGSET s g SINGLE 1s\nR\n" + beat + beat + "XREADGROUP GROUP g other STREAMS s > => *-1",
		"FAIL waits":                    "XDELIVERY s g FAIL OWN DELAY 5m" + waits + ":2, …",
		"SILENT waits":                  "XDELIVERY s g SILENT OWN DELAY 5m" + waits + ":1, …",
		"XNACK SILENT waits":            "XNACK s g SILENT IDS 1 1-0 DELAY 5m" + waits + ":1, …",
		"FATAL keeps its error":         `XDELIVERY s g FATAL OWN ERROR why` + "\nXRANGE {s}:dead - + => …fatal…why…",
		"it follows its key":            "RENAME s t\nXDELIVERY s g ACK OWN => *1[:0]\nXDELIVERY t g ACK OWN => *1[:1]",
		"it outlasts its entry":         "XDEL s 1-0\n" + beat + "XDELIVERY s g ACK OWN => *1[:1]",
		"ACK deletes":                   "XCFGSET s DELETEACKED yes\nXDELIVERY s g ACK OWN\nXLEN s => :0",
		"ACK frees the key":             "XADD s 2-0 f v\nR => *-1\nXDELIVERY s g ACK OWN\nR => …2-0…",
		"it works while memory is full": "CONFIG SET maxmemory 1\n" + beat + "XDELIVERY s g FAIL OWN => *1[:1]",
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.playLines("G VISIBILITY 1s BACKOFF 0 MAXDELIVER 9 KEYORDER yes\nXADD s 1-0 f v")
			r.play(strings.ReplaceAll(script, "OWN", "IDS 1 "+r.take("s")[0]))
		})
	}
}

func TestReceiptsInPieces(t *testing.T) {
	const n = 5000
	r := newRig(t)
	r.playLines(fmt.Sprintf("G\nEVAL \"for i=1,%d do redis.call('XADD',KEYS[1],i,'f','v') end\" 1 s", n))
	pairs := r.take("s")
	r.playLines("XACK s g 4999-0")
	r.client("a").send(resp.AppendRequest(nil, strings.Fields(fmt.Sprintf("XDELIVERY s g ACK IDS %d %s", n, strings.Join(pairs, " ")))...))
	if got, want := r.answerTo("XPENDING s g"), "*5000["+strings.Repeat(":1, ", n-2)+":0, :1] *4[:0,"; !strings.HasPrefix(got, want) {
		t.Errorf("the replies end with %s", got[max(len(got)-100, 0):])
	}
	r.checkReplay()
}

func TestReceiptOutlastsASplit(t *testing.T) {
	r := newSplitRig(t, self)
	r.playLines("XGROUP CREATE foo g 0 MKSTREAM VISIBILITY 1h\nXADD foo 1-0 f v")
	old := r.take("foo")[0]
	r.pause()
	r.end(self)
	r.playLines("XDELIVERY foo g SILENT IDS 1 " + old + " => *1[:1]")
	r.playLines("XDELIVERY foo g ACK IDS 2 " + old + " " + r.take("foo")[0] + " => *2[:0, :1]")
}

func TestReceiptsWaitForLevel5(t *testing.T) {
	top := *cluster(t, self)
	top.Level = 4
	top.Nodes[self].Level, top.Nodes[second].Level, top.Nodes[third].Level = 5, 4, 5
	behind, err := session.NewTopology(top)
	if err != nil {
		t.Fatal(err)
	}
	newClusterRig(t, behind).playLines(`
		G VISIBILITY 1h
		XADD s 1-0 f v
		XREADGROUP GROUP g w WITHRECEIPTS STREAMS s > => -ERR This needs feature level 5…
		XDELIVERY s g ACK IDS 1 1-0 1:1 => -ERR This needs feature level 5…
		XACKADD s g w 1-0 s RECEIPT 1:1 * f v => -ERR This needs feature level 5…
		R
		XNACK s g SILENT IDS 1 1-0 DELAY 5m
		R => …1-0…`)
}

func TestTimes(t *testing.T) {
	const id = " 1700000000000-"
	const want = `XRATES s g TIMES => …"waiting", *13[:0, :0, :5, :0, :0, ` +
		`:0, :0, :0,…"working", *13[:1, :0, :0, :0, :4, :1, :0,…"held", :0]`
	for _, create := range []string{"G VISIBILITY 1m", "G VISIBILITY 1m MAXPENDING 9", "G\nXRATES s g TIMES"} {
		r := newRig(t)
		r.playLines(create + strings.Repeat("\nXADD s * f v", 5) + "\ntick 100\nXREADGROUP GROUP g w COUNT 4 STREAMS s >")
		own := r.take("s")[0]
		r.play(`
			tick 900
			XACK s g` + id + `0` + id + `0
			XACKDEL s g IDS 1` + id + `1
			XACKADD s g w` + id + `2 out * f v
			XNACK s g SILENT IDS 2` + id + `3` + id + `3
			XREADGROUP GROUP g w CLAIM 5000 STREAMS s >
			XACK s g` + id + `3
			XDELIVERY s g EXTEND IDS 1 ` + own + `
			tick 101
			XDELIVERY s g ACK IDS 1 ` + own + "\n" + want + `
			XGROUP DESTROY s g
			G
			XRATES s g TIMES => …"working", *13[:0,…`)
	}
}
