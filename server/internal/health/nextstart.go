package health

import (
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

func checkRestart(s *server, found report) {
	if f := s.NextStart.Failure; f.Problem != "" {
		found(f.Problem, f.Advice)
	}
}

// Notices returns the notices of all nodes. They have the form of findings, but fail no check.
func Notices(n *session.Node, nameUsers bool) (list []facts.Finding) {
	add := func(node string, notices []facts.Notice) {
		for _, notice := range notices {
			if nameUsers && notice.Users != "" {
				notice.Problem += " (" + notice.Users + ")"
			}
			list = append(list, facts.Finding{Check: "config", Node: node, Problem: notice.Problem, Advice: notice.Advice})
		}
	}
	all := cluster{n.Topology.Load(), facts.Report{Notices: n.NextStart.Notices}}
	if all.Topology == nil {
		add("", all.own.Notices)
		return list
	}
	for node := range all.online {
		add(name(node), all.reportOf(node).Notices)
	}
	return list
}
