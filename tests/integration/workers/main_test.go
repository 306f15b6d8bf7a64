// Package workers tests `streamd work`, our libraries for Go, Python and Node, and their examples.
package workers

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
