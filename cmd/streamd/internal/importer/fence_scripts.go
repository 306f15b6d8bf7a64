package importer

import (
	"encoding/hex"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server/admin"
)

// fenceRecord is a disabled user that records which commands the fence has taken from which users,
// so that a later run can give them back. Its key patterns are COMMAND:USER, with the user's name
// in hexadecimal digits.
const fenceRecord = "streamd-fence"

// scriptsPassFence reports whether scripts can write to a server in spite of fenceSetting. Redis
// checks the setting in scripts since 6.0.17 and 6.2.7.
func scriptsPassFence(info map[string]string) bool {
	return olderThan(info, 6, 0, 17) || !olderThan(info, 6, 2) && olderThan(info, 6, 2, 7)
}

// runsScripts reports whether clients of n may have run scripts.
func runsScripts(n *connect.Conn) bool {
	used, err := askInfo(n, "commandstats")
	return err != nil || used["cmdstat_eval"] != "" || used["cmdstat_evalsha"] != ""
}

// planScripts adds the steps that take EVAL and EVALSHA from all users.
func (f *fence) planScripts() error {
	table := admin.NewTable()
	users, err := listUsers(f.at.Nodes[0], table, f.info)
	if err != nil {
		return err
	}
	record, denials := []string{"ACL", "SETUSER", fenceRecord}, []fenceStep{}
	for _, u := range users {
		for _, command := range []string{"eval", "evalsha"} {
			if id, _ := table.CommandID([]byte(command)); u.rules != nil && u.rules.MayRun(id) {
				record = append(record, "~"+command+":"+hex.EncodeToString([]byte(u.name)))
				denials = append(denials, fenceStep{
					[]string{"ACL", "SETUSER", u.name, "-" + command},
					[]string{"ACL", "SETUSER", u.name, "+" + command},
				})
			}
		}
	}
	if len(denials) > 0 {
		f.steps = append(append(f.steps, fenceStep{record, []string{"ACL", "DELUSER", fenceRecord}}), denials...)
	}
	return nil
}

// allowScripts gives back the commands that fenceRecord names.
func (f *fence) allowScripts() error {
	v, err := f.at.ask("ACL", "LIST")
	if err != nil {
		return err
	}
	for _, line := range v.Elems {
		rules, found := strings.CutPrefix(string(line.Text), "user "+fenceRecord+" ")
		if !found {
			continue
		}
		for rule := range strings.FieldsSeq(rules) {
			command, digits, _ := strings.Cut(rule, ":")
			if name, err := hex.DecodeString(digits); err == nil && (command == "~eval" || command == "~evalsha") {
				if _, err := f.at.ask("ACL", "SETUSER", string(name), "+"+command[1:]); err != nil {
					return err
				}
			}
		}
		_, err = f.at.ask("ACL", "DELUSER", fenceRecord)
	}
	return err
}
