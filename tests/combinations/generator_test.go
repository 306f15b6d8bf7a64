package combinations

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

// argument is a part of the grammar of a command, as COMMAND DOCS shows it.
type argument struct {
	name, kind, token  string
	optional, multiple bool
	parts              []argument
}

// grammars has the arguments of each command, by the name of its row.
var grammars = sync.OnceValue(func() map[string][]argument {
	docs := newNode(setup{level: machine.NewestLevel}).connect(0).read("COMMAND", "DOCS")
	all := map[string][]argument{}
	for _, spec := range table.Specs() {
		within := docs
		if spec.Parent != nil {
			within = member(member(docs, spec.Parent.Name), "subcommands")
		}
		all[spec.Name] = argumentsOf(member(within, spec.Name))
	}
	return all
})

func argumentsOf(doc resp.Value) (list []argument) {
	for _, v := range member(doc, "arguments").Elems {
		flags := texts(member(v, "flags"))
		list = append(list, argument{
			name: text(member(v, "name")), kind: text(member(v, "type")), token: text(member(v, "token")),
			optional: slices.Contains(flags, "optional"), multiple: slices.Contains(flags, "multiple"),
			parts: argumentsOf(v),
		})
	}
	return list
}

// generator draws the steps of one run. Each seed leaves most commands, options and values out and
// uses the others often, so that a few features meet again and again (swarm testing).
type generator struct {
	*rand.Rand
	setup setup
	run   *run

	keys      []string
	commands  []*command.Spec    // each as often as its weight
	kinds     []string           // of steps, each as often as its weight
	odds      map[string]float64 // of optional arguments
	density   float64            // share of the optional arguments that are in use
	strays    float64            // share of the commands that are drawn from the whole table
	extremes  float64            // share of the ids and numbers that are at the end of their range
	receipts  bool               // consumers mostly use receipts
	favorites map[string]int     // among values and alternatives

	tokens  int64  // messages so far
	payload string // of the last DUMP
}

// staples are the weights of the commands that take a message through its life.
var staples = map[string]int{
	"xadd": 20, "xreadgroup": 24, "xack": 6, "xnack": 16, "xredrive": 8, "xcorrect": 3,
	"xgroup|create": 12, "xgroup|cfgset": 3, "xcfgset": 4,
}

func newGenerator(seed uint64) *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), odds: map[string]float64{}, favorites: map[string]int{}}
	g.setup = setup{shards: pick(g, 0, 0, 1, 1, 2, 3), level: machine.NewestLevel}
	if g.setup.shards > 0 && g.chance(0.4) {
		g.setup.level = 1 + max(g.IntN(machine.NewestLevel-1), g.IntN(machine.NewestLevel-1))
	}
	g.keys, g.density = pick(g, keySets...), pick(g, 0.15, 0.3, 0.5, 0.8)
	g.strays, g.extremes = pick(g, 0, 0, 0.05, 0.3), pick(g, 0, 0, 0, 0.05)
	consumers := g.chance(0.8)
	g.receipts = g.setup.level >= 5 && seed%3 == 0
	for _, spec := range table.Specs() {
		if spec.Parse != nil && (consumers || !strings.Contains(spec.Args, "group")) {
			g.commands = append(g.commands, slices.Repeat([]*command.Spec{spec}, g.weight(spec, consumers))...)
		}
	}
	g.kinds = append(slices.Repeat([]string{plain}, 50), wait, wait, wait)
	for _, kind := range []string{multi, script, wait, stall, jump, restart, snapshot} {
		g.kinds = append(g.kinds, slices.Repeat([]string{kind}, pick(g, 0, 0, 1, 5))...)
	}
	g.kinds = append(g.kinds, pick(g, plain, plain, use), pick(g, plain, plain, upgrade))
	return g
}

// weight draws how often a run uses a command. A run without consumers has room for more others.
func (g *generator) weight(spec *command.Spec, consumers bool) int {
	share, weight := 0.03, 1
	switch writes := spec.Flags&command.Write != 0; {
	case writes && spec.Group == "stream":
		share, weight = 0.3, pick(g, 2, 6, 12)
	case writes && spec.Group == "generic":
		share, weight = 0.25, pick(g, 1, 4, 8)
	case spec.Group == "stream", spec.Group == "generic":
		share = 0.15
	}
	if !g.chance(share) && (consumers || !g.chance(share)) {
		weight = 0
	}
	if g.receipts && spec.Name == "xdelivery" {
		weight += 24
	}
	return staples[spec.Name] + weight
}

func (g *generator) chance(p float64) bool { return g.Float64() < p }

func pick[T any](g *generator, list ...T) T { return list[g.IntN(len(list))] }

// favor picks from a list. For each topic, a run mostly picks the same.
func favor[T any](g *generator, topic string, list ...T) T {
	if _, ok := g.favorites[topic]; !ok {
		g.favorites[topic] = g.Int()
	}
	if g.favorites[topic]>>20%4 == 0 || g.chance(0.7) {
		return list[g.favorites[topic]%len(list)]
	}
	return pick(g, list...)
}

const hourMS = 3_600_000

func (g *generator) step() step {
	s := step{kind: pick(g, g.kinds...)}
	switch s.kind {
	case plain:
		s.commands = [][]string{g.command()}
	case script:
		s.n = pick[int64](g, 0, 1, 1, 9)
		fallthrough
	case multi:
		for range 1 + g.IntN(4) {
			s.commands = append(s.commands, g.command())
		}
	case use:
		s.n = g.Int64N(2)
	case wait:
		s.n = pick[int64](g, 1, 50, 100, 300, 1100)
	case stall, restart:
		s.n = favor[int64](g, s.kind, 1, 60, 300, 1100, 5000, hourMS)
	case jump:
		s.n = favor[int64](g, s.kind, -hourMS, -2000, -100, 100, 2000, hourMS)
	}
	return s
}

// command draws a command, mostly one that has something to work on. The grammar allows more than
// the parser does, so it tries a few times.
func (g *generator) command() []string {
	spec := pick(g, g.commands...)
	for len(g.subjects(spec)) == 0 && g.chance(0.9) {
		spec = pick(g, g.commands...)
	}
	if other := pick(g, table.Specs()...); other.Parse != nil && g.chance(g.strays) {
		spec = other
	}
	for {
		d := g.newDraft(spec)
		d.addAll(grammars()[spec.Name])
		if g.chance(0.1) || parses(spec, d.words) {
			return d.words
		}
	}
}

func parses(spec *command.Spec, args []string) (ok bool) {
	found := catch(func() {
		op := new(machine.Op)
		if spec.ArityOK(len(args)) {
			_, err := spec.Parse(toBytes(args), op)
			ok = err == nil && op.Err == nil
		}
	})
	return ok || found != nil // the server will panic too, and that gives a transcript
}

// draft is a command that is being drawn.
type draft struct {
	*generator
	subject
	spec   *command.Spec
	words  []string
	length int  // of each list in the command
	keyed  bool // the command has its first key
}

func (g *generator) newDraft(spec *command.Spec) *draft {
	words := strings.Split(strings.ToUpper(spec.Name), "|")
	return &draft{generator: g, subject: g.subjectOf(spec), spec: spec, words: words, length: pick(g, 1, 1, 1, 2)}
}

func (d *draft) addAll(list []argument) {
	for _, a := range list {
		if !a.optional || d.wants(a) {
			d.add(a)
		}
	}
}

// wants reports whether the command gets an optional argument.
func (d *draft) wants(a argument) bool {
	topic, density := d.spec.Name+a.token+a.name, d.density*0.6
	if (a.token == "NOCASE" || a.token == "WITHERRORS") && slices.Contains(d.words, "TEXT") {
		return d.chance(0.7) // they need TEXT
	}
	if a.token == "BYCAUSE" {
		return slices.Contains(d.words, "ERROR") && d.chance(0.4)
	}
	if a.token == "WITHRECEIPTS" || a.token == "RECEIPT" {
		return d.chance(0.005) || d.receipts && d.chance(0.8)
	}
	if a.kind == "key" {
		density = 0.6 // it ties two streams together
	}
	if o, ok := d.option(a); ok {
		topic = a.token
		density = d.density
		if max(o.Row().Since, 2) > d.run.node.level {
			return d.chance(0.005)
		}
	}
	if _, ok := d.odds[topic]; !ok {
		d.odds[topic] = 0
		if d.chance(density) {
			d.odds[topic] = pick(d.generator, 0.2, 0.7)
		}
	}
	return d.chance(d.odds[topic]) || a.token == "MKSTREAM" && d.chance(0.8)
}

// option returns the row of the option table that an argument stands for.
func (d *draft) option(a argument) (policy.Option, bool) {
	o, ok := policy.Find([]byte(a.token))
	return o, ok && o.Row().Value() == a.name
}

// addOptions adds the options of a policy, which its grammar does not list.
func (d *draft) addOptions() {
	for _, o := range policy.Options(pick(d.generator, policy.OfStreams, policy.OfGroups, policy.OfStreams|policy.OfGroups)) {
		if a := (argument{name: o.Row().Value(), token: o.String()}); d.wants(a) {
			d.add(a)
		}
	}
}

func (d *draft) add(a argument) {
	if a.token != "" {
		d.words = append(d.words, a.token)
	}
	if d.spec.Group == "stream" && a.name == "field-block" {
		d.words = append(d.words, d.fields()...)
		return
	}
	if a.name == "option-block" {
		d.addOptions()
		return
	}
	for i := 0; i == 0 || a.multiple && i < d.length; i++ {
		switch a.kind {
		case "pure-token":
		case "oneof":
			d.add(favor(d.generator, a.name, a.parts...))
		case "block":
			d.addAll(a.parts)
		default:
			d.words = append(d.words, d.value(a))
		}
	}
}
