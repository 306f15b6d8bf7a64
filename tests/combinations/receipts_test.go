package combinations

import (
	"regexp"
	"slices"
	"strings"

	"github.com/streamd/streamd/server/command"
)

// Receipts differ between the plays of a run. So a step has 0:1 for the newest receipt of its id,
// and 0:2 for the one before.
var receiptText = regexp.MustCompile(`^\d+:\d+$`)

// pendingEntry names an entry in a group.
type pendingEntry struct {
	dbKey
	group, id string
}

// receiptBook checks that no receipt works after its delivery has ended.
type receiptBook struct {
	issued map[string][]string     // by group and id, the oldest first
	valid  map[pendingEntry]string // the only receipt that may work; no item: unknown
}

// fill returns the commands with real receipts.
func (b *receiptBook) fill(commands [][]string) (filled [][]string) {
	for _, args := range commands {
		args = slices.Clone(args)
		for i := 5; i < len(args); i++ {
			if back, ok := strings.CutPrefix(args[i], "0:"); ok {
				id := args[i-1]
				if id == "RECEIPT" {
					id = args[4]
				}
				if list := b.issued[args[2]+id]; len(list) >= atoi(back) {
					args[i] = list[len(list)-atoi(back)]
				}
			}
		}
		filled = append(filled, args)
	}
	return filled
}

func (b *receiptBook) note(c call) {
	switch spec := specOf(c.args); {
	case spec == nil || c.reply.Err() != nil || spec.Flags&command.Write == 0:
	case spec.Group != "stream" || spec.Parent != nil && spec.Parent.Name == "ximport":
		clear(b.valid) // receipts move with their keys
	case spec.Name == "xreadgroup":
		b.noteRead(c)
	case spec.Name == "xackadd" && !c.reply.IsNull() && slices.Contains(c.args, "RECEIPT"):
		b.use(c, c.args[4], after(c.args, "RECEIPT"))
	case spec.Name == "xdelivery":
		for _, at := range accepted(c) {
			b.use(c, c.args[at], c.args[at+1])
		}
	}
}

func (b *receiptBook) noteRead(c call) {
	for _, part := range c.reply.Elems {
		for _, entry := range part.Elems[1].Elems {
			p := pendingEntry{dbKey{c.db, text(part.Elems[0])}, after(c.args, "GROUP"), text(entry.Elems[0])}
			if slices.Contains(c.args, "WITHRECEIPTS") {
				b.valid[p] = text(entry.Elems[len(entry.Elems)-1])
				b.issued[p.group+p.id] = append(b.issued[p.group+p.id], b.valid[p])
			} else if !entry.Elems[1].IsNull() && !slices.Contains(c.args, "NOACK") {
				b.valid[p] = ""
			}
		}
	}
}

// use enters a receipt that the server has accepted.
func (b *receiptBook) use(c call, id, receipt string) {
	p := pendingEntry{dbKey{c.db, c.args[1]}, c.args[2], id}
	if valid, known := b.valid[p]; known && valid != receipt || strings.HasPrefix(receipt, "0:") {
		fail("a stale receipt works", "%q, but the receipt of %s is %q", c.args, id, valid)
	}
	if c.args[3] != "EXTEND" {
		b.valid[p] = ""
	}
}

// accepted returns the positions of the ids for which an XDELIVERY has answered 1.
func accepted(c call) (positions []int) {
	for i, v := range c.reply.Elems {
		if number(v) == 1 {
			positions = append(positions, slices.Index(c.args, "IDS")+2+2*i)
		}
	}
	return positions
}
