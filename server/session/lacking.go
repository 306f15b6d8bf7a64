package session

import (
	"github.com/streamd/streamd/policy"
	"github.com/streamd/streamd/server/machine"
)

// LogLacking logs that after op, an option is set but a second option that it depends on is not. It
// may be called from any goroutine.
func (n *Node) LogLacking(op *machine.Op, l policy.Lack) {
	fields := []any{"key", n.Settings.ForLog(string(op.Key))}
	switch {
	case op.Kind == machine.XPolicySet:
		fields[0] = "policy"
	case len(op.Group) > 0:
		fields = append(fields, "group", n.Settings.ForLog(string(op.Group)))
	}
	n.Logger.Warn("an option needs another one", append(fields, "option", l.Option.String(), "missing", l.Need.String(), "reason", l.String())...)
}
