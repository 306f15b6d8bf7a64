package executor_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/machine"
)

func TestBlockedReadersOfOneKey(t *testing.T) {
	for name, script := range map[string]string{
		"a group, in the order they came": `
			a: XGROUP CREATE s g $ MKSTREAM
			b: XREADGROUP GROUP g b BLOCK 0 COUNT 1 CLAIM 1000 STREAMS s >
			c: XREADGROUP GROUP g c BLOCK 0 COUNT 1 STREAMS s >
			d: XREADGROUP GROUP g d BLOCK 0 COUNT 1 CLAIM 2000 STREAMS s >
			e: XREADGROUP GROUP g e BLOCK 0 COUNT 1 STREAMS s >
			a: MULTI
			a: XADD s 1-0 f v
			a: XADD s 2-0 f v
			a: XADD s 3-0 f v
			a: EXEC
			b< *1[*2["s", *1[*4["1-0", *2["f", "v"], :0, :0]]]]
			c< *1[*2["s", *1[*2["2-0", *2["f", "v"]]]]]
			d< *1[*2["s", *1[*4["3-0", *2["f", "v"], :0, :0]]]]
			e<
			a: XADD s 4-0 f v
			e< *1[*2["s", *1[*2["4-0", *2["f", "v"]]]]]`,
		"who has left holds up nobody": `
			a: XGROUP CREATE s g $ MKSTREAM
			b: XREADGROUP GROUP g b BLOCK 50 STREAMS s >
			c: XREADGROUP GROUP g c BLOCK 0 STREAMS s t > >
			d: XREADGROUP GROUP g d BLOCK 0 STREAMS s >
			c< -NOGROUP No such key 't' or consumer group 'g' in XREADGROUP with GROUP option
			tick 60
			b< *-1
			a: XADD s 1-0 f v
			d< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]`,
		"entries that are overdue at once": `
			a: XGROUP CREATE s g $ MKSTREAM
			a: XADD s 1-0 f v
			a: XADD s 2-0 f v
			a: XADD s 3-0 f v
			a: XREADGROUP GROUP g a STREAMS s >
			b: XREADGROUP GROUP g b BLOCK 0 COUNT 1 CLAIM 1000 STREAMS s >
			c: XREADGROUP GROUP g c BLOCK 0 COUNT 1 CLAIM 1000 STREAMS s >
			d: XREADGROUP GROUP g d BLOCK 0 COUNT 1 CLAIM 500 STREAMS s >
			e: XREADGROUP GROUP g e BLOCK 0 COUNT 1 CLAIM 1000 STREAMS s >
			f: XREADGROUP GROUP g f BLOCK 0 COUNT 1 CLAIM 1000 STREAMS s >
			tick 500
			b<
			d< *1[*2["s", *1[*4["1-0", *2["f", "v"], :500, :1]]]]
			tick 500
			b< *1[*2["s", *1[*4["2-0", *2["f", "v"], :1000, :1]]]]
			c< *1[*2["s", *1[*4["3-0", *2["f", "v"], :1000, :1]]]]
			e<
			tick 500
			e< *1[*2["s", *1[*4["1-0", *2["f", "v"], :1000, :2]]]]
			f<`,
		"readers of ids ahead": `
			b: XREAD BLOCK 0 STREAMS s 5-0
			c: XREAD BLOCK 0 STREAMS s 1-0
			d: XREAD BLOCK 0 STREAMS s s 7-0 2-0
			e: XREAD BLOCK 0 STREAMS s $
			f: XREAD BLOCK 0 STREAMS s +
			a: XADD s 1-0 f v
			b<
			c<
			d<
			e< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]
			f< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]
			a: XADD s 3-0 f v
			b<
			c< *1[*2["s", *1[*2["3-0", *2["f", "v"]]]]]
			d< *1[*2["s", *1[*2["3-0", *2["f", "v"]]]]]
			a: XADD s 6-0 f v
			b< *1[*2["s", *1[*2["6-0", *2["f", "v"]]]]]`,
		"of several groups only the one that ends": `
			a: XGROUP CREATE s g $ MKSTREAM
			a: XGROUP CREATE s h $
			b: XREADGROUP GROUP g b BLOCK 0 STREAMS s >
			c: XREADGROUP GROUP g c BLOCK 0 STREAMS s >
			d: XREADGROUP GROUP h d BLOCK 0 STREAMS s >
			e: XREAD BLOCK 0 STREAMS s $
			a: XGROUP DESTROY s g
			b< -NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option
			c< -NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option
			d<
			a: DEL s
			d< -NOGROUP No such key 's' or consumer group 'h' in XREADGROUP with GROUP option
			e<
			a: XADD s 1-0 f v
			e< *1[*2["s", *1[*2["1-0", *2["f", "v"]]]]]`,
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.talk(script)
			r.checkReplay()
		})
	}
}

// Readers of different groups stand in different lines, here more than a queue searches one by one.
func TestManyLinesAtOneKey(t *testing.T) {
	const groups = 24
	var script strings.Builder
	for i := range groups {
		fmt.Fprintf(&script, "a: XGROUP CREATE s g%d $ MKSTREAM\n", i)
	}
	for i := range 2 * groups {
		fmt.Fprintf(&script, "c%d: XREADGROUP GROUP g%d c%[1]d BLOCK 0 STREAMS s >\n", i, i%groups)
	}
	for entry := range 2 {
		fmt.Fprintf(&script, "a: XADD s %d-1 f v\n", entry)
		for i := range groups {
			fmt.Fprintf(&script, `c%d< *1[*2["s", *1[*2["%d-1", *2["f", "v"]]]]]`+"\n", entry*groups+i, entry)
		}
	}
	r := newRig(t)
	r.talk(strings.TrimSpace(script.String()))
	r.checkReplay()
}

// TestNobodyWaitsForWhatIsThere: whatever happens to keys and waiters, no client waits for data
// that is there.
func TestNobodyWaitsForWhatIsThere(t *testing.T) {
	const clients = 40
	for seed := range uint64(2) {
		r := newRig(t)
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(words ...string) string { return words[random.IntN(len(words))] }
		key := func() string { return pick("x", "y", "z") }
		asked := map[string]string{}
		for step := range 1000 {
			name := fmt.Sprint("c", random.IntN(clients))
			for r.client(name).s.Blocks() {
				name = fmt.Sprint("c", random.IntN(2*clients))
			}
			var say string
			switch random.IntN(12) {
			case 0, 1, 2:
				say = fmt.Sprintf("XREADGROUP GROUP %s %s COUNT 1 BLOCK %s %s STREAMS %s %s > >",
					pick("g", "h"), name, pick("0", "0", "30"),
					pick("", "", "CLAIM 20", "CLAIM 50"), key(), key())
			case 3, 4:
				say = fmt.Sprintf("XREAD BLOCK %s STREAMS %s %s %d %d",
					pick("0", "30"), key(), key(), step/2+random.IntN(20), step/2+random.IntN(20))
			case 5:
				say = fmt.Sprintf("XGROUP %s %s %s",
					pick("DESTROY", "CREATE", "CREATE", "CREATE"), key(), pick("g 0 MKSTREAM", "h 0 MKSTREAM"))
			case 6:
				say = pick("DEL "+key(), "FLUSHALL", "SWAPDB 0 1", "RENAME x y", "SET x v", "XGROUP DESTROY x g")
				if random.IntN(4) > 0 {
					say = "PING"
				}
			case 7:
				say = fmt.Sprint("CLIENT UNBLOCK ", random.IntN(clients)+1)
			default:
				say = fmt.Sprintf("XADD %s %d f v", key(), step+1)
			}
			asked[name] = say
			r.say(name, say)
			r.tick(int64(random.IntN(2) * random.IntN(30)))
			for _, f := range r.order {
				f.heard()
			}
			for name, f := range r.clients {
				if f.s.Blocks() && r.servable(asked[name]) {
					t.Fatalf("seed %d, step %d: after %q %s still waits in %q", seed, step, say, name, asked[name])
				}
			}
		}
		r.checkReplay()
	}
}

var commands = admin.NewTable()

// servable reports whether a blocking command would be answered at once.
func (r *rig) servable(text string) bool {
	var args [][]byte
	for _, word := range strings.Fields(text) {
		args = append(args, []byte(word))
	}
	spec, err := commands.Find(args)
	if err != nil {
		r.t.Fatal(err)
	}
	var op machine.Op
	op.Reset()
	if _, err := spec.Parse(args, &op); err != nil {
		r.t.Fatal(err)
	}
	if op.Kind == machine.XRead { // XREAD goes on waiting at a key of another type
		for i := len(op.Args) - 1; i >= 0; i-- {
			if r.node.Machine.TypeAt(0, op.Args[i]) != "stream" {
				op.Args, op.IDs = append(op.Args[:i], op.Args[i+1:]...), append(op.IDs[:i], op.IDs[i+1:]...)
			}
		}
	}
	return r.node.Machine.Servable(&op, r.now.UnixMilli())
}

// BenchmarkBlockedGroup measures an XADD to a group with thousands of blocked readers. One of them
// gets the entry, acknowledges it and waits again.
func BenchmarkBlockedGroup(b *testing.B) {
	for _, waiting := range []int{1, 100, 10_000} {
		b.Run(fmt.Sprint("waiting=", waiting), func(b *testing.B) {
			r := newRig(b, "appendonly", "no")
			r.say("a", "XGROUP CREATE s g $ MKSTREAM")
			read := func(i int) {
				r.say(fmt.Sprint("c", i), "XREADGROUP GROUP g c NOACK BLOCK 0 STREAMS s >")
			}
			for i := range waiting {
				read(i)
			}
			r.order = r.order[:1] // the other clients need no settle
			add, adder, next := request(nil, "XADD", "s", "MAXLEN", "~", "1000", "*", "f", "v"), r.client("a"), 0
			for b.Loop() {
				adder.in = add
				r.locked(adder.execute)
				adder.s.W.Buf = adder.s.W.Buf[:0]
				r.client(fmt.Sprint("c", next)).s.W.Buf = nil
				read(next)
				next = (next + 1) % waiting
			}
		})
	}
}
