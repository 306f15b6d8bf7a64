package executor_test

import (
	"regexp"
	"strings"
	"testing"
)

// TestAllTroubles lets ten minutes pass after a worker has taken the only job.
func TestAllTroubles(t *testing.T) {
	const (
		read   = "XREADGROUP GROUP g w "
		letter = "XADD s 1700000000001 f v;" + read + "STREAMS s >;XNACK s g FATAL IDS 1 1700000000001"
	)
	for name, tt := range map[string]struct{ once, repeated, trouble, troubles string }{
		"killed":         {"PING", "PING", "late", "no-consumers,late"},
		"dead letter":    {letter, "PING", "dead-letters", "dead-letters,no-consumers,late"},
		"paused":         {letter + ";XGROUP CFGSET s g PAUSED yes", "PING", "dead-letters", "dead-letters,paused"},
		"idle":           {"XACK s g 1700000000000", "PING", "", ""},
		"polls":          {"PING", read + "STREAMS s >", "late", ""},
		"heartbeats":     {"PING", "XDELIVERY s g EXTEND IDS 1 1700000000000 RECEIPT", "late", ""},
		"claims":         {"PING", "XCLAIM s g w 0 1700000000000 JUSTID", "late", ""},
		"blocked":        {read + "BLOCK 0 STREAMS s >", "PING", "late", ""},
		"blocked, CLAIM": {read + "BLOCK 0 CLAIM 9000000 STREAMS s >", "PING", "late", ""},
		"XREAD":          {"XREAD BLOCK 0 STREAMS s $", "PING", "late", "no-consumers,late"},
		"other group":    {"XGROUP CREATE s h $;XREADGROUP GROUP h w BLOCK 0 STREAMS s >", "PING", "late", "no-consumers,late"},
	} {
		r := newRig(t)
		r.say("w", "XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1h")
		r.say("w", "XADD s * f v")
		r.say("w", read+"WITHRECEIPTS STREAMS s >")
		r.rest()
		texts := strings.Split(r.client("w").heard(), `"`)
		receipt := texts[len(texts)-2]
		for line := range strings.SplitSeq(tt.once, ";") {
			r.say("w", line)
		}
		for range 5 {
			r.say("again", strings.Replace(tt.repeated, "RECEIPT", receipt, 1))
			r.tick(120_000)
		}
		r.say("b", "XQUEUES MATCH s COUNT 1 TROUBLE")
		r.rest()
		row := r.client("b").heard()
		got := regexp.MustCompile(`"consumers", :1,.*"trouble", "(.*?)"(?:.*"troubles", "(.*?)")?`).FindStringSubmatch(row)
		if got == nil || got[1] != tt.trouble || got[2] != tt.troubles {
			t.Errorf("%s: %s", name, row)
		}
		if name == "heartbeats" {
			r.play(`XTRACE s 1700000000000-0 => …:1700000000000, "delivered"…`)
		}
	}
}

func TestLogNamesGroupsThatOverrideAPause(t *testing.T) {
	r := newRig(t)
	for _, line := range []string{
		"XGROUP CREATE jobs:a exempt 0 MKSTREAM PAUSED no", "XGROUP CREATE jobs:b exempt 0 MKSTREAM PAUSED no",
		"XGROUP CREATE jobs:a plain 0", "XGROUP CREATE jobs:a stopped 0 PAUSED yes",
		"XGROUP CREATE other g 0 MKSTREAM PAUSED no", "XPOLICY SET retry MATCH * RETRY yes",
		"XPOLICY SET 00-pause MATCH jobs:* PAUSED yes", "XPOLICY DEL 00-pause",
	} {
		r.say("a", line)
		r.tick(1000)
		r.rest()
	}
	log := r.logged.take()
	if strings.Count(log, "PAUSED default") != 2 ||
		!strings.Contains(log, "key=jobs:a group=exempt") || !strings.Contains(log, "key=jobs:b group=exempt") {
		t.Error(log)
	}
}
