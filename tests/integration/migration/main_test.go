// Package migration tests the ways from a real Redis to streamd, and back.
package migration

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
