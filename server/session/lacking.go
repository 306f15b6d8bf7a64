package session

import (
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
)

// LogLacking logs that after op, an option is set but a second option that it depends on is not. It
// may be called from any goroutine.
func (n *Node) LogLacking(op *machine.Op, l policy.Lack) {
	n.Logger.Warn("an option needs another one",
		append(n.logAttrsOf(op), "option", l.Option.String(), "missing", l.Need.String(), "reason", l.String())...)
}

// LogWarning logs a warning about a setting of op. It may be called from any goroutine.
func (n *Node) LogWarning(op *machine.Op, x policy.Warning) {
	n.Logger.Warn("an option may not work as intended",
		append(n.logAttrsOf(op), "reason", n.Settings.ForLog(x.Text))...)
}

// logAttrsOf returns the attributes that name the policy, stream or group of op in the log.
func (n *Node) logAttrsOf(op *machine.Op) []any {
	fields := []any{"key", n.Settings.ForLog(string(op.Key))}
	switch {
	case op.Kind == machine.XPolicySet:
		fields[0] = "policy"
	case len(op.Group) > 0 && (op.Kind == machine.XGroupCreate || op.Kind == machine.XGroupCfgSet):
		fields = append(fields, "group", n.Settings.ForLog(string(op.Group)))
	}
	return fields
}
