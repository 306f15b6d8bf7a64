package streams

import "github.com/streamd/streamd/server/machine"

// maxSizeLimit is the largest MAXSIZE. It equals the number of bytes of long replies that the event
// loop writes in one round.
const maxSizeLimit = 256 << 10

func boundRead(op *machine.Op) {
	op.N[machine.ReadMaxBytes] = min(op.N[machine.ReadMaxBytes], maxSizeLimit)
}

// boundWokenRead limits an XREADGROUP that has waited and would now get very many entries.
func boundWokenRead(m *machine.Machine, op *machine.Op) {
	count := &op.N[machine.ReadMaxCount]
	if manyDelivered(m, op, machine.MostAtOnce) && (*count <= 0 || *count > machine.MostAtOnce) {
		*count = machine.MostAtOnce
	}
}

// boundAutoClaim limits COUNT to one piece, because XAUTOCLAIM looks at ten times as many entries.
func boundAutoClaim(op *machine.Op) {
	op.N[machine.AutoClaimCount] = min(op.N[machine.AutoClaimCount], machine.PieceSize)
}
