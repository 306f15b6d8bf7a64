// Package tools tests the shell, the console, the demo and the benchmarks, and follows the README
// and the tutorial.
package tools

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
