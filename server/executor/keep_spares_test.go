package executor_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	aDay       = "tick 86400000\n"
	threeKinds = "XADD s * a 1\nXADD s * b 1\nXADD s * nobody 1\n"
	finish     = "XREADGROUP GROUP g w NOACK STREAMS s >\n"
)

func TestPassingOverIsNotReceiving(t *testing.T) {
	const keep = "XCFGSET s KEEP 1d\n"
	scripts := map[string]string{
		"new group":      keep + "G FILTER .a\n",
		"filter later":   keep + "G\n" + aDay + "XGROUP CFGSET s g FILTER .a\n",
		"policy":         "XPOLICY SET p MATCH s KEEP 1d FILTER .a\nG\n",
		"KEEP later":     "G FILTER .a\ntick 100\n" + keep,
		"shorter KEEP":   "XCFGSET s KEEP 30d\nG FILTER .a\ntick 100\n" + keep,
		"rewound":        keep + "XGROUP CREATE s g $ FILTER .a\n" + aDay + aDay + "XGROUP SETID s g 0\n",
		"renamed":        "XPOLICY SET p MATCH s KEEP 1d\nRENAME s t\nXGROUP CREATE t g 0 FILTER .a\ntick 100\nRENAME t s\n",
		"replaced group": keep + "G FILTER .c\ntick 100\ntick 86399900\nXGROUP DESTROY s g\nG FILTER .a\n",
		"other group":    keep + "XGROUP CREATE s all 0\nG FILTER .a\ntick 100\n" + aDay + aDay + "XGROUP DESTROY s all\n",
	}
	for name, first := range scripts {
		scripts[name] = threeKinds + aDay + aDay + first + finish + `tick 200
			XLEN s => :2
			DEBUG RELOAD
			tick 80000000
			XGROUP CREATE s h 0 FILTER .b
			XREADGROUP GROUP h w NOACK STREAMS s > => …"b"…
			XRANGE s - + => *1[…"nobody"…
			tick 6400000
			XLEN s => :0`
	}
	scripts["new entries go on time"] = "G FILTER .a\n" + keep + threeKinds + finish + aDay + "XLEN s => :0"
	scripts["old ids"] = "G FILTER .a\n" + keep + `XADD s 1500000000000-0 b 1
		XADD s 1500000000000-1 b 1
		tick 1000
		XLEN s => :2
		` + aDay + "XLEN s => :0"
	scripts["groups come and go"] = threeKinds + aDay + keep + "G FILTER .c\n" +
		strings.Repeat("XGROUP CREATE s h 0 FILTER .c\ntick 9000000\nXGROUP DESTROY s h\n", 11) + "XLEN s => :0"
	for _, filter := range []string{".b", "default"} {
		scripts["corrected to "+filter] = threeKinds + aDay + aDay + keep + "G FILTER .typo\nR\n" +
			"XGROUP CFGSET s g FILTER " + filter + "\nXCFGSET s KEEP 30h\ntick 100\nXLEN s => :3"
	}
	playEach(t, scripts)
}

func TestPassedBacklogMakesRoomLast(t *testing.T) {
	r := newRig(t, "maxmemory", "4mb")
	r.playLines(strings.Repeat("XADD s * b "+kilobyte+"\n", 2500) + `XCFGSET s KEEP 1d
		G FILTER .a
		R
		tick 100
		XLEN s => :2500`)
	r.playLines(strings.Repeat("XADD s * b 1\ntick 100\n", 20) + "XLEN s => :2520")
	r.fillUp("SET k# " + kilobyte)
	r.play("XLEN s => :2500\ntick 60000\ntick 100\nSET more " + kilobyte)
}

func TestKeepOfAQueueSparesItsLetters(t *testing.T) {
	const notify = "XREADGROUP GROUP n w NOACK STREAMS {q}:a:dead >\n"
	for _, keep := range []string{"0", "1d"} {
		letter := "XPOLICY SET 5 MATCH {q}:* RETRY yes KEEP " + keep + `
			XGROUP CREATE {q}:a g 0 MKSTREAM
			XGROUP CREATE {q}:a:dead n 0 MKSTREAM
			XCFGSET {q}:a:dead MAXAGE 30d
			XADD {q}:a:dead * no letter
			XADD {q}:a 1-0 v 1
			XREADGROUP GROUP g w STREAMS {q}:a >
			XNACK {q}:a g FATAL IDS 1 1-0
			XADD {q}:a:dead * no letter
			`
		const stays, gone = "XRANGE {q}:a:dead - + => *1[…dlq-stream…\n", "XLEN {q}:a:dead => :0"
		spared := letter + notify + aDay + stays
		playEach(t, map[string]string{
			"read late":      letter + aDay + aDay + notify + stays + "XREDRIVE {q}:a:dead => :1",
			"MAXAGE":         spared + "tick 2592000000\n" + gone,
			"own KEEP":       spared + "XCFGSET {q}:a:dead KEEP " + keep + "\n" + gone,
			"DELETEACKED":    spared + "XCFGSET {q}:a:dead DELETEACKED yes\n" + gone,
			"earlier policy": spared + "XPOLICY SET 1 MATCH *:dead KEEP " + keep + "\n" + gone,
			"later policy":   spared + "XPOLICY SET 9 MATCH *:dead KEEP 3d\n" + aDay + stays + "DEBUG RELOAD\n" + aDay + gone,
			"full server":    letter + notify + "CONFIG SET maxmemory 1\ntick 100\ntick 100\n" + stays,
		})
	}
}

func TestSmallStreamsLoseFinishedEntriesLast(t *testing.T) {
	for _, others := range []int{0, 100} {
		r := newRig(t, "maxmemory", "5mb")
		r.playLines("XPOLICY SET p MATCH * KEEP 7d\nG\nXGROUP CREATE z g 0 MKSTREAM\ntick 100")
		for i := range others {
			r.playLines(strings.ReplaceAll("XADD # * v 1\nXGROUP CREATE # g 0\nXREADGROUP GROUP g w NOACK STREAMS # >",
				"#", fmt.Sprint("other", i)))
		}
		r.playLines(strings.Repeat("XADD z * v "+kilobyte+"\n", 1000) + "XREADGROUP GROUP g w NOACK STREAMS z >")
		for range 100 {
			r.playLines(strings.Repeat("XADD backlog * v "+kilobyte+"\n", 33) + "XADD s * v 1\n" + finish + "tick 100")
		}
		r.playLines("XLEN s => :100\ntick 100")
		early := r.figure("XQUEUES MATCH z", "deleted-early")
		if early < 800 || early+r.figure("XLEN z", "") != 1000 || r.node.Stats.DeletedEarly != int64(early) {
			t.Errorf("%d entries went early, and the node counts %d", early, r.node.Stats.DeletedEarly)
		}
		if n := strings.Count(r.logged.take(), "before KEEP was over"); n != 1 {
			t.Errorf("the log has %d lines about it", n)
		}
		r.play(strings.Repeat(aDay, 7) + `XQUEUES MATCH z => …"finished-bytes", :0]]`)
	}
}

func TestQueuesNamesJobsWithoutAGroup(t *testing.T) {
	newRig(t).play(`
		XPOLICY SET p MATCH *s* RETRY yes
		XADD log * v 1
		XADD unstarted * v 1
		XADD s 1-0 v 1
		G
		R
		DIES 1-0
		DEL s
		XQUEUES MATCH unstarted => …$-1, "finished"…
		tick 3600000
		XQUEUES COUNT 1 TROUBLE => …"unstarted"…"warning", "no-group"…
		XQUEUES MATCH log => …$-1, "finished"…
		XQUEUES MATCH *dead => …$-1, "finished"…`)
}

func TestSparingWaitsForLevel7(t *testing.T) {
	script := threeKinds + aDay + aDay + "XCFGSET s KEEP 1d\nG FILTER .a\n" + finish
	source := newRig(t)
	source.playLines(script)
	r, log := newLeaderAt(t, 6, 6)
	r.playLines("XIMPORT RESTORE copy 0 " + source.quotedDump("s") + " => -ERR This needs feature level 7…")
	r.playLines(script + "XLEN s => :0")
	r.round()
	for kind, version := range log.versions(t) {
		if version > 6 {
			t.Errorf("%v was logged with version %d", kind, version)
		}
	}
}
