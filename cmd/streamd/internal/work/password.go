package work

import (
	"net/url"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server/settings"
)

// WithoutPasswords returns an environment without the variables that have passwords of a server.
// STREAMD_URL loses only its login, or tools that a program calls would turn to another server.
func WithoutPasswords(environment []string) []string {
	kept := []string{} // for package exec, nil means all variables
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		setting, isSetting := strings.CutPrefix(name, settings.EnvPrefix)
		switch {
		case name == connect.URLVariable && strings.Contains(value, "@"):
			if u, err := url.Parse(value); err == nil && u.User != nil {
				u.User = nil
				kept = append(kept, name+"="+u.String())
			}
		case name == connect.URLVariable && connect.PasswordAt(value) >= 0:
			kept = append(kept, name+"="+connect.HidePasswords(value, []string{value}))
		case name == "REDISCLI_AUTH":
		case isSetting && settings.IsSecret(strings.ToLower(strings.ReplaceAll(setting, "_", "-"))):
		default:
			kept = append(kept, variable)
		}
	}
	return kept
}
