package executor

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

const (
	// At most maxAuditLines lines of each kind are logged within auditWithin. Changes and refusals
	// are counted separately: anybody can provoke refusals, and their lines must neither fill the
	// disk nor keep changes out of the log.
	auditWithin   = time.Minute
	maxAuditLines = 100
	// auditWord is the maximum number of bytes that a log line shows of one argument. auditText is
	// the approximate limit for the whole command, and for its answer.
	auditWord = 64
	auditText = 512
)

// audit writes log lines about security, at a limited rate. They report changes of settings that
// protect the server, erasures, exports of all data, and refused attempts.
type audit struct {
	node  *session.Node
	table *command.Table
	clock *batchClock

	changes, exports, refusals auditBudget
}

// auditBudget counts the lines of one kind that may still be logged.
type auditBudget struct {
	until   time.Duration // uptime at which the count starts again
	lines   int
	omitted int
}

// take reports whether a line may be logged, and how many were left out before it. last is true if
// this line uses up the budget.
func (b *auditBudget) take(uptime time.Duration) (ok, last bool, omitted int) {
	if uptime >= b.until {
		omitted = b.omitted
		*b = auditBudget{until: uptime + auditWithin}
	}
	if b.lines == maxAuditLines {
		b.omitted++
		return false, false, 0
	}
	b.lines++
	return true, b.lines == maxAuditLines, omitted
}

// record logs the current command if it concerns security and has made a change, exported data
// or been refused. Work that goes on in the background is logged when it begins.
func (a *audit) record(c *call, refused bool) {
	told := a.auditOf(c.spec, c.args)
	budget, level, message := &a.changes, slog.LevelInfo, "security: changed"
	switch {
	case told == nil:
		return
	case refused:
		budget, level, message = &a.refusals, slog.LevelWarn, "security: refused"
	case told.Exports != nil && told.Exports(c.args):
		budget, message = &a.exports, "security: export"
	case told.Changes == nil || !told.Changes(c.args):
		return
	}
	ok, last, omitted := budget.take(a.clock.uptime)
	if !ok {
		return
	}
	s, st := c.s, a.node.Settings
	fields := []any{
		"command", auditLine(told, c.args, st.HidesUserData()),
		"user", st.ForLog(s.User), "addr", s.Conn.RemoteAddr(), "client", s.ID,
	}
	if s.Name != "" {
		fields = append(fields, "name", st.ForLog(s.Name))
	}
	if refused {
		answer := cutText(string(s.W.LastError), auditText)
		if st.HidesUserData() { // the text may repeat a part of the command
			answer, _, _ = strings.Cut(answer, " ")
		}
		fields = append(fields, "answer", answer)
	}
	if omitted > 0 {
		fields = append(fields, "left_out_before", omitted)
	}
	if last {
		fields = append(fields, "then", "further ones are left out for up to a minute")
	}
	a.node.Logger.Log(context.Background(), level, message, fields...)
}

// auditOf returns the rules for showing a command in the log, or nil if the command is not logged.
// spec is nil for a command that does not exist.
func (a *audit) auditOf(spec *command.Spec, args [][]byte) *command.Audit {
	switch {
	case spec == nil:
		if spec = a.table.Lookup(args[0]); spec == nil {
			if resp.Is(args[0], "PSYNC") { // Redis would send all its data
				return &command.Audit{}
			}
			return nil
		}
	case spec.Audit == nil && spec.Parent != nil:
		spec = spec.Parent
	}
	return spec.Audit
}

// auditLine returns a command without its secrets. It also hides arguments that may be secrets: in
// a mistyped command a password may follow an unknown word. With hideNames, a line shows only the
// command and its subcommand, unless the command contains no names (CONFIG).
func auditLine(told *command.Audit, args [][]byte, hideNames bool) string {
	var b strings.Builder
	for i, word := range args {
		if b.Len() > auditText {
			b.WriteString(" …")
			break
		}
		if i > 0 {
			b.WriteByte(' ')
		}
		if (i <= 2 || told.Plain != nil && told.Plain(args, i)) && (i < 2 || !hideNames || told.NoNames) {
			b.WriteString(cutText(string(word[:min(len(word), auditWord+1)]), auditWord))
		} else {
			b.WriteString("(redacted)")
		}
	}
	return b.String()
}

// cutText returns the beginning of a long text.
func cutText(text string, limit int) string {
	if len(text) > limit {
		return text[:limit] + "…"
	}
	return text
}
