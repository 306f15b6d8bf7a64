package suite

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// userVariable matches the variables that change what streamd, its tools or redis-cli do.
var userVariable = regexp.MustCompile(`^(STREAMD|REDISCLI|AWS|HELM_ROLLBACK|EXAMPLE)_|` +
	`^(GOGC|GOMEMLIMIT|NOTIFY_SOCKET|JOURNAL_STREAM|(RUNTIME|STATE)_DIRECTORY)$`)

// CleanEnvironment hides the user's settings and credentials from this process and from the
// programs that it starts. A package whose code reads them calls it from TestMain. If the
// test program starts itself, except must name those of these variables that tell the child its job.
func CleanEnvironment(except ...string) {
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if userVariable.MatchString(name) && !slices.Contains(except, name) {
			_ = os.Unsetenv(name)
		}
	}
}
