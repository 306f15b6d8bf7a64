package command

import (
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// ResolveRelative turns the relative expiry of op into an absolute one, by the time the sequencer stamped it with. name is
// the command's, for the error.
func ResolveRelative(op *machine.Op, name string) error {
	if op.Flags&machine.Relative == 0 {
		return nil
	}
	last := int64(math.MaxInt64)
	keyFirst := op.Kind == machine.HashExpire || op.Kind == machine.SExpire
	if keyFirst || op.Kind == machine.HashSet || op.Kind == machine.SAddEx {
		last = machine.MaxFieldDeadlineMS
	}
	if op.N[machine.DeadlineMS] > 0 && op.N[machine.DeadlineMS] > last-op.AtMS {
		if op.Kind != machine.GetEx && !keyFirst {
			return invalidExpire(name)
		}
		op.Err = invalidExpire(name) // GETEX, HEXPIRE, HGETEX and SEXPIRE look at the key first
		op.Flags &^= machine.Relative
		return nil
	}
	op.N[machine.DeadlineMS] += op.AtMS
	op.Flags &^= machine.Relative
	return nil
}

func invalidExpire(name string) resp.Error {
	return resp.Error("ERR invalid expire time in '" + name + "' command")
}
