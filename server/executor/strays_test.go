package executor_test

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
)

// TestScriptsKeepKeysInTheirShards: a is a key of the last shard, and b one of the first.
func TestScriptsKeepKeysInTheirShards(t *testing.T) {
	r, _ := newShards(t, self, self, self)
	r.talk("c: RPUSH a 1\nc< :1\nc: DEBUG DIGEST")
	digest := r.client("c").heard()
	for _, line := range []string{
		"RPOPLPUSH a b", "LMOVE a b LEFT LEFT", "BLMOVE a b LEFT LEFT 0", "LMPOP 2 a b LEFT", "RENAME a b", "COPY a b",
		"MSET a 1 b 2", "MGET a b", "DEL a b", "EXISTS a b", "SMOVE a b m", "SUNIONSTORE a b", "ZUNIONSTORE a 1 b",
		"ZRANGESTORE a b 0 -1", "BITOP OR a b", "PFMERGE a b", "GEORADIUS a 0 0 1 m STORE b", "XREAD STREAMS a b 0 0",
		"SORT a STORE b", "SORT {GET} STORE GET STORE b", "SORT a BY b*", "SORT a GET b*",
		"XACKADD a g w 1-0 b * f v", "XREDRIVE a TO b", "XTOTAL SET {a}s t WINDOW 1s TO b", "XGROUP CREATE {a}s g 0 MKSTREAM DLQ b",
	} {
		const eval = `c: EVAL "return redis.pcall(unpack(ARGV))" `
		for _, form := range []string{
			"c: %", eval + "1 a %", eval + "0 %", "c: MULTI\nc: %\nc: EXEC", "c: MULTI\n" + eval + "0 %\nc: EXEC",
		} {
			said := strings.Replace(form, "%", line, 1)
			r.talk(said)
			if got := r.client("c").heard(); !strings.Contains(got, " slot") {
				t.Errorf("%q: %s", said, got)
			}
		}
	}
	r.talk("c: DEBUG DIGEST\nc< " + digest + `
		c: EVAL "return redis.call('RPOPLPUSH', KEYS[1], 'foo')" 1 a
		c: LLEN foo
		c< "1" :1`)
}

func TestScriptReadsAReplicaAndThenWrites(t *testing.T) {
	r, _ := newShards(t, self, second, self)
	r.talk(`
		c: READONLY
		c: EVAL "redis.call('GET', 'c') return redis.pcall('SET', 'c', 1)" 0
		c< +OK -ERR Script attempted to access a non local key in a cluster node`)
}

// TestNewNameKeepsDeadLettersInTheShard: the key of a DLQ with a star follows that of its stream.
func TestNewNameKeepsDeadLettersInTheShard(t *testing.T) {
	const refused = "-ERR the DLQ of group 'g' would be 'a:dead', which is in another shard: change it with XGROUP CFGSET first"
	r, _ := newShards(t, self, self, self)
	r.talk(`
		c: XGROUP CREATE {a}s g 0 MKSTREAM DLQ *:dead
		c: RENAME {a}s a
		c: COPY {a}s a
		c: RENAME {a}s {a}t
		c< +OK ` + refused + " " + refused + " +OK")
}

func TestStrayKeys(t *testing.T) {
	r, groups := newShards(t, second, second, second)
	stray := machine.AppendOp(nil, &machine.Op{Logged: machine.Logged{Kind: machine.Set, Key: []byte("b"), Args: [][]byte{[]byte("job")}}})
	if err := r.ex.Replica(2).Commit(stray); err != nil {
		t.Fatal(err)
	}
	r.talk("c: CLUSTER STRAYS\nc: CLUSTER RECOVER b {0}b\nc< *0[] -MOVED 13907 10.0.0.2:7002")
	r.lead(self, self, self)
	if log := r.logged.take(); !strings.Contains(log, "key=b newkey={0}b") {
		t.Errorf("the log does not name the key:\n%s", log)
	}
	r.limit("bob", "+@all ~{0}*")
	r.talk(`
		c: SET b other
		c: SET {0}taken v
		c: CLUSTER STRAYS
		c< +OK +OK *1[*2["b", "{0}b"]]
		bob: CLUSTER RECOVER b {0}b
		bob< -NOPERM No permissions to access a key
		c: CLUSTER RECOVER b {b}x
		c< -ERR the shard of '{b}x' has no stray key 'b': CLUSTER STRAYS lists such keys, each with a new name that fits
		c: CLUSTER RECOVER b {0}taken
		c: CLUSTER RECOVER b {0}b
		c: GET {0}b
		c: GET b
		c: CLUSTER STRAYS
		c< :0 :1 "job" "other" *0[]`)
	r.round()
	if v := groups[2].versions(t)[machine.Rename]; v != 1 {
		t.Errorf("the log has a RENAME of version %d, and every release is to understand it", v)
	}
}

// TestCommandsThatRunShowTheirKeys cuts the commands of all transcripts off after each argument. A
// command whose keys are not found is neither routed nor checked for rights, so it must not run.
func TestCommandsThatRunShowTheirKeys(t *testing.T) {
	table := newRig(t).ex.Table()
	for _, words := range transcriptCommands(t) {
		var args [][]byte
		for _, word := range words {
			args = append(args, []byte(word))
			spec, err := table.Find(args)
			if err != nil || spec.Parse == nil || len(spec.Keys) == 0 {
				continue
			}
			var op machine.Op
			_, err = spec.Parse(args, &op)
			if slot, _ := spec.Slot(args); slot < 0 && err == nil && op.Err == nil {
				t.Errorf("%q has no slot", args)
			}
		}
	}
}
