// Package backups tests backups, point-in-time recovery and the manual's disaster recovery.
package backups

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
