package admin

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/settings"
)

// auditWord is the length up to which an argument is examined. A longer argument cannot be the name
// of a setting or of a rule.
const auditWord = 64

func wordOf(arg []byte) string { return string(arg[:min(len(arg), auditWord)]) }

// helloSecrets hides the user and password of HELLO.
func helloSecrets(args [][]byte, hide func(at int)) {
	for i := 2; i+2 < len(args); i++ {
		if resp.Is(args[i], "AUTH") {
			hide(i + 1)
			hide(i + 2)
			i += 2
		}
	}
}

// configSecrets hides the values of secret settings.
func configSecrets(args [][]byte, hide func(at int)) {
	for i := 2; i+1 < len(args); i += 2 {
		if settings.IsSecret(string(args[i])) {
			hide(i + 1)
		}
	}
}

// changesProtection reports whether CONFIG SET names a setting that protects the server.
func changesProtection(args [][]byte) bool {
	for i := 2; i < len(args); i += 2 {
		if settings.Guards(wordOf(args[i])) {
			return true
		}
	}
	return false
}

// plainSetting reports whether an argument of CONFIG SET is a name, or the value of a setting that
// is not secret.
func plainSetting(args [][]byte, at int) bool {
	return at%2 == 0 || settings.Tellable(wordOf(args[at-1]))
}

// changesUsers is the audit of the commands that change users or their rules.
var changesUsers = &command.Audit{Changes: func([][]byte) bool { return true }, Plain: plainRule}

// The audits of the commands that erase traces, and of those that decide which nodes get the data.
var (
	auditPurge  = &command.Audit{Changes: func([][]byte) bool { return true }}
	auditACLLog = &command.Audit{
		Changes: func(args [][]byte) bool { return len(args) > 2 && resp.Is(args[2], "RESET") },
		NoNames: true,
	}
	auditMembers = &command.Audit{
		Changes: func([][]byte) bool { return true },
		Plain:   func([][]byte, int) bool { return true },
	}
)

// The audits of the commands that give out all data. A backup is logged when it begins, and not for
// each piece. All other subcommands of XBACKUP change the target.
var (
	auditSync = &command.Audit{Exports: func([][]byte) bool { return true }}

	auditBackup = &command.Audit{
		Exports: func(args [][]byte) bool { return resp.Is(args[1], "BEGIN") },
		Changes: func(args [][]byte) bool { return !resp.Is(args[1], "READ") && !resp.Is(args[1], "END") },
		NoNames: true,
	}

	auditClusterBackup = &command.Audit{
		Exports: func(args [][]byte) bool { return resp.Is(args[2], "BEGIN") }, NoNames: true,
	}
)

// plainWords are rules that are whole words and cannot be passwords.
var plainWords = []string{"on", "off", "nopass", "resetpass", "reset", "allkeys", "allchannels", "allcommands", "nocommands"}

// plainRule reports whether an argument of an ACL command is the name of a user, or a rule that
// cannot be a password.
func plainRule(args [][]byte, at int) bool {
	word := wordOf(args[at])
	if strings.ContainsAny(word, "><#!") {
		return false
	}
	return resp.Is(args[1], "DELUSER") || strings.ContainsAny(word[:min(len(word), 1)], "+-~%&(") ||
		slices.Contains(plainWords, strings.ToLower(word))
}
