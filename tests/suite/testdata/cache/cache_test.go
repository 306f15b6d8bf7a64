// Package cache is the input of TestDisableTestCache.
package cache

import (
	"os"
	"slices"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

func TestMain(m *testing.M) {
	if slices.Contains(os.Args, "-test.run=InMain") {
		suite.DisableTestCache()
	}
	m.Run()
}

func TestCached(*testing.T) {}

func TestInMain(*testing.T) {}

func TestInTest(*testing.T) { suite.DisableTestCache() }
