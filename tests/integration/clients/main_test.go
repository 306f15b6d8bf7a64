// Package clients tests the clients and job libraries of other projects. It is a module of its own,
// so that streamd does not depend on them. Its go.work builds it with this checkout.
package clients

import (
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }
