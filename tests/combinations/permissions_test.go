package combinations

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/suite"
)

// foreignData belongs to another user. The generator draws the names with "foreign", but no word
// with "secret" or "unnamed", so a reply can have those only from the server's state. The stream
// "trap" exists for its dump.
const foreignData = `
XGROUP CREATE foreign{a} g 0 MKSTREAM VISIBILITY 0 DLQ unnamed{a}
XADD foreign{a} 1-0 k secret
XADD foreign{a} 2-0 k secret
XADD foreign{a} 3-0 k secret
XREADGROUP GROUP g secret COUNT 2 STREAMS foreign{a} >
XNACK foreign{a} g FATAL IDS 1 1-0 ERROR secret
COPY unnamed{a} foreign{a}dead
XSCHEDULE SET foreign{a} t EVERY 300d * k secret
SET foreign{a}text secret
RPUSH foreign{a}list secret
HSET foreign{a}hash k secret
SADD foreign{a}set secret
ZADD foreign{a}zset 1 secret
XIMPORT NOTE unnamed{a} secret
XIMPORT NOTE {a}:t-unnamed secret
XPOLICY SET t MATCH unnamed* MAXLEN 1000
XGROUP CREATE trap{a} g 0 MKSTREAM DLQ foreign{a}
XADD trap{a} 1-0 msg trap
XTOTAL SET trap{a} t WINDOW 200ms TO foreign{a}
XREADGROUP GROUP g w STREAMS trap{a} >`

var foreignKeys = strings.Fields("foreign{a} foreign{a}dead foreign{a}text foreign{a}list foreign{a}hash foreign{a}set foreign{a}zset")

// serverWide lists the commands that key patterns do not limit, or that end the conversation or
// leave the process. The restricted user has all others, so a new command is tested unless it is
// added here. A container stands for its subcommands that neither read nor write keys.
var serverWide = strings.Fields(`flushall flushdb swapdb keys scan randomkey acl config debug
	slowlog monitor cluster sync psync replconf xbackup save bgsave bgrewriteaof shutdown failover
	migrate replicaof slaveof handback|hold handback|commit client hello reset quit multi subscribe
	psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe`)

func isServerWide(spec *command.Spec) bool {
	return slices.Contains(serverWide, spec.Name) ||
		spec.Parent != nil && isServerWide(spec.Parent) && spec.Flags&(command.Write|command.ReadOnly) == 0
}

// TestRestrictedUser runs the generator as a user with key patterns. No foreign key, note or policy
// may change, or show in a reply.
func TestRestrictedUser(t *testing.T) {
	specs := slices.DeleteFunc(slices.Clone(table.Specs()), func(s *command.Spec) bool { return s.Container || isServerWide(s) })
	reported := map[string]bool{}
	for seed := *firstSeed; seed < *firstSeed+max(*runs, suite.Pick(quickSeeds(4), 30)); seed++ {
		var log strings.Builder
		if found := catch(func() { exploreRestricted(seed, specs, &log) }); found != nil && !reported[found.kind] {
			reported[found.kind] = true
			t.Errorf("seed %d: %s: %s\n…%s", seed, found.kind, found.detail, log.String()[max(0, log.Len()-1000):])
		}
	}
}

// exploreRestricted sends each of the commands once, with a foreign key in the place of each
// argument in turn. The usual steps of the generator come in between, on the user's own keys.
func exploreRestricted(seed uint64, specs []*command.Spec, log *strings.Builder) {
	g := newGenerator(seed)
	g.setup.level = machine.NewestLevel
	r := newRun(g.setup)
	g.run, r.unwatched, r.log = r, true, log
	for line := range strings.Lines(strings.TrimSpace(foreignData)) {
		r.client.read(strings.Fields(line)...)
	}
	g.payload = text(r.client.read("XIMPORT", "DUMP", "trap{a}"))
	r.client.read("DEL", "trap{a}")
	before := r.foreignState()
	do := func(s step) {
		r.restrict()
		replies := []resp.Value{r.do(s)}
		for _, c := range r.woken() {
			replies = append(replies, c.reply)
		}
		if slices.ContainsFunc(replies, reveals) {
			fail(s.title()+" shows foreign data", "%v answers %v", s, replies)
		}
		if r.node.written() != r.seen {
			if after := r.foreignState(); after != before {
				fail(s.title()+" changes foreign data", "%v turns\n%s into\n%s", s, before, after)
			}
			r.seen = r.node.written()
		}
	}
	for i, at := range g.Perm(len(specs)) {
		if i%4 == 0 {
			r.view = r.reader.look()
			do(g.step())
		}
		d := g.newDraft(specs[at])
		name := len(d.words)
		d.addAll(grammars()[d.spec.Name])
		for arg := name; arg <= len(d.words); arg++ {
			words := slices.Clone(d.words)
			if arg < len(words) {
				words[arg] = pick(g, foreignKeys[0], pick(g, foreignKeys...))
			}
			do(step{kind: pick(g, plain, plain, multi, script), commands: [][]string{words}})
		}
	}
}

// restrict logs the client in as the restricted user, whom a restart forgets.
func (r *run) restrict() {
	if r.client.session.Rights != nil {
		return
	}
	rules := strings.Fields("tenant on nopass &* ~a* ~b* ~{a}:dead ~{a}:t +@all")
	for _, spec := range table.Specs() {
		if !spec.Container && spec.Name != "multi" && isServerWide(spec) {
			rules = append(rules, "-"+spec.Name)
		}
	}
	user, err := acl.Parse(table, strings.Join(rules, " "), false)
	must("the rules are refused", err)
	r.node.round(func() { err = r.node.sessions.ChangeUsers(nil, session.UserSet{"tenant": user}) })
	must("the user is refused", err)
	r.client.read("AUTH", "tenant", "any")
}

func (r *run) foreignState() string {
	r.reader.read("SELECT", "0")
	state := ""
	for _, key := range append(slices.Clone(foreignKeys), "unnamed{a}") {
		state += r.reader.read("XIMPORT", "DUMP", key).String() + r.reader.read("PEXPIRETIME", key).String()
	}
	for _, name := range []string{"t{a}", "{a}:t-"} {
		state += r.reader.read("XIMPORT", "NEXT", name).String()
	}
	return state + r.reader.read("XCFGGET", "unnamed{a}").String()
}

// ReplacePolicy is how a restricted user changes the policies of several shards.
func (g *metaGroup) ReplacePolicy(ctx context.Context, old, p *policy.Policy) (bool, error) {
	if p == nil {
		return g.DeletePolicy(ctx, old.Name)
	}
	return false, g.SetPolicy(ctx, *p)
}

// title returns the name of a step's first command, or else its kind.
func (s step) title() string {
	if len(s.commands) == 0 || specOf(s.commands[0]) == nil {
		return s.kind
	}
	return specOf(s.commands[0]).Name
}

func reveals(v resp.Value) bool {
	return strings.Contains(text(v), "secret") || strings.Contains(text(v), "unnamed") || slices.ContainsFunc(v.Elems, reveals)
}
