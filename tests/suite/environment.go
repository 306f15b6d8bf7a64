package suite

import (
	"os"
	"regexp"
	"strings"
)

// userVariable matches the variables that change what streamd, its tools or redis-cli do.
var userVariable = regexp.MustCompile(`^(STREAMD|REDISCLI|AWS|HELM_ROLLBACK|EXAMPLE)_|` +
	`^(GOGC|GOMEMLIMIT|NOTIFY_SOCKET|JOURNAL_STREAM|(RUNTIME|STATE)_DIRECTORY)$`)

// CleanEnvironment hides the user's settings and credentials from this process and from the
// programs that it starts. A package whose code reads them calls it from TestMain.
func CleanEnvironment() {
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if userVariable.MatchString(name) {
			_ = os.Unsetenv(name)
		}
	}
}
