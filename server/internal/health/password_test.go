package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/settings"
)

// noCommands is enough for users without rules on commands.
type noCommands struct{ acl.Vocabulary }

func (noCommands) CommandIDs(string) ([]int, bool) { return nil, true }

func TestOverriddenPassword(t *testing.T) {
	for _, c := range []struct {
		requirepass, rules, finding string
		settable                    bool // by CONFIG SET, which must not leave another password valid
	}{
		{"secret2", "on >secret1", "has another password", false},
		{"secret2", "on nopass", "needs no password", false},
		{"secret2", "on >secret1 >secret2", "", false},
		{"secret2", "on >secret2", "", true},
		{"secret2", "off", "", false},
		{"", "on >secret1", "", false},
	} {
		n := nodeWith(t, func(*rig) {}, settings.Pair{Name: "requirepass", Value: c.requirepass})
		n.TakeUsers(facts.Users{Revision: 1, Lines: []string{"default " + c.rules}})
		list := Findings(n)
		text := fmt.Sprint(list)
		if (len(list) == 0) != (c.finding == "") || !strings.Contains(text, c.finding) || strings.Contains(text, "secret") {
			t.Errorf("%+v: %s", c, text)
		}
		if err := n.PasswordChanged(); (err == nil) != c.settable {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestProtectedModeMattersWithoutPassword(t *testing.T) {
	other := func(r *rig) { r.Nodes[1].Report.Settings = map[string]string{"protected-mode": "no"} }
	if text := fmt.Sprint(Findings(nodeWith(t, other))); !strings.Contains(text, "protected-mode is yes on a; no on b") {
		t.Errorf("without a password: %s", text)
	}
	if list := Findings(nodeWith(t, other, settings.Pair{Name: "requirepass", Value: "secret"})); len(list) > 0 {
		t.Errorf("with a password: %s", list)
	}
}
