package executor_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// shorthands are for the scripts of rig.play.
var shorthands = map[string]string{
	"G":    "XGROUP CREATE s g 0 MKSTREAM",
	"R":    "XREADGROUP GROUP g w STREAMS s >",
	"BACK": "XREDRIVE {s}:dead",
	"DIES": "XNACK s g FATAL IDS 1",
}

// play runs a script, and then checks the log and a snapshot.
func (r *rig) play(script string) {
	r.t.Helper()
	r.playLines(script)
	r.checkReplay()
	r.checkSnapshot()
}

// playLines runs lines of the forms "tick ms", "command" and "command => reply". A command without
// a reply must not fail. In a reply, … stands for any text.
func (r *rig) playLines(script string) {
	r.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		command, want, checked := strings.Cut(strings.TrimSpace(line), " => ")
		var ms int64
		if _, err := fmt.Sscanf(command, "tick %d", &ms); err == nil {
			r.tick(ms)
			continue
		}
		if word, rest, _ := strings.Cut(command, " "); shorthands[word] != "" {
			command = shorthands[word] + " " + rest
		}
		got, pattern := r.answerTo(command), strings.ReplaceAll(regexp.QuoteMeta(want), "…", ".*")
		if !checked && got[0] == '-' || checked && !regexp.MustCompile("^"+pattern+"$").MatchString(got) {
			r.t.Fatalf("%s\n got %.2000s\nwant %s", command, got, want)
		}
	}
}

// answerTo sends a command, and ticks until it is answered.
func (r *rig) answerTo(command string) string {
	for r.say("a", command); r.client("a").parked; {
		r.tick(0)
	}
	return r.client("a").heard()
}

func (r *rig) checkSnapshot() {
	r.t.Helper()
	before := r.answerTo("DEBUG DIGEST")
	if got := r.answerTo("DEBUG RELOAD"); got != "+OK" || r.answerTo("DEBUG DIGEST") != before {
		r.t.Fatal("a snapshot gives another state than the live one:", got)
	}
}

func playEach(t *testing.T, scripts map[string]string) {
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) { newRig(t).play(script) })
	}
}

func TestStreamThatIsItsOwnTargetExpires(t *testing.T) {
	playEach(t, map[string]string{
		"total": `
			XTOTAL SET a t WINDOW 1s EVERY 10ms TO b
			XADD a * v 1
			RENAME a b
			PEXPIRE b 300
			tick 400
			EXISTS b => :0`,
		"dead letters": `
			G VISIBILITY 350ms MAXDELIVER 1 EXPIRED DLQ DLQ b
			XADD s * v 1
			R
			XADD s TTL 350ms * v 2
			RENAME s b
			PEXPIRE b 300
			tick 400
			EXISTS b => :0`,
	})
}

func TestRedrivePushesNothingOut(t *testing.T) {
	for _, limit := range []string{"MAXLEN 2", "MAXLEN 2 TRIMMODE DELREF", "MAXLEN 2 OVERFLOW REJECT", "MAXBYTES 2500"} {
		t.Run(limit, func(t *testing.T) {
			newRig(t).play(strings.ReplaceAll(`
				G VISIBILITY 50ms MAXDELIVER 1
				XCFGSET s DELETEACKED yes `+limit+`
				XADD s 1-0 v one PAD
				XADD s 2-0 v two PAD
				R
				tick 50
				XADD s 3-0 v three PAD
				BACK => :1
				XTRACE {s}:dead 1700000000050-1 => …"no-room", "s", "g"…
				BACK TO s => :0
				R => …"one"…"three"…
				XACK s g 3-0 3-1 => :2
				BACK => :1
				R => …"two"…
				XCFGGET s => …"lost", :0…`, "PAD", "pad "+strings.Repeat("x", 1000)))
		})
	}
	playEach(t, map[string]string{
		"acknowledged entries make room": `
			G MAXDELIVER 1
			XCFGSET s MAXLEN 1
			XADD s 1-0 v one
			R
			DIES 1-0
			XADD s 2-0 v two
			R
			BACK => :0
			XACK s g 2-0
			BACK => :1
			R => …"one"…`,
		"a stream without groups": `
			XPOLICY SET p MATCH to MAXLEN 1
			XADD from * v one
			XADD from * v two
			XREDRIVE from TO to => :1
			XRANGE to - + => …"one"…
			XRANGE from - + => …"two"…`,
		"a letter without a message": `
			G
			XADD {s}:dead * dlq-stream s dlq-group g dlq-consumer w dlq-id 1-0 dlq-deliveries 1 dlq-reason fatal dlq-at 1
			BACK => :0`,
	})
}

// withoutVisibility has options of groups whose entries take different ways to their readers.
var withoutVisibility = []string{"", "KEYORDER yes", "KEYFIELD v KEYTURNS yes", "FILTER .v", "RATE 9/1s", "SINGLE 1ms"}

func TestRedriveWithoutVisibility(t *testing.T) {
	for _, options := range withoutVisibility {
		t.Run(options, func(t *testing.T) {
			r := newRig(t)
			r.play(`
				XPOLICY SET codes MATCH s TTL 100ms EXPIRED DLQ
				G ` + options + `
				XADD s * v one
				tick 100
				BACK => :1`)
			r.play(`
				tick 1000
				R => …"one"…
				R => *-1
				DIES 1700000000100-0 => :1`)
			r.say("b", "XREADGROUP GROUP g w BLOCK 0 STREAMS s >")
			r.talk(`
				a: XREDRIVE {s}:dead
				b< *1[*2["s", *1[*2["1700000000100-0", *2["v", "one"]]]]]`)
		})
	}
}

func TestDeletedConsumerLeavesItsEntries(t *testing.T) {
	for _, options := range withoutVisibility {
		for _, keeps := range []string{"DELETEACKED yes", "MAXAGE 1ms TRIMMODE ACKED"} {
			t.Run(options+" "+keeps, func(t *testing.T) {
				r := newRig(t)
				r.play(`
					G ` + options + `
					XCFGSET s ` + keeps + `
					XADD s * v one
					R
					XGROUP DELCONSUMER s g w => :1
					tick 10`)
				r.play(`
					XREADGROUP GROUP g other STREAMS s > => …"one"…
					XACK s g 1700000000000-0 => :1
					XLEN s => :0`)
			})
		}
	}
	newRig(t).play(`
		G
		XADD s * v as-in-redis
		R
		XGROUP DELCONSUMER s g w => :1
		R => *-1`)
}

func TestRedriveToAStreamMadeAnew(t *testing.T) {
	const anew = `
		G VISIBILITY 1h
		XADD s 1-0 v old
		R
		DIES 1-0
		RENAME s old
		G VISIBILITY 1h`
	playEach(t, map[string]string{
		"acknowledged": anew + `
			XADD s 1-0 v new
			R
			XACK s g 1-0
			BACK => :1
			R => *1[*2["s", *1[*2["1-1", *2["v", "old"]]]]]`,
		"unread, with the same fields": anew + `
			XADD s 1-0 v old
			BACK => :1
			R => …"1-1"…"1-0"…`,
		"empty": anew + `
			BACK => :1
			XADD s 1-0 v new
			R => …"old"…"new"…`,
	})
}

// An older node would deliver the new entry 1-0 in place of the first letter.
func TestLetterWaitsForTheUpgrade(t *testing.T) {
	r, _ := newLeaderAt(t, 3, 3)
	r.playLines(`
		G VISIBILITY 1h
		XADD s 1-0 v one
		XADD s 2-0 v two
		R
		DIES 1-0
		DIES 2-0
		DEL s
		G VISIBILITY 1h
		XADD s 1-0 v new
		XTRACE {s}:dead 1700000000000-0 => …"needs-upgrade", "s", "g"…
		BACK COUNT 1 => :1
		XRANGE {s}:dead - + => *1…"one"…`)
	r.topology(atLevel(t, 4, 4))
	r.playLines(`BACK => :1`)
}

func TestRedriveLeavesIDsToTheProducer(t *testing.T) {
	for _, ids := range [][3]string{ // the message that dies, its id after XREDRIVE, the next message
		{"1-0", "1-1", "2-0"}, {"0-1", "0-1", "0-2"}, {"7-1", "7-1", "7-2"},
		{"1600000000000-0", "1600000000000-1", "1600000000001-0"},
	} {
		for _, options := range withoutVisibility {
			t.Run(ids[0]+" "+options, func(t *testing.T) {
				newRig(t).play(fmt.Sprintf(`
					G MAXDELIVER 1 `+options+`
					XCFGSET s DELETEACKED yes
					XADD s %[1]s v one
					R
					DIES %[1]s
					BACK => :1
					R => …"%[2]s"…"one"…
					XADD s %[3]s v two
					XACK s g %[2]s => :1
					R => *1[*2["s", *1[*2["%[3]s", *2["v", "two"]]]]]
					XINFO GROUPS s => …"lag", :0…`, ids[0], ids[1], ids[2]))
			})
		}
	}
	newRig(t).play(`
		XADD from * v one
		XADD to 1-0 v first
		XREDRIVE from TO to => :1
		XADD to 2-0 v second`)
}

func TestPolicyOfAQueueAndItsLetters(t *testing.T) {
	const expires = `
		XPOLICY SET p MATCH {sms}:* TTL 200ms EXPIRED DLQ MAXLEN 1
		XGROUP CREATE {sms}:high g 0 MKSTREAM
		XADD {sms}:high * v one
		tick 200
		tick 1000
		XLEN {sms}:high:dead => :1`
	playEach(t, map[string]string{
		"a TTL of their own": expires + `
			XCFGSET {sms}:high:dead TTL 200ms
			XLEN {sms}:high:dead => :0`,
		"a policy of their own": expires + `
			XPOLICY SET q MATCH *:dead TTL 2s
			XLEN {sms}:high:dead => :1
			XTRACE {sms}:high:dead 1700000000200-0 => …:1700000002200, "expires"…
			tick 1000
			XLEN {sms}:high:dead => :0`,
		"other limits": expires + `
			XADD {sms}:high * v two
			tick 200
			XCFGGET {sms}:high:dead => …"lost", :1…
			XPOLICY EXPLAIN {sms}:high => …"warning", "MAXLEN"…dead letters…
			XPOLICY EXPLAIN {sms}:high g => …"warning", "MAXLEN"…dead letters…
			XPOLICY EXPLAIN {sms}:low:dead => …"warning", "MAXLEN"…dead letters…`,
		"the clock went back, and the policy goes": `
			XPOLICY SET p MATCH * TTL 1s
			G MAXDELIVER 1
			XADD s 1-0 v one
			XADD s 2-0 v two
			R
			DIES 1-0
			tick -500
			DIES 2-0
			XPOLICY DEL p
			tick 5000
			XLEN {s}:dead => :2`,
		"the policy comes later": `
			G MAXDELIVER 1
			XADD s 1-0 v one
			R
			DIES 1-0
			XPOLICY SET p MATCH * TTL 1ms
			tick 10
			XLEN {s}:dead => :1`,
	})
}

func TestLettersOfAKeyKeepTheirOrder(t *testing.T) {
	playEach(t, map[string]string{
		"the second dies first": `
			G KEYORDER yes VISIBILITY 400ms EXPIRED DLQ
			XADD s TTL 200ms * v one
			XADD s TTL 200ms * v two
			R
			tick 200
			tick 200
			BACK => :2
			R => …"one"…`,
		"only the first needs a new id": `
			G KEYFIELD k KEYORDER yes VISIBILITY 1h
			XADD s TTL 1h 1-0 k a v one
			XADD s 2-0 k a v two
			XADD s 3-0 k b v three
			R
			DIES 1-0
			R
			DIES 2-0
			DIES 3-0
			BACK => :3
			R => *1[*2["s", *2[*2["3-0"…"three"…"one"]]]]]`,
		"the first has no room": `
			G KEYORDER yes VISIBILITY 1h
			XADD s TTL 1h 1-0 v one
			XADD s 2-0 v two
			R
			DIES 1-0
			R
			DIES 2-0
			XCFGSET s MAXLEN 2 OVERFLOW REJECT
			BACK => :0`,
		"in pieces": `
			G KEYORDER yes VISIBILITY 400ms EXPIRED DLQ
			EVAL "for i = 1, 4500 do redis.call('XADD', 's', 'TTL', '200ms', '*', 'v', i) end" 1 s
			R
			tick 200
			XLEN s => :1
			tick 200
			BACK => :4500
			R => …"v", "1"]…`,
	})
}

func TestDuplicateBringsItsDeadline(t *testing.T) {
	for _, c := range [][3]string{ // options of the stream, of the first entry, and of the second
		{"TTL 0", "TTL 300ms", "TTL 1h"}, {"TTL 0", "TTL 300ms", ""}, {"TTL 0", "TTL 1h", "TTL 1ms"},
		{"TTL 0", "", "TTL 1ms"}, {"TTL 300ms", "", ""}, {"TTL 0", "DELAY 250ms TTL 50ms", "TTL 1h"},
	} {
		t.Run(strings.Join(c[:], ","), func(t *testing.T) {
			newRig(t).play(fmt.Sprintf(`
				G
				XCFGSET s %s
				XADD s UNIQUE u %s * v one
				tick 200
				XADD s UNIQUE u %s * v two
				tick 200
				R => *1[*2["s", *1[…"one"]]]]]`, c[0], c[1], c[2]))
		})
	}
}

func TestAckAddFreesItsOwnRoom(t *testing.T) {
	playEach(t, map[string]string{
		"REJECT": `
			G
			XCFGSET s MAXLEN 1 OVERFLOW REJECT DELETEACKED yes
			XADD s 1-0 v one
			R
			XACKADD s g w 1-0 s 1-0 v two => -ERR The ID…
			XACKADD s g w 1-0 s 2-0 v two => "2-0"
			R => …"two"…
			XGROUP CREATE s other 0
			XACKADD s g w 2-0 s 3-0 v three => -OOM…is full…
			XACK s g 2-0 => :1`,
		"TRIM": `
			G
			XCFGSET s MAXLEN 2 DELETEACKED yes
			XADD s 1-0 v one
			XADD s 2-0 v two
			R
			XACKADD s g w 2-0 s 3-0 v three => "3-0"
			XRANGE s - + => *2[…"one"…"three"…`,
	})
}

func TestCycles(t *testing.T) {
	playEach(t, map[string]string{
		"refused": `
			XTOTAL SET a t WINDOW 10ms TO b
			XTOTAL SET b t WINDOW 10ms TO a => -ERR…cycle
			XTOTAL SET b t WINDOW 10ms TO c
			XTOTAL SET c t WINDOW 10ms TO a => -ERR…cycle
			XTOTAL SET a u WINDOW 10ms TO c => +OK`,
		"made by RENAME": `
			XTOTAL SET a t WINDOW 10ms TO b
			XTOTAL SET c t WINDOW 10ms TO a
			RENAME c b
			XADD a * v 1
			tick 10
			XLEN b => :0
			XTOTAL LIST a => …"stopped"…cycle…
			XCFGGET a => …"lost-results", :1…
			XTOTAL DEL b t
			XADD a * v 1
			tick 10
			XLEN b => :1`,
		"results that expire": `
			G EXPIRED DLQ DLQ a
			XCFGSET s TTL 1ms
			XTOTAL SET a t WINDOW 10ms TO s => -ERR…cycle`,
		"letters that expire": `
			G EXPIRED DLQ DLQ b
			XGROUP CREATE b g 0 MKSTREAM EXPIRED DLQ DLQ s
			XCFGSET s TTL 1ms
			XCFGSET b TTL 1ms
			XADD s * v 1
			tick 1
			tick 1
			XGROUP CFGGET b g => …"dead-letters-waiting", :1…`,
	})
}

// TestRollUp follows docs/totals.md.
func TestRollUp(t *testing.T) {
	newRig(t).play(`
		XTOTAL SET s short WINDOW 200ms
		XTOTAL SET s long WINDOW 1s
		XTOTAL SET {s}:short chained WINDOW 1s SUM count TO chained
		XADD s * v 1
		tick 900
		XADD s * v 2
		tick 100
		XRANGE chained - + => *1[…"sum", "1"…
		XRANGE {s}:long - + => *1[…"count", "2"…
		XRANGE {s}:short - + FILTER ".from >= 1700000000000 and .to <= 1700000001000" => *2[…`)
}
