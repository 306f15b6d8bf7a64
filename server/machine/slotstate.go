package machine

import (
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
)

// slottedVersion is the first version of snapshots that has a slotState.
const slottedVersion = 7

// slotState is the part of the state that decides which commands a shard may accept. The executor
// enforces it. It is not part of the digest.
type slotState struct {
	rules bool
	own   slots.Set // nil without rules
}

// Slots returns the slots that the last split has left to this shard. It returns nil if the shard
// took part in no split, and so has the slots that it began with.
func (m *Machine) Slots() slots.Set { return m.slots.own }

// SlotRules reports whether SetSlotRules or a split has turned the slot rules on.
func (m *Machine) SlotRules() bool { return m.slots.rules }

// SlotRulesOp makes op turn the slot rules on or off.
func SlotRulesOp(op *Op, on bool) {
	op.Kind = SetSlotRules
	op.Flags = 0
	if on {
		op.Flags = SlotRulesOn
	}
}

func (m *Machine) applySlotRules(op *Op, w *resp.Writer) Result {
	on := op.Flags&SlotRulesOn != 0
	if !on && m.slots.own != nil {
		return Refuse(w, resp.Error("ERR slot rules cannot be turned off after a split"))
	}
	w.OK()
	if on == m.slots.rules {
		return 0
	}
	m.slots.rules = on
	return Changed
}

func (in *snapshotReader) slotState() slotState {
	own, err := slots.Parse(string(in.bytes()))
	if err != nil {
		in.fail(badSnapshot("%v", err))
	}
	return slotState{rules: true, own: own}
}
