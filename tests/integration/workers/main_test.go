// Package workers tests `streamd work`, our libraries for Go, Python and Node, and their examples.
package workers

import (
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) {
	logging.Disable() // go-redis would log each attempt to reach a server that a test has killed
	kit.Main(m)
}
