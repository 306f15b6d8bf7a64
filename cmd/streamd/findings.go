package main

import (
	"errors"
	"fmt"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/admin"
)

// findingsError is the failure of `status --check`.
type findingsError struct{ count int }

func (e findingsError) Error() string { return fmt.Sprintf("findings: %d", e.count) }

// checkFindings returns the result of `status --check`. list is nil for a server without checks.
func checkFindings(list []facts.Finding) error {
	switch {
	case list == nil:
		return errors.New("this server has no health checks: --check needs streamd 0.5.0 or later")
	case len(list) > 0:
		return findingsError{len(list)}
	}
	return nil
}

// findings adds the results of the health checks. list is nil for a server without checks.
func (t *clusterTable) findings(list []facts.Finding) {
	if list != nil && len(list) == 0 {
		t.Row("checks", "no findings")
	}
	for _, f := range list {
		t.Row("finding", f.String())
		t.Row("", "what to do: "+f.Advice)
	}
}

func (t *clusterTable) notices(list []facts.Finding) {
	for _, n := range list {
		t.Row(n.Check, n.String())
		t.Row("", "what to do: "+n.Advice)
	}
}

func survivalText(s *admin.ClusterStatusSurvives) string {
	text := fmt.Sprintf("the loss of any %d nodes", s.Nodes)
	switch s.Nodes {
	case 0:
		return "no further loss for certain"
	case 1:
		text = "the loss of any node"
	}
	if s.Zone {
		text += ", or of any zone"
	}
	return text
}
