package executor_test

import (
	"strings"
	"testing"
)

// TestOOMQuotesRedis: some clients repeat a write only if its error has Redis's sentence. A script
// that has changed something must not be repeated.
func TestOOMQuotesRedis(t *testing.T) {
	const (
		sentence = "OOM command not allowed when used memory > 'maxmemory'"
		add      = "redis.call('XADD', 's', '*', 'f', 'v')"
	)
	r := newRig(t)
	want := func(command, text string, quotes int) {
		t.Helper()
		if got := r.answerTo(command); !strings.Contains(got, text) || strings.Count(got, sentence) != quotes {
			t.Errorf("%s: got %s, want %q and Redis's sentence %d times", command, got, text, quotes)
		}
	}
	want("XADD s 1-0 f v", "1-0", 0)
	want("XCFGSET s MAXLEN 1 OVERFLOW REJECT", "OK", 0)
	full := "-OOM stream 's' is full (MAXLEN 1)"
	want("XADD s * f v", full, 1)
	want(`EVAL "redis.call('INCR', 'n') `+add+`" 0`, full, 0)
	want(`EVAL "redis.call('GET', 'n') `+add+`" 0`, full, 1)
	want(`EVAL "redis.call('PUBLISH', 'c', 'm') `+add+`" 0`, full, 0)
	want(`EVAL "local e = redis.pcall('XADD', 's', '*', 'f', 'v') redis.call('INCR', 'n') return e" 0`, full, 0)
	want("MULTI", "OK", 0)
	want("XADD s * f v", "QUEUED", 0)
	want(`EVAL "redis.call('INCR', 'n') `+add+`" 0`, "QUEUED", 0)
	want("EXEC", full, 1)

	want("MULTI", "OK", 0)
	want("SET k v", "QUEUED", 0)
	r.memory = 1 << 20
	r.tick(1100)
	full = "OOM command not allowed when the process takes nearly all memory of its container or machine."
	want("EXEC", "-EXECABORT Transaction discarded because of: "+full, 1)
	want("XADD t * f v", "-"+full, 1)
	want(`EVAL "`+add+`" 0`, "-"+full, 1)
	want(`EVAL "#!lua\n`+add+`" 0`, "-"+full, 1)
}
