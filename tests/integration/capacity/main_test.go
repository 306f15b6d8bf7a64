// Package capacity tests servers at their memory limit, and backlogs that live on disk.
package capacity

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
