package executor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/command"
)

// limit makes a client act as a user with the client's name and these rights.
func (r *rig) limit(name, rules string) {
	r.t.Helper()
	u, err := acl.New(admin.NewTable(), name, false)
	if err == nil {
		u, err = u.With(false, strings.Fields(rules)...)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	s := r.client(name).s
	s.User, s.Rights = name, u
}

// denied returns the entries of ACL LOG, the oldest first, and clears it.
func (r *rig) denied() string {
	var list []string
	for _, e := range r.node.Refusals.Get(100) {
		_, command, _ := strings.Cut(e.Client, " cmd=")
		command, _, _ = strings.Cut(command, " ")
		list = append([]string{fmt.Sprint(e.Context, " ", e.Object, " ", command)}, list...)
	}
	r.node.Refusals.Reset()
	return strings.Join(list, ", ")
}

func TestNoPermission(t *testing.T) {
	r := newRig(t)
	r.limit("bob", "+@all -xdel -client|kill ~jobs* %R~seen &news")
	r.talk(`
		bob: XADD jobs 1-0 f v
		bob< "1-0"
		bob: XADD other 1-0 f v
		bob< -NOPERM No permissions to access a key
		bob: XADD seen 1-0 f v
		bob< -NOPERM No permissions to access a key
		bob: XLEN seen
		bob< :0
		bob: XREAD STREAMS jobs secret 0 0
		bob< -NOPERM No permissions to access a key
		bob: XDEL jobs 1-0
		bob< -NOPERM User bob has no permissions to run the 'xdel' command
		bob: CLIENT KILL ID 99
		bob< -NOPERM User bob has no permissions to run the 'client|kill' command
		bob: PUBLISH news m
		bob< :0
		bob: PUBLISH weather m
		bob< -NOPERM No permissions to access a channel
		bob: PSUBSCRIBE new*
		bob< -NOPERM No permissions to access a channel
		bob: XDEL
		bob< -ERR wrong number of arguments for 'xdel' command
		bob: COPY jobs other1
		bob< -NOPERM No permissions to access a key
		bob: XGROUP CREATE jobs g 0 DLQ other2
		bob< -NOPERM No permissions to access a key
		bob: XREDRIVE jobs TO other3
		bob< -NOPERM No permissions to access a key`)
	want := "toplevel other xadd, toplevel seen xadd, toplevel secret xread, toplevel xdel xdel, toplevel client|kill client|kill, " +
		"toplevel weather publish, toplevel new* psubscribe, toplevel other1 copy, toplevel other2 xgroup|create, toplevel other3 xredrive"
	if got := r.denied(); got != want {
		t.Errorf("the log has %s\n want %s", got, want)
	}
}

func TestNoPermissionInTransactions(t *testing.T) {
	r := newRig(t)
	r.limit("bob", "+@all ~jobs* &news")
	r.talk(`
		bob: MULTI
		bob: GET other
		bob: SET jobs 1
		bob: EXEC
		bob< +OK -NOPERM No permissions to access a key +QUEUED -EXECABORT Transaction discarded because of previous errors.
		bob: MULTI
		bob: SET jobs 1
		bob: GET jobs
		bob: PUBLISH news m
		bob: INCR jobs
		bob< +OK +QUEUED +QUEUED +QUEUED +QUEUED`)
	r.limit("bob", "+@all -incr %W~jobs")
	r.talk(`
		bob: EXEC
		bob< *4[+OK, -NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to touch the specified keys, -NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to access one of the channels used as arguments, -NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to execute the command or subcommand]
		root: GET jobs
		root< "1"`)
	if got := r.denied(); got != "multi other get, multi jobs exec, multi news exec, multi incr exec" {
		t.Errorf("the log has %s", got)
	}
	r.limit("eve", "+@all -exec ~*")
	r.talk(`
		eve: MULTI
		eve: SET jobs 2
		eve: EXEC
		eve< +OK +QUEUED -EXECABORT Transaction discarded because of: NOPERM User eve has no permissions to run the 'exec' command`)
}

func TestNoPermissionInScripts(t *testing.T) {
	r := newRig(t)
	r.limit("bob", "+@all -get ~jobs*")
	r.talk(`
		bob: EVAL "return redis.pcall('set', 'other', 1)" 0
		bob< -ERR ACL failure in script: No permissions to access a key
		bob: EVAL "return redis.pcall('get', 'jobs')" 0
		bob< -ERR ACL failure in script: User bob has no permissions to run the 'get' command
		bob: EVAL "return redis.call('set', 'jobs', 1)" 1 jobs
		bob< +OK
		bob: EVAL "return 1" 1 other
		bob< -NOPERM No permissions to access a key
		bob: EVAL "return {redis.acl_check_cmd('set','jobs',1), redis.acl_check_cmd('set','other',1), redis.acl_check_cmd('get','jobs'), redis.acl_check_cmd('publish'), redis.acl_check_cmd('xgroup','create')}" 0
		bob< *5[:1, $-1, $-1, :1, :1]`)
	if got := r.denied(); got != "lua other eval, lua get eval, toplevel other eval" {
		t.Errorf("the log has %s", got)
	}
}

// TestNoPermissionAfterWaiting: a blocked command is refused at the end of its wait if its user has
// lost the rights meanwhile.
func TestNoPermissionAfterWaiting(t *testing.T) {
	r := newRig(t)
	r.limit("bob", "+@all ~jobs")
	r.limit("eve", "+xread|block ~jobs")
	r.talk(`
		root: XGROUP CREATE jobs g $ MKSTREAM
		root< +OK
		bob: XREADGROUP GROUP g c BLOCK 0 STREAMS jobs >
		eve: XREAD BLOCK 0 STREAMS jobs $`)
	r.limit("bob", "+@all ~other")
	r.talk(`
		bob<
		root: XADD jobs 1-0 f v
		root< "1-0"
		bob< -NOPERM No permissions to access a key
		eve< *1[*2["jobs", *1[*2["1-0", *2["f", "v"]]]]]
		bob: PING
		bob< +PONG
		root: XPENDING jobs g
		root< *4[:0, $-1, $-1, *-1]
		root: INFO commandstats`)
	stats := r.client("root").heard()
	if !strings.Contains(stats, "cmdstat_xreadgroup:calls=0,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0") {
		t.Error(stats)
	}
	if got := r.denied(); got != "toplevel jobs xreadgroup" {
		t.Errorf("the log has %s", got)
	}
}

// TestNoPermissionToTheDestination: a blocked command that moves elements also needs the right to
// their destination at the end of its wait.
func TestNoPermissionToTheDestination(t *testing.T) {
	for _, wait := range []string{
		"BLMOVE jobs done LEFT LEFT 0\nroot: RPUSH jobs a",
		"BRPOPLPUSH jobs done 0\nroot: RPUSH jobs a",
		"BZMOVE jobs done MIN 0\nroot: ZADD jobs 1 a",
	} {
		r := newRig(t)
		r.limit("bob", "+@all ~jobs ~done")
		before, push, _ := strings.Cut(wait, "\n")
		r.talk("bob: " + before + "\nbob<")
		r.limit("bob", "+@all ~jobs %R~done")
		r.talk(push + `
			root< :1
			bob< -NOPERM No permissions to access a key
			root: EXISTS done
			root< :0`)
		if got := r.denied(); !strings.HasPrefix(got, "toplevel done b") {
			t.Errorf("the log has %s", got)
		}
	}
}

// TestRedriveNeedsItsTargets: XREDRIVE needs the right to write to the streams that the dead
// letters name, because any user can write entries that look like dead letters.
func TestRedriveNeedsItsTargets(t *testing.T) {
	r := newRig(t)
	r.talk(`
		root: XGROUP CREATE secret g $ MKSTREAM MAXDELIVER 1 DLQ mine
		root: XADD secret 1-0 f v
		root: XREADGROUP GROUP g c STREAMS secret >
		root: XNACK secret g FATAL IDS 1 1-0
		root: XLEN mine`)
	if got := r.client("root").heard(); !strings.HasSuffix(got, " :1") {
		t.Fatal(got)
	}
	r.limit("bob", "+@all ~mine")
	r.talk(`
		bob: XREDRIVE mine
		bob< -NOPERM No permissions to access a key
		bob: EVAL "return redis.pcall('XREDRIVE', 'mine')" 0
		bob< -ERR ACL failure in script: No permissions to access a key
		root: XLEN mine
		root< :1`)
	r.limit("bob", "+@all ~mine %W~secret")
	r.talk(`
		bob: XREDRIVE mine
		bob< :1`)
	if got := r.denied(); got != "toplevel secret xredrive, lua secret eval" {
		t.Errorf("the log has %s", got)
	}
}

// TestRedriveTellsNothingOfOthers: the answer does not reveal whether a stream exists that the user
// may not read.
func TestRedriveTellsNothingOfOthers(t *testing.T) {
	for _, there := range []string{"PING", "XGROUP CREATE secret g $ MKSTREAM"} {
		r := newRig(t)
		r.say("root", there)
		r.say("root", "XADD mine 1-0 f v dlq-stream secret dlq-group g "+
			"dlq-consumer c dlq-id 1-0 dlq-deliveries 1 dlq-reason fatal dlq-at 1")
		r.limit("bob", "+@all ~mine")
		r.talk(`
			bob: XREDRIVE mine
			bob< -NOPERM No permissions to access a key
			bob: XREDRIVE mine COUNT 1
			bob< -NOPERM No permissions to access a key
			bob: XREDRIVE mine IDS 1 1-0
			bob< -NOPERM No permissions to access a key
			bob: XTRACE mine 1-0
			bob< *2[*5[:0, "added", "", "", :0], *5[:1, "moved-from", "secret", "1-0", :1]]`)
	}
}

// sample returns arguments for a command that are complete enough for the gate. Its keys are k1, k2
// …, its channels c.
func sample(s *command.Spec) [][]byte {
	words := strings.Split(s.Name, "|")
	for len(words) < max(s.Arity, -s.Arity) {
		words = append(words, "c")
	}
	n := 0
	key := func() string { n++; return fmt.Sprint("k", n) }
	for i := range s.Keys {
		switch ks := &s.Keys[i]; {
		case ks.Flags&command.KeyNotKey != 0:
		case ks.Keyword == "TO":
			words = append(words, ks.Keyword, key())
		case ks.Keyword != "":
			words = strings.Fields("XREAD STREAMS " + key() + " 0")
			if s.Name == "xreadgroup" {
				words = strings.Fields("XREADGROUP GROUP g c STREAMS " + key() + " >")
			}
		case ks.Counted:
			words = append(words[:ks.Index], "1", key(), "v")
		default:
			for len(words) <= ks.Index {
				words = append(words, "c")
			}
			words[ks.Index] = key()
		}
	}
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	return args
}

// overAll lists the commands on data that name no key. As in Redis they need only the right to the
// command itself. Add a new command here only if that is intended. XQUEUES leaves out streams that
// its user may not read.
const overAll = " keys scan bless|scan randomkey dbsize lolwut function|delete function|dump function|flush " +
	"function|list function|load function|restore flushall flushdb swapdb xpolicy|set xpolicy|del xpolicy|list xqueues "

// TestEveryCommandNeedsRights: each command needs the right to itself, the rights to its keys for
// the way it uses them, and the right to its channels.
func TestEveryCommandNeedsRights(t *testing.T) {
	table := admin.NewTable()
	var room acl.Need
	denied := func(s *command.Spec, rules string) string {
		t.Helper()
		u, err := acl.New(table, "u", false)
		if err == nil {
			u, err = u.With(false, strings.Fields(rules)...)
		}
		if err != nil {
			t.Fatal(err)
		}
		d := s.DeniedTo(u, sample(s), &room)
		if d == nil {
			return ""
		}
		return fmt.Sprint(d.Reason, " ", d.Object)
	}
	for _, s := range table.Specs() {
		check := func(rules, want string) {
			t.Helper()
			if got := denied(s, rules); got != want {
				t.Errorf("%s %q for a user with %s: %q, want %q", s.Name, sample(s), rules, got, want)
			}
		}
		if s.Flags&command.NoAuth != 0 {
			check("", "")
			continue
		}
		check("~* &*", fmt.Sprint(acl.Command, " ", s.Name))
		check("+@all -"+s.Name+" ~* &*", fmt.Sprint(acl.Command, " ", s.Name))
		check("+"+s.Name+" ~* &*", "")
		check("~* &* (+"+s.Name+" ~* &*)", "")
		check("(+"+s.Name+" &*) (~* &* +@all -"+s.Name+")", lacking(s, true, true))
		check("+@all &*", lacking(s, true, true))
		check("+@all &* %R~*", lacking(s, false, true))
		check("+@all &* %W~*", lacking(s, true, false))
		if s.Channels != 0 {
			check("+@all ~*", fmt.Sprint(acl.Channel, " c"))
		}
		keys, _ := s.KeysOf(sample(s), nil)
		if s.Flags&(command.Write|command.ReadOnly) != 0 && len(keys) == 0 && !strings.Contains(overAll, " "+s.Name+" ") {
			t.Errorf("%s is about data, and names no key: whoever may run it reaches all", s.Name)
		}
		if s.Flags&command.PubSub != 0 && s.Channels == 0 &&
			!strings.Contains(s.Name, "unsubscribe") && !strings.HasPrefix(s.Name, "pubsub") {
			t.Errorf("%s says of none of its arguments that it is a channel", s.Name)
		}
	}
}

// lacking returns the denial that a command gets if its user may not read keys, may not write them,
// or neither.
func lacking(s *command.Spec, read, write bool) string {
	refs, _ := s.KeyRefsOf(sample(s), nil)
	for _, ref := range refs {
		reads, writes := ref.Flags&command.KeyAccess != 0, ref.Flags&(command.KeyInsert|command.KeyUpdate|command.KeyDelete) != 0
		if reads && read || writes && write || read && write {
			return fmt.Sprint(acl.KeyAccess, " ", string(ref.Key))
		}
	}
	if len(refs) > 0 && s.KeySets != nil && read {
		return fmt.Sprint(acl.KeyAccess, " *")
	}
	return ""
}
