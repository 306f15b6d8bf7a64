package capacity

import (
	"math/rand/v2"
	"strconv"
	"strings"
)

// maxDrawnItems bounds the items of a fill or a pile, and with them the time that a seed takes.
const maxDrawnItems = 1_500_000

// programDraw draws a clientProgram.
type programDraw struct {
	*rand.Rand
	clientProgram
	kind  dataKind
	text  string // of each item
	items int    // in the fill
	next  int    // the first number that no addition has used
}

func drawProgram(seed uint64) clientProgram {
	d := &programDraw{Rand: rand.New(rand.NewPCG(seed, 7))}
	d.containerMiB = drawFrom(d.Rand, 128, 128, 256)
	d.onDisk = d.IntN(2) == 0
	d.drawFill()
	for range drawFrom(d.Rand, 1, 1, 2) {
		draw := drawFrom(d.Rand, d.script, d.script, d.transaction, d.transaction, d.pile, d.pile, d.pile, d.timers)
		d.steps = append(d.steps, draw())
	}
	return d.clientProgram
}

// itemsIn returns how many items of a size take one of the percentages of the container.
func (d *programDraw) itemsIn(itemBytes int, percents ...int) int {
	bytes := d.containerMiB << 20 / 100 * drawFrom(d.Rand, percents...)
	return min(max(bytes/itemBytes, 1), maxDrawnItems)
}

// drawFill draws the data. The largest share is more than fits, so that the server is full.
func (d *programDraw) drawFill() {
	d.kind = drawFrom(d.Rand, dataKinds...)
	d.text = textOf(drawFrom(d.Rand, d.kind.textBytes...))
	d.items = d.itemsIn(d.kind.itemBytes+len(d.text), 5, 25, 40, 55, 120)
	d.next = 1 // no entry has the id 0
	if d.kind.setup != "" {
		d.steps = append(d.steps, repeated{command: d.kind.setup})
	}
	d.steps = append(d.steps, d.addition(d.items, 1))
}

// batched returns a command for about count items, in batches if it has brackets.
func (d *programDraw) batched(command, text string, count int) repeated {
	c := repeated{command: command, text: text, first: 1}
	if strings.Contains(command, "[") {
		c.width = min(1000, 1+200_000/len(text))
	}
	return c.covering(count)
}

// addition returns a command that adds count new items in each of its rounds.
func (d *programDraw) addition(count, rounds int) repeated {
	c := d.batched(d.kind.add, d.text, count)
	c.first = d.next
	d.next += c.count() * rounds
	return c
}

// part draws a command of a script or transaction. It works on one large thing or on very many
// small ones.
func (d *programDraw) part() repeated {
	count := max(d.items*drawFrom(d.Rand, 1, 10, 50, 100)/100, 1)
	list := drawFrom(d.Rand, d.kind.readAll, d.kind.readEach, d.kind.removeAll, d.kind.removeEach, "")
	if list == "" {
		return d.addition(count, 1)
	}
	command := drawFrom(d.Rand, strings.Split(list, ", ")...)
	c := d.batched(strings.ReplaceAll(command, "<many>", strconv.Itoa(count)), d.text, count)
	if list == d.kind.readAll || list == d.kind.removeAll {
		c.times = 1
	}
	// A critical server refuses new pending entries and consumers, also in a transaction.
	growsGroup := strings.HasPrefix(command, "XREADGROUP") || strings.HasPrefix(command, "XGROUP")
	c.mayFail = list == d.kind.readAll || list == d.kind.readEach || growsGroup
	return c
}

// parts draws several commands, or a sliding window: a small removal and then additions.
func (d *programDraw) parts() (parts []repeated, rounds int) {
	if d.IntN(4) == 0 {
		rounds = drawFrom(d.Rand, 1, 20, 500)
		removal := d.batched(strings.Split(d.kind.removeEach, ", ")[0], d.text, 1)
		count := max(d.itemsIn(d.kind.itemBytes+len(d.text), 10, 40, 100)/rounds, 1)
		return []repeated{removal, d.addition(count, rounds)}, rounds
	}
	for range 1 + d.IntN(4) {
		parts = append(parts, d.part())
	}
	return parts, 1
}

func (d *programDraw) script() programStep {
	if d.kind.sweep != "" && d.IntN(5) == 0 {
		return scriptOf(repeated{lua: d.kind.sweep})
	}
	parts, rounds := d.parts()
	return scriptStep{parts: parts, rounds: rounds, returns: d.IntN(3) == 0}
}

func (d *programDraw) transaction() programStep {
	parts, rounds := d.parts()
	return transactionStep{parts: parts, rounds: rounds, counted: d.IntN(2) == 0}
}

func (d *programDraw) timers() programStep {
	return timersStep{
		timerKind:    drawFrom(d.Rand, timerKinds...),
		streams:      d.containerMiB * drawFrom(d.Rand, 15, 40, 100),
		messages:     drawFrom(d.Rand, 1, 8),
		messageBytes: drawFrom(d.Rand, 100, 4000),
	}
}

func (d *programDraw) pile() programStep {
	kind := drawFrom(d.Rand, pileKinds...)
	text := textOf(drawFrom(d.Rand, kind.textBytes...))
	return kind.step(text, d.itemsIn(kind.itemBytes+len(text), 10, 40, 120), drawFrom(d.Rand, 1, 30, 1000))
}

// step returns a step in which some clients share the items. If each can have only one item, there
// are as many clients as items.
func (k pileKind) step(text string, items, clients int) programStep {
	const maxClients, maxWidth = 4000, 100_000
	part := repeated{command: k.command, text: text}
	hasBrackets := strings.Contains(k.command, "[")
	switch {
	case k.single && hasBrackets:
		clients = min(max(clients, items/maxWidth), items)
		part.width = items / clients
	case k.single:
		clients = min(items, maxClients)
	default:
		clients = min(clients, items)
		if hasBrackets {
			part.width = 100
		}
		part = part.covering(items / clients)
	}
	if k.waits {
		return waitersStep{clients: clients, opening: k.opening, part: part, unfinished: k.unfinished}
	}
	return clientsStep{clients: clients, opening: k.opening, part: part, closing: k.closing}
}

// program returns a fixed program that piles up more of this state than an empty server can hold.
func (k pileKind) program() clientProgram {
	const containerMiB = 128
	text := textOf(k.textBytes[len(k.textBytes)-1])
	items := containerMiB << 20 * 6 / 5 / (k.itemBytes + len(text))
	return clientProgram{containerMiB: containerMiB, steps: []programStep{k.step(text, items, 30)}}
}
