// Package clusters tests clusters of real processes: failover, forwarding, Sentinel, zones and
// splits.
package clusters

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
