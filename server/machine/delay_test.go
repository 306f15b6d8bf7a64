package machine

import (
	"testing"

	"github.com/streamd/streamd/stream"
)

// The clock of a dialogue begins at 1000000. 1099511627776 is stream.PromisedSeq.
func TestDelayedEntries(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XADD s DELAY 30s * a b`, `"1030000-1099511627776"`},
		{`XADD s AT 1030000 * c d`, `"1030000-1099511627777"`},
		{`XADD s DELAY 10s * e f`, `"1010000-1099511627778"`},
		{`XLEN s`, `:0`},
		{`XRANGE s - +`, `*0[]`},
		{
			`XDELAYED s`,
			`*3[*2["1010000-1099511627778", *2["e", "f"]], *2["1030000-1099511627776", ` +
				`*2["a", "b"]], *2["1030000-1099511627777", *2["c", "d"]]]`,
		},
		{`XDELAYED s COUNT 1`, `*1[*2["1010000-1099511627778", *2["e", "f"]]]`},
		{`XDELAYED none`, `*0[]`},
		{`SLEEP 9999`, ``},
		{`XLEN s`, `:0`},
		{`SLEEP 1`, ``},
		{`XRANGE s - +`, `*1[*2["1010000-1099511627778", *2["e", "f"]]]`},
		{`XDEL s 1030000-1099511627776 5-5`, `:1`},
		{`XDEL s 1030000-1099511627776`, `:0`},
		{`SLEEP 20000`, ``},
		{`XRANGE s - +`, `*2[*2["1010000-1099511627778", *2["e", "f"]], *2["1030000-1099511627777", *2["c", "d"]]]`},
		{`XADD s * g h`, `"1030000-1099511627778"`},
		{`XDELAYED s`, `*0[]`},
	})
}

func TestDelayWithOtherOptions(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XADD s NOMKSTREAM DELAY 1s * a b`, `$-1`},
		{`XADD s DELAY 0 * n 0`, `"1000000-0"`},
		{`XADD s AT 5 * n 1`, `"1000000-1"`},
		// the stream is trimmed when the entry is added, not before
		{`XADD s MAXLEN 1 DELAY 1s * n 2`, `"1001000-1099511627776"`},
		{`XLEN s`, `:2`},
		{`SLEEP 1000`, ``},
		{`XRANGE s - +`, `*1[*2["1001000-1099511627776", *2["n", "2"]]]`},
		{`XADD s MINID 1002000 DELAY 1s * n 3`, `"1002000-1099511627777"`},
		{`SLEEP 1000`, ``},
		{`XRANGE s - +`, `*1[*2["1002000-1099511627777", *2["n", "3"]]]`},
		{`XGROUP CREATE s g 0`, `+OK`},
		{`XADD s MAXLEN 0 ACKED DELAY 1s * n 4`, ``},
		{`SLEEP 1000`, ``},
		{`XLEN s`, `:2`},
		// idempotent producers are remembered for 100 s from the XADD, however long the delay
		{`XADD s IDMP p i DELAY 1000s * n 5`, `"2003000-1099511627779"`},
		{`SLEEP 99000`, ``},
		{`XADD s IDMP p i DELAY 5s * n 6`, `"2003000-1099511627779"`},
		{`SLEEP 999`, ``},
		{`XADD s IDMP p i * n 7`, `"2003000-1099511627779"`},
		{`SLEEP 1`, ``},
		{`XADD s IDMP p i * n 8`, `"1103000-0"`},
		{`XADD s IDMPAUTO p DELAY 5s * n 9`, `"1108000-1099511627780"`},
		{`XADD s IDMPAUTO p * n 9`, `"1108000-1099511627780"`},
	})
}

func TestOvertakenDelayedEntries(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XADD s DELAY 1s * n 1`, `"1001000-1099511627776"`},
		{`XADD s DELAY 2s * n 2`, `"1002000-1099511627777"`},
		{`XADD s 1002000-7 n 3`, `"1002000-7"`},
		{`SLEEP 2000`, ``},
		{`XRANGE s - +`, `*3[*2["1002000-7", *2["n", "3"]], *2["1002000-8", *2["n", "1"]], *2["1002000-1099511627777", *2["n", "2"]]]`},
		// after the largest id there is none left for the entry
		{`XADD s DELAY 1s * n 4`, ``},
		{`XADD s 18446744073709551615-18446744073709551615 n 5`, ``},
		{`XADD s DELAY 1s * n 6`, `-ERR The stream has exhausted the last possible ID, unable to add more items`},
		{`SLEEP 1000`, ``},
		{`XLEN s`, `:4`},
		{`XDELAYED s`, `*0[]`},
	})
}

func TestDelayField(t *testing.T) {
	newDialogue(t).run([][2]string{
		{`XADD s 1-0 after 5s`, `"1-0"`},
		{`XCFGSET s DELAYFIELD after`, `+OK`},
		{`XADD s * n 1`, `"1000000-0"`},
		{`XADD s * n 2 after 0`, `"1000000-1"`},
		{`XADD s * n 3 after 5s`, `"1005000-1099511627776"`},
		{
			`XADD s * n 4 after soon`,
			`-ERR after cannot be 'soon': it takes a duration such as 500ms, 30s, 10m, 12h or 7d, at most 36500d, or 0`,
		},
		{`XADD s DELAY 1s * n 5 after 5s`, `"1001000-1099511627777"`},
		{`XADD s 1000001-* n 6 after 5s`, `-ERR 'after' is the DELAYFIELD of the stream, and can be used only with the ID *`},
		{`XADD s 1000001-* n 6 after 0`, `"1000001-0"`},
		{`XLEN s`, `:4`},
		{`SLEEP 5000`, ``},
		{`XREVRANGE s + - COUNT 1`, `*1[*2["1005000-1099511627776", *4["n", "3", "after", "5s"]]]`},
		// a policy also applies to a stream that does not exist yet
		{`XPOLICY SET later MATCH t* DELAYFIELD after`, `+OK`},
		{`XADD t * n 1 after soon`, `-ERR after cannot be 'soon': …`},
		{`XLEN t`, `:0`},
		{`XADD t * n 1 after 1s`, `"1006000-1099511627776"`},
		{`XLEN t`, `:0`},
		{`XADD u * n 1 after 1s`, `"1005000-0"`},
	})
}

// TestDelayedEntriesAreHeard: observers hear of the change of the key at once, and of the entry
// when it is added.
func TestDelayedEntriesAreHeard(t *testing.T) {
	x := newWorld(t)
	add := on(XAdd, "s", "f", "v").with(AddAutoID|AddDelay, 0, 0, 1000)
	x.want(add, "$21 1001000-1099511627776")
	x.wantHeard("0:s n new", "0:s changed dirty")
	x.want(add, "$21 1001000-1099511627777")
	x.wantHeard("0:s changed dirty")
	x.want(Op{Logged: Logged{Kind: XDel, Key: []byte("s"), IDs: []stream.ID{{MS: 1_001_000, Seq: stream.PromisedSeq}}}}, ":1")
	x.wantHeard("0:s changed dirty")

	// COPY takes the delayed entries along, and they are added to the copy too.
	x.want(on(Copy, "s").with(0, 1).to("copy"), ":1")
	x.want(on(Rename, "s").to("t"), "+OK")
	x.nowMS += 1000
	for db, key := range []string{"t", "copy"} {
		if due, ok := x.m.StreamDueMS(db, []byte(key)); !ok || due != x.nowMS {
			t.Errorf("%s: due at %d, %v", key, due, ok)
		}
		x.want(on(StreamDue, key).with(0, 10).in(db), ":1")
		x.want(on(XLen, key).in(db), ":1")
	}
	x.want(on(StreamDue, "t").with(0, 10), ":0")
}
