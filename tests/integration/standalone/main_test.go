// Package standalone tests one server process: its start, kill -9 under load, failing disks,
// hostile clients, users and TLS.
package standalone

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
