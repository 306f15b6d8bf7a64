package executor_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// replies runs one command a line. The reply must contain each text after an arrow, or lack it if
// that begins with `!`. A command without an arrow must not fail. LOG stands for the server's log.
func (r *rig) replies(script string) {
	r.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		parts := strings.Split(strings.TrimSpace(line), " → ")
		var got string
		if parts[0] == "LOG" {
			got = r.logged.take()
		} else {
			r.say("c", parts[0])
			r.tick(0) // a search runs in pieces
			got = r.client("c").heard()
		}
		if len(parts) == 1 && strings.HasPrefix(got, "-") {
			r.t.Errorf("%s: %s", parts[0], got)
		}
		for _, want := range parts[1:] {
			if text, lacks := strings.CutPrefix(want, "!"); strings.Contains(got, text) == lacks {
				r.t.Errorf("%s: %s\nwant %s", parts[0], got, want)
			}
		}
	}
}

// replayAsOf030 applies the ops that release 0.3.0 has logged for commands.
func (r *rig) replayAsOf030(script string) {
	r.t.Helper()
	table := admin.NewTable()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		words, _ := resp.SplitWords([]byte(strings.TrimSpace(line)))
		var args [][]byte
		for _, word := range words {
			args = append(args, []byte(word))
		}
		spec, _ := table.Find(args)
		op := machine.Op{Logged: machine.Logged{AtMS: r.now.UnixMilli()}}
		if _, err := spec.Parse(args, &op); err != nil {
			r.t.Fatal(err)
		}
		op.Flags &^= machine.Corrected
		r.locked(func() {
			if err := r.node.Machine.Replay(machine.AppendOp(nil, &op)); err != nil {
				r.t.Errorf("%s: %v", line, err)
			}
		})
	}
}

func TestPathsInOptionsAndFilters(t *testing.T) {
	r := newRig(t)
	r.replies(`
		XGROUP CREATE s g 0 MKSTREAM KEYFIELD .order KEYORDER yes
		XPOLICY SET p MATCH s GROUP f FILTER '.p.id == 4 and .d.items.0.sku in ("AB")'
		XGROUP CREATE s f 0
		XTOTAL SET s t WINDOW 1h BY .order SUM p.id
		XADD s 1 order 7 p '"{\"id\":4}"' d '{"items":[{"sku":"A"}]}'`)
	r.checkReplay()
	r.replies(`
		DEBUG RELOAD
		XADD s 2 order 7 p "\xef\xbb\xbf{\"id\":4}" d '{"items":[{"sku":"AB"}]}'
		XREADGROUP GROUP g w STREAMS s > → 1-0 → !2-0
		XREADGROUP GROUP f w STREAMS s > → !1-0 → 2-0
		XSEARCH s + FILTER '.d.items[0].sku == "A"' → 1-0 → !2-0
		XTOTAL NOW s t → "order", "7" → "sum", "8"
		XGROUP CFGGET s g → "KEYFIELD", ".order" → !warning → !without-field
		XGROUP CFGSET s g KEYFIELD d.items[*].sku → a path names one value
		XTOTAL SET s t WINDOW 1h BY a..b → a dot goes before a name`)
	r.checkReplay()
}

func TestStoredTextsKeepTheirMeaning(t *testing.T) {
	const settings = `
		XGROUP CFGSET s g KEYFIELD .order KEYORDER yes
		XPOLICY SET p MATCH s GROUP f FILTER '.region in ("us-east")'
		XTOTAL SET s t WINDOW 1h SUM p.id
		XSCHEDULE SET j n CRON "0 9 */1 * 5" * a b`
	const entry = ` order 7 region us p '"{\"id\":4}"'`
	r := newRig(t)
	r.replayAsOf030("XGROUP CREATE s g 0 MKSTREAM\nXGROUP CREATE s f 0" + settings)
	r.replies(`
		XADD s 1` + entry + `
		DEBUG RELOAD
		XADD s 2` + entry + `
		XREADGROUP GROUP g w STREAMS s > → 1-0 → 2-0
		XREADGROUP GROUP f w STREAMS s > → 1-0 → 2-0
		XPOLICY EXPLAIN s g → KEYFIELD was set by an older streamd
		XPOLICY EXPLAIN s f → FILTER was set by an older streamd
		XPOLICY EXPLAIN s → total t was set by an older streamd
		XPOLICY EXPLAIN j → schedule n was set by an older streamd
		XSCHEDULE LIST j → 1700038800000
		XADD s 3` + entry + settings + `
		XADD s 4` + entry + `
		XREADGROUP GROUP g w STREAMS s > → *-1
		XREADGROUP GROUP f w STREAMS s > → *-1
		XTOTAL NOW s t → "count", "4", "sum", "4"
		XSCHEDULE LIST j → 1700211600000`)
	r.checkReplay()
	r.replies(`
		DEBUG RELOAD
		XPOLICY EXPLAIN s g → !warning
		XPOLICY EXPLAIN s → !warning
		XPOLICY EXPLAIN j → !warning`)
}

func TestEntriesWithoutTheField(t *testing.T) {
	r := newRig(t)
	r.replies(`
		XADD s * type a
		XCFGSET s DELETEACKED yes
		XGROUP CREATE s g 0 FILTER '.tpye == "a"'
		LOG → FILTER names 'tpye'
		XREADGROUP GROUP g w STREAMS s >
		XADD s * type a
		XLEN s → :0
		XGROUP CFGGET s g → "without-field", :2 → all recent entries (2) lack
		XADD s * tpye b
		XPOLICY EXPLAIN s g → !warning` + strings.Repeat("\nXADD s * type a", 100) + `
		XPOLICY EXPLAIN s g → "warning", "FILTER"
		DEL s
		XGROUP CREATE s g 0 MKSTREAM FILTER '.tpye == "a"'
		XGROUP CFGGET s g → !without-field → !warning`)
	r.checkReplay()
}

func TestMinutesThatLookLikeMonths(t *testing.T) {
	r := newRig(t)
	r.replies("XADD s * a b\nXGROUP CREATE s g 0\nXGROUP CREATECONSUMER s g w")
	r.tick(7 * 60_000)
	r.replies(`
		XCFGSET s MAXAGE 6M → would delete entries of 's' at once → 180d
		XCFGSET s TTL 6M → would delete
		XCFGSET s GROUPIDLE 6M DELETEACKED yes → would delete
		SELECT 1
		XPOLICY SET p MATCH * MAXAGE 6M → would delete
		SELECT 0
		XCFGSET s MAXAGE 60M
		LOG → in MAXAGE 60M, M means minutes
		XPOLICY SET p MATCH * MAXAGE 6M
		XPOLICY LIST → "MAXAGE", "6m"
		XADD other TTL 1M * a b
		LOG → in MAXAGE 6M → in TTL 1M`)
	r.checkReplay()
	r.replies(`
		DEBUG RELOAD
		XPOLICY EXPLAIN s → "MAXAGE", "1h" → "warning", "MAXAGE"
		XPOLICY EXPLAIN other → in MAXAGE 6M
		XCFGSET s MAXAGE 6M TRIMMODE ACKED
		XLEN s → :1
		XCFGSET s MAXAGE 6m
		XPOLICY EXPLAIN s → !warning`)
}

func TestTimesInFieldsAndCommands(t *testing.T) {
	r := newRig(t) // at 2023-11-14T22:13:20Z
	r.replies(`
		XPOLICY SET p MATCH * DELAYFIELD d TTLFIELD t UNIQUEFIELD u BACKOFF 1s, 10s RATE 100/s
		XADD s 5-* d 1h → DELAYFIELD of the stream, and can be used only with the ID *
		XADD s 5-1 u x → UNIQUEFIELD of the stream
		EXISTS s → :0
		XADD s 5-1 d 0
		XADD s * d 1m30s → 1700000090000-
		XADD s * d 2023-11-14T23:15:00+01:00 → 1700000100000-
		XADD s * d 2001-01-01T00:00:00Z → 1700000000000-
		XADD s * d 2023-11-15T10:00:00 → needs its zone
		XADD s AT 2023-11-14T22:15:01Z * a b → 1700000101000-
		XADD e * t 2023-11-14T22:13:21Z
		XADD e * t 1970-01-01T00:00:00Z
		XADD e * t 0001-01-01T00:00:00Z
		XADD e * t 9999-12-31T23:59:59Z
		XSCHEDULE SET j n CRON "0 9 * * FRI-MON" TZ utc UNTIL 2030-01-01T00:00:00Z * a b → 1700211600000`)
	r.tick(999)
	r.replies("XLEN e → :3")
	r.tick(1)
	r.replies("XLEN e → :2")
	r.checkReplay()
}

func TestInputBesideAnOlderNode(t *testing.T) {
	top := *cluster(t, self)
	top.Level, top.Nodes[self].Level, top.Nodes[second].Level, top.Nodes[third].Level = 3, 4, 3, 4
	behind, err := session.NewTopology(top)
	if err != nil {
		t.Fatal(err)
	}
	newClusterRig(t, behind).replies(`
		XGROUP CREATE s g 0 MKSTREAM KEYFIELD p.id FILTER '.p.id == 4' VISIBILITY 1m30s
		XCFGSET s DELAYFIELD d MAXAGE 6M
		XTOTAL SET s t WINDOW 1.5h BY p.id
		XSCHEDULE SET s n CRON "*/5 9 * * 1-5" TZ utc * a b
		XADD s * p '"{\"id\":4}"'
		XREADGROUP GROUP g w STREAMS s > → *-1
		XSEARCH s + FILTER '.p.id in (4)' → "p"
		XGROUP CFGSET s g KEYFIELD .order → feature level 4
		XPOLICY SET p MATCH * FILTER '.day > 2026-12-01' → feature level 4
		XTOTAL SET s t WINDOW 1h BY d.0 → feature level 4
		XSCHEDULE SET s n CRON "0 9 * * FRI-MON" * a b → feature level 4
		XADD s * d 1m30s → feature level 4`)
}
