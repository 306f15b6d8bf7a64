package executor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

// holesJob is so large that ninety are a large backlog.
var holesJob = strings.Repeat("j", 500<<10)

// wantAmongHoles sends each row as one command or script, or as a transaction if it has several.
// JOB stands for holesJob, _ for a space inside a word, and ~ for a new line.
func wantAmongHoles(t *testing.T, a *fake, refused bool, rows ...string) {
	t.Helper()
	for _, row := range rows {
		commands := strings.Split(row, "; ")
		if len(commands) > 1 {
			commands = append(append([]string{"MULTI"}, commands...), "EXEC")
		}
		var reply string
		for _, line := range commands {
			words := strings.Fields(line)
			for i := range words {
				words[i] = strings.NewReplacer("JOB", holesJob, "_", " ", "~", "\n").Replace(words[i])
			}
			a.send(resp.AppendRequest(nil, words...))
			reply = a.heard()
		}
		if strings.Contains(reply, "fragmented") != refused || strings.Contains(reply, "ERR") {
			t.Errorf("%s: %.200s", row, reply)
		}
	}
}

const (
	// addScript is a producer that keeps its jobs in records, as BullMQ does.
	addScript = "EVAL redis.call('SET',ARGV[2],ARGV[1])_redis.call('RPUSH',KEYS[1],ARGV[2]) 1 %s JOB %s"
	// finishScript names the same list.
	finishScript = "EVAL redis.call('LREM','active',1,1)_redis.call('SET','result',ARGV[1]) 1 ids JOB"
)

func TestHolesRefuseOnlyAGrowingBacklog(t *testing.T) {
	r := newRig(t, "appendonly", "no")
	a := r.client("a")
	r.talk("a: XGROUP CREATE behind g 0 MKSTREAM\na< +OK")
	r.talk("a: XGROUP CREATE drained abandoned 0 MKSTREAM\na< +OK")
	for range 90 { // a pipeline would leave large buffers, which could be freed later
		a.repeat(1, "RPUSH", "ids", "1")
		a.repeat(1, "RPUSH", "list", holesJob)
		for _, key := range []string{"behind", "drained", "unread", "capped"} {
			a.repeat(1, "XADD", key, "*", "f", holesJob)
		}
	}
	a.repeat(1, "XADD", "behind", "9999999999999-0", "f", "v")
	r.talk("a: XDEL behind 9999999999999-0\na< :1") // XINFO no longer knows the lag
	r.talk("a: XGROUP CREATE drained g $\na< +OK")
	r.talk("a: XCFGSET capped MAXLEN 1000\na< +OK")
	r.fillWithHoles()
	wantAmongHoles(t, a, false, // the lengths are noted
		"RPUSH list 1",
		"XADD behind * f v",
		"XADD unread * f v",
		fmt.Sprintf(addScript, "ids", "job"),
	)
	wantAmongHoles(t, a, false, "RPUSH list 2", "RPOP list") // the data has not grown
	r.growData()

	wantAmongHoles(t, a, true,
		"RPUSH list 1",
		"XADD behind * f v",
		"XADD behind MAXLEN 1000 * f v",
		"XADD unread * f v",
		"MSET refused JOB too JOB; RPUSH ids 1",
		fmt.Sprintf(addScript, "ids", "refused"),
		fmt.Sprintf(addScript, "empty", "refused")+"; "+fmt.Sprintf(addScript, "ids", "refused"),
		"EVAL #!lua~redis.call('XADD',KEYS[1],'*','f','v') 1 behind",
	)
	r.talk("a: EXISTS refused empty\na< :0")

	wantAmongHoles(t, a, false,
		"RPUSH short JOB",
		"RPUSH short JOB",
		"XADD drained * f JOB",
		"XADD capped * f JOB",
		"XADD unread MAXLEN 1000 * f JOB",
		"SET result JOB",
		"SET job JOB; RPUSH short 1",
		"XACK behind g 1-1; XADD behind * f v",
		fmt.Sprintf(addScript, "short", "job"),
		"SET beside 1; "+fmt.Sprintf(addScript, "ids", "job"),
		"RPOP ids",
		"EVAL redis.call('XADD',KEYS[1],'MAXLEN',1000,'*','progress',1) 1 unread",
		finishScript,
	)

	for range 3 { // workers replace their jobs
		wantAmongHoles(t, a, false, "LPOP list", "RPUSH list JOB", "LPOP ids", fmt.Sprintf(addScript, "ids", "job"))
	}
	wantAmongHoles(t, a, true, "RPUSH list 1")

	r.talk("a: XGROUP SETID behind g $\na< +OK")
	r.talk("a: LTRIM ids 0 0\na< +OK")
	wantAmongHoles(t, a, false, "XADD behind * f v", fmt.Sprintf(addScript, "ids", "job"))
}
