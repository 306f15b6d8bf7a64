// Package releases opens the data that each release wrote, and upgrades clusters of each release.
package releases

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
