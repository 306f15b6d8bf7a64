package releases

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// rulesPattern finds the rules behind a user's password, and lists of rules in backquotes.
const rulesPattern = `(?:SETUSER|user) \w+ on '?>\S+ +([^\n` + "`" + `]*?(?:\n {6}\+.*)*)(?: \|\n|\n|` + "`)|" +
	"`((?:[-+~%&][^-\\s`][^\\s`]*\\s+)+[-+][@a-z][^\\s`]*|\\+xbackup)`"

const (
	toConnect = "+@connection -@dangerous +info "
	forBack   = "~* +@read +@connection +info +cluster +restore +unlink +acl|users +function "
	fence     = "OLD-CLI CONFIG SET min-replicas-to-write 2147483647; "
)

// userJob is the work that a manual promises to a user. OLD is a Redis and NEW a streamd, and both
// have the stream orders. The user exists on NEW, unless atRedis is set.
type userJob struct {
	rules   string // a pattern
	besides string // rules that the manual names in another sentence, or takes for granted
	script  string
	atRedis bool
}

var userJobs = []userJob{
	{rules: `psync.*client\|kill`, atRedis: true, script: `streamd import --check OLD LOGIN
		for step in --users --scan --verify; do streamd import OLD --to NEW $step LOGIN; done
		redis-cli FLUSHALL
		streamd import OLD --to NEW --follow LOGIN & trap "kill $!" EXIT
		until ` + hasPen + `; do kill -0 $!; done
		trap - EXIT; kill $!
		streamd import --switch OLD --to NEW LOGIN`},
	{rules: `psync`, atRedis: true, script: "streamd import OLD --to NEW LOGIN"},
	{rules: `handback`, script: "OLD-CLI ACL SETUSER u; streamd import NEW --to OLD --back LOGIN"},
	{rules: `restore \+unlink`, atRedis: true, script: "streamd import NEW --to OLD --back TO-LOGIN"},
	{rules: `^\+config \+multi`, besides: forBack, atRedis: true,
		script: fence + "streamd import NEW --to OLD --back TO-LOGIN"},
	{rules: `ximport \+watch`, besides: forBack, script: `streamd import OLD --to NEW --scan TO-LOGIN
		OLD-CLI DEL orders; streamd import OLD --to NEW --scan TO-LOGIN; redis-cli EXISTS orders | grep 0`},
	{rules: `ximport \+select`, script: "streamd backup b; streamd restore b --match orders --merge --to NEW LOGIN"},
	{rules: `xbackup`, script: "streamd backup b LOGIN"},
	{rules: `^\+acl\|list`, besides: "+xbackup",
		script: "streamd backup b --backup-users yes LOGIN; streamd restore b d --with-users"},
	{rules: `\+sync`, script: "USER-CLI --rdb dump.rdb"},
	{rules: `xpolicy`, besides: "~*",
		script: "streamd definitions LOGIN > q.yaml; redis-cli FLUSHALL; streamd apply q.yaml LOGIN"},
	{rules: `xadd \+multi`, besides: "~*", script: `echo '{"item": "ink"}' | streamd add orders LOGIN`},
	{rules: `^\+eval \+xtrace`, besides: "~orders", script: `USER-CLI EVAL "redis.call('XTRACE', KEYS[1], '1-0')
		return redis.call('XDEL', KEYS[1], '1-0')" 1 orders | grep -x 1`},
	{rules: `xdelivery`, script: `streamd work orders:eu g LOGIN -- touch worked &
		until test -e worked; do kill -0 $!; done; kill $!; wait $!; redis-cli XACK orders:eu g 1 | grep 0`},
	{rules: `xreadgroup`, script: `USER-CLI XREADGROUP GROUP g ann STREAMS orders:eu '>'; USER-CLI XPENDING orders:eu g
		USER-CLI XAUTOCLAIM orders:eu g bob 0 0; USER-CLI XACK orders:eu g 1 | grep 1`},
	{rules: `\+xadd$`, script: "USER-CLI XADD orders:eu '*' item ink"},
	{rules: `\+@stream|\+@all`, script: "USER-CLI XADD jobs:1 '*' item ink; streamd tail jobs:1 LOGIN | grep pen"},
	{rules: `\+@read`, script: "streamd tail jobs:1 LOGIN | grep pen; streamd export jobs:1 LOGIN | grep pen"},
	{rules: `slowlog`, besides: toConnect, script: "USER-CLI XINFO GROUPS orders:eu; USER-CLI SLOWLOG GET"},
	{rules: `\+xinfo`, script: "USER-CLI XINFO GROUPS orders:eu; USER-CLI INFO"},
	{rules: `^\+@connection`, script: "USER-CLI HELLO 3; streamd ping LOGIN"},
	{rules: `^-flushall`, besides: "~* +@all", script: "(USER-CLI FLUSHALL 2>&1 || true) | grep NOPERM"},
}

// TestUsersOfManuals: each user of each released manual can still do its job.
func TestUsersOfManuals(t *testing.T) {
	t.Parallel()
	done := map[string]bool{}
	for _, rules := range inManuals(t, rulesPattern) {
		at := slices.IndexFunc(userJobs, func(j userJob) bool { return regexp.MustCompile(j.rules).MatchString(rules) })
		if at < 0 {
			t.Errorf("the user with %q has no job", rules)
			continue
		}
		done[userJobs[at].rules] = true
		t.Run(rules, func(t *testing.T) { userJobs[at].run(t, strings.ReplaceAll(rules, "'", "")) })
	}
	for _, j := range userJobs {
		if !done[j.rules] {
			t.Errorf("no manual has a user with %s", j.rules)
		}
	}
}

func (j userJob) run(t *testing.T, rules string) {
	s := newShell(t)
	home := kit.StartTCP(t, kit.PlainBinary)
	home.Client().RunLines("XADD orders 1 item pen", "XADD jobs:1 1 item pen", "XADD orders:eu 1 item pen",
		"XGROUP CREATE orders:eu g 0 VISIBILITY 1h")
	s.talksTo(home)
	s.means("NEW", home.Addr, "USER-CLI", "redis-cli -e --user u --pass secret -p "+s.port,
		"TO-LOGIN", "--to-user u --to-password secret", "LOGIN", "--user u --password secret")
	if strings.Contains(j.script, "OLD") {
		home.Client().RunLines("DEL jobs:1 orders:eu")
		old := kit.StartSource(t, kit.Tool(t, "redis-server"))
		old.Client().RunLines("CONFIG SET appendonly no", "XADD orders 2 item pen")
		s.means("OLD-CLI", "redis-cli -e -s "+old.Sock, "OLD", old.Addr)
		if j.atRedis {
			home = old
		}
	}
	home.Client().Want("+OK", strings.Fields("ACL SETUSER u on >secret "+j.besides+" "+rules)...)
	s.run(j.script)
}
