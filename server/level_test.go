package server

import (
	"testing"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/machine"
)

// TestFeatureLevel: cluster.FeatureLevel is not below the level of any op. It must be raised for
// each op or option that older releases do not understand, or no cluster would ever accept it.
func TestFeatureLevel(t *testing.T) {
	if machine.NewestLevel > cluster.FeatureLevel {
		t.Errorf("there are ops of feature level %d, and cluster.FeatureLevel is %d: "+
			"raise it, and say in docs/internals/format/cluster.md what the level brings",
			machine.NewestLevel, cluster.FeatureLevel)
	}
}
