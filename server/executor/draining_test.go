package executor_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	kilobyte  = strings.Repeat("x", 1000)
	idInReply = regexp.MustCompile(`\["(\d+-\d+)", `)
)

// fillUp repeats a command until it gets OOM. # stands for a counter.
func (r *rig) fillUp(command string) (n int) {
	r.t.Helper()
	for ; n < 100_000; n++ {
		if strings.HasPrefix(r.answerTo(strings.ReplaceAll(command, "#", strconv.Itoa(n+1))), "-OOM") {
			return n
		}
	}
	r.t.Fatal("the memory does not fill up")
	return n
}

// workOff reads all entries of s, and sends a command for each batch. # stands for its IDS.
func (r *rig) workOff(command string) (n int) {
	r.t.Helper()
	for {
		var ids []string
		for _, found := range idInReply.FindAllStringSubmatch(r.answerTo("XREADGROUP GROUP g w COUNT 20 STREAMS s >"), -1) {
			ids = append(ids, found[1])
		}
		if ids == nil {
			return n
		}
		n += len(ids)
		r.playLines(strings.Replace(command, "#", fmt.Sprintf("IDS %d %s", len(ids), strings.Join(ids, " ")), 1))
	}
}

// figure returns the number after a name in the reply to a command.
func (r *rig) figure(command, name string) int {
	r.t.Helper()
	found := regexp.MustCompile(name + `(?:", )?:(\d+)`).FindStringSubmatch(r.answerTo(command))
	if found == nil {
		r.t.Fatalf("%s has no %s", command, name)
	}
	n, _ := strconv.Atoi(found[1])
	return n
}

func (r *rig) wantMemoryBelow(kib int) {
	r.t.Helper()
	if used := r.figure("INFO memory", "used_memory") >> 10; used >= kib {
		r.t.Fatalf("%d KiB are used, want less than %d", used, kib)
	}
}

func TestLettersWaitForMemory(t *testing.T) {
	for name, fail := range map[string]string{
		"fatal":      "XNACK s g FATAL #",
		"maxdeliver": "XNACK s g FAIL #",
		"timeout":    "tick 1000",
		"expiry":     "XCFGSET s TTL 1ms\ntick 1000",
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, "maxmemory", "2mb")
			r.playLines("G VISIBILITY 1s MAXDELIVER 1 EXPIRED DLQ\nXGROUP CREATE s h 0 EXPIRED DLQ DLQ more")
			added := r.fillUp("XADD s * v " + kilobyte)
			r.workOff(fail)
			r.wantMemoryBelow(2300)
			letters := r.figure("XGROUP CFGGET s g", "dead-letters")
			waiting := r.figure("XGROUP CFGGET s g", "dead-letters-waiting")
			if letters == 0 || waiting == 0 || letters+waiting != added {
				t.Errorf("%d messages made %d letters, and %d wait", added, letters, waiting)
			}
			r.play(fmt.Sprint("CONFIG SET maxmemory 10mb\ntick 1000\nXLEN s\nXLEN {s}:dead => :", added))
		})
	}
}

func TestLettersGoBackAtTheLimit(t *testing.T) {
	newRig(t).play(`
		G RETRY yes
		XADD s 1-0 v letter
		XADD s 2-0 v retried
		XADD s 3-0 v deleted
		R
		DIES 1-0
		CONFIG SET maxmemory 1
		XNACK s g FATAL IDS 2 2-0 3-0
		XGROUP CFGGET s g => …"dead-letters-waiting", :2…
		BACK => :1
		XNACK s g SILENT IDS 1 2-0 RETRYCOUNT 0
		XACKDEL s g IDS 1 3-0
		R => …*2[*2["1-0"…"2-0"…
		XGROUP CFGGET s g => …"dead-letters-waiting", :0…`)
}

func TestExpiredLettersLeaveAFullServer(t *testing.T) {
	newRig(t).play("G RETRY yes EXPIRED DLQ\n" + strings.Repeat("XADD s TTL 1s * v 1\n", 150) + `CONFIG SET maxmemory 1
		tick 1000
		tick 1000
		BACK => :100
		tick 1000
		BACK => :50`)
}

func TestErrorsHaveABudget(t *testing.T) {
	r := newRig(t, "maxmemory", "4mb")
	r.playLines("G VISIBILITY 1m BACKOFF 30m\n" + strings.Repeat("XADD s * v 1\n", 5000))
	r.workOff(`XNACK s g FAIL # ERROR "first line\n` + kilobyte + `"`)
	r.wantMemoryBelow(2200)
	if !strings.Contains(r.logged.take(), "new ones are cut or left out") {
		t.Error("the log does not say that errors are cut")
	}
	r.play(`
		DIES 1700000000000-0
		XREVRANGE {s}:dead + - COUNT 1 => …xxx"]]]
		DIES 1700000000000-1000
		XREVRANGE {s}:dead + - COUNT 1 => …"first line"]]]
		DIES 1700000000000-4999 ERROR "last\nwords"
		XREVRANGE {s}:dead + - COUNT 1 => …words"]]]`)
}

func TestTokensExpireByThemselves(t *testing.T) {
	for _, key := range []string{"s", "s#"} {
		r := newRig(t, "maxmemory", "2mb")
		r.fillUp("XADD " + key + " IDMP p#" + kilobyte[:500] + " k MAXLEN 0 * v 1")
		r.playLines("DEBUG RELOAD\ntick 101000" + strings.Repeat("\ntick 1000", 20))
		r.wantMemoryBelow(1600)
		r.play("XADD s * v 1")
	}
}

func TestWorkersDrainAFullServer(t *testing.T) {
	for _, retention := range []string{"DELETEACKED yes", "KEEP 1d"} {
		newRig(t).play(`
			XADD s 1-0 v abc
			XADD s 2-0 v abc
			CONFIG SET maxmemory 1
			XGROUP CREATE none g 0 MKSTREAM => -OOM…
			G
			G => -BUSYGROUP…
			XGROUP CREATECONSUMER s g w => :1
			R
			XACKADD s g w 1-0 out * v abc => -OOM…
			XCFGSET s ` + retention + `
			XACKADD s g w 1-0 out * v abcd => -OOM…
			XACKADD s g w 1-0 out * v xyz
			XACKADD s g w 1-0 out * v xyz => $-1
			XGROUP CREATE s h 0
			XACKADD s g w 2-0 out * v x => -OOM…`)
	}
}

func TestSpareDataMakesRoom(t *testing.T) {
	const work = "XADD # * v PAD\nXREADGROUP GROUP g w NOACK STREAMS # >"
	for _, queues := range []int{1, 100} {
		r := newRig(t, "maxmemory", "3mb")
		r.playLines("XPOLICY SET p MATCH * KEEP 1d\nG\nXADD s 1-0 v pending\nR\nXADD s 2-0 v unread")
		for i := range 5000 {
			key := fmt.Sprint("q", i%queues)
			if i < queues {
				r.playLines("XGROUP CREATE " + key + " g 0 MKSTREAM\ntick 100")
			}
			r.playLines(strings.NewReplacer("#", key, "PAD", kilobyte).Replace(work))
		}
		r.wantMemoryBelow(2500)
		if r.figure("INFO memory", "used_memory") < 2000<<10 {
			t.Error("more finished entries went than had to")
		}
		r.fillUp("SET k# " + kilobyte)
		r.play("XLEN q0 => :0\nXLEN s => :2")
	}
}

func TestHistoryMakesRoom(t *testing.T) {
	r := newRig(t, "maxmemory", "1200kb")
	r.playLines("G\nXCFGSET s TRACE 1d\n" + strings.Repeat("XADD s * v 1\n", 100) + "R\ntick 100")
	r.playLines(strings.Repeat("XAUTOCLAIM s g w 0 0\n", 1500))
	r.wantMemoryBelow(1250)
	r.play("XADD s * v 1")
}

func TestSlidingTotalsStayWithinMemory(t *testing.T) {
	r := newRig(t, "maxmemory", "2mb")
	r.playLines("XTOTAL SET s t WINDOW 60s EVERY 1s BY k TO sums")
	r.fillUp("XADD s * k #" + kilobyte[:200])
	r.play("tick 30000\nXLEN s")
	r.wantMemoryBelow(2200)
	if r.figure("XCFGGET s", "lost-results") == 0 {
		t.Error("no result counts as lost")
	}
}

func TestFullProcessBoundsPendingEntries(t *testing.T) {
	r := newRig(t)
	r.playLines("G VISIBILITY 1h BACKOFF 1m\n" + strings.Repeat("XADD s * v 1\n", 1500))
	r.memory = 1 << 20
	r.play(`
		tick 1100
		R => *1[*2["s", *1000[…
		R => -OOM the process…1000 entries are pending…used memory > 'maxmemory'…
		XNACK s g FAIL IDS 1 1700000000000-7
		tick 60000
		R => *1[*2["s", *1[*2["1700000000000-7"…
		XACK s g 1700000000000-0 1700000000000-1
		R => *1[*2["s", *2[…`)
}

// quotedDump returns the payload of XIMPORT DUMP as a word of a script.
func (r *rig) quotedDump(key string) string {
	payload, err := strconv.Unquote(r.answerTo("XIMPORT DUMP " + key))
	if err != nil {
		r.t.Fatal(err)
	}
	return `"\x` + strings.ReplaceAll(fmt.Sprintf("% x", payload), " ", `\x`) + `"`
}

func TestMemoryRulesWaitForLevel6(t *testing.T) {
	source := newRig(t)
	source.playLines("G\nXCFGSET s KEEP 1d\nXADD dated IDMP p k DELAY 1d * v 1")
	r, log := newLeaderAt(t, 5, 5)
	for _, key := range []string{"s", "dated"} {
		r.playLines("XIMPORT RESTORE copy 0 " + source.quotedDump(key) + " => -ERR This needs feature level 6…")
	}
	r.playLines(`
		G RETRY yes
		XCFGSET s KEEP 1d => -ERR This needs feature level 6…
		XPOLICY SET p MATCH * KEEP 0 => -ERR This needs feature level 6…
		XADD s IDMP p now * v 1
		XADD s IDMP p later DELAY 1d * v 1
		R
		CONFIG SET maxmemory 1
		DIES 1700000000000-0
		XLEN {s}:dead => :1
		tick 200000`)
	r.round()
	for kind, version := range log.versions(t) {
		if version > 5 {
			t.Errorf("%v was logged with version %d", kind, version)
		}
	}
}

func TestInfoShowsTheStage(t *testing.T) {
	r := newRig(t, "maxmemory", "2mb")
	r.playLines("INFO memory disk => …memory_stage:ample…disk_stage:ample…")
	r.fillUp("SET k# " + kilobyte)
	r.play("INFO memory => …memory_stage:full…\nCONFIG SET maxmemory 1mb\nINFO memory => …memory_stage:overfull…")
}
