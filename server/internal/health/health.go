// Package health has the table of checks behind INFO checks, CLUSTER STATUS and the metric
// streamd_findings. The status commands, the console and the alerts read these.
//
// Each node runs the checks of a server on itself, and tells the others the result. The checks of
// a cluster compare the nodes. So any node answers for all, without a call.
//
// Callers hold the executor's lock.
package health

import (
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

// check is a row of the table. It has one of the two functions.
type check struct {
	name    string // a label of the metric, so it never changes
	server  func(s *server, found report)
	cluster func(c cluster, found report)
}

// report records a finding.
type report func(problem, advice string)

var checks = []check{
	{name: "quorum", cluster: checkQuorum},
	{name: "nodes", cluster: checkNodes},
	{name: "fitness", cluster: checkFitness},
	{name: "replicas", cluster: checkReplicas},
	{name: "zones", cluster: checkZones},
	{name: "leaders", cluster: checkLeaderZone},
	{name: "machines", cluster: checkMachines},
	{name: "clocks", cluster: checkClocks},
	{name: "users", cluster: checkUsers},
	{name: "settings", cluster: checkSettings},
	{name: "sizes", cluster: checkSizes},
	{name: "releases", cluster: checkReleases},
	{name: "directory", server: checkDirectory},
	{name: "ready", server: checkReady},
	{name: "standalone", server: checkStandalone},
	{name: "forwarding", server: checkForwarding},
	{name: "disk", server: checkDisk},
	{name: "memory", server: checkMemory},
	{name: "usage", server: checkUsage},
	{name: "finished", server: checkFinished},
	{name: "dead-letters", server: checkDeadLetters},
	{name: "data", server: checkData},
	{name: "backup", server: checkBackup},
	{name: "source", server: checkSource},
	{name: "certificates", server: checkCertificates},
	{name: "password", server: checkPassword},
	{name: "restart", server: checkRestart},
	{name: "schedules", server: checkSchedules},
}

// Names returns the names of all checks.
func Names() (names []string) {
	for _, c := range checks {
		names = append(names, c.name)
	}
	return names
}

func (c check) into(list *[]facts.Finding) report {
	return func(problem, advice string) {
		*list = append(*list, facts.Finding{Check: c.name, Problem: problem, Advice: advice})
	}
}

// Report checks one server, without the other nodes.
func Report(n *session.Node) facts.Report {
	s := newServer(n)
	r := facts.Report{Settings: sharedValues(n), Machine: n.Settings.ClusterMachine()}
	r.Notices = n.NextStart.Notices
	r.DeletedEarly = n.Stats.DeletedEarly
	r.DeletedEarlyMS = n.Stats.DeletedEarlyMS
	r.TrimmedUnread = n.Stats.Losses.TrimmedUnread
	r.TrimmedUnreadMS = n.Stats.Losses.TrimmedUnreadMS
	for _, c := range checks {
		if c.server != nil {
			c.server(s, c.into(&r.Findings))
		}
	}
	return r
}

// Findings checks a server, and the whole cluster if it has one.
func Findings(n *session.Node) (list []facts.Finding) {
	own, t := Report(n), n.Topology.Load()
	if t == nil {
		return own.Findings
	}
	all := cluster{t, own}
	for _, c := range checks {
		if c.cluster != nil {
			c.cluster(all, c.into(&list))
		}
	}
	for node := range all.online {
		for _, f := range all.reportOf(node).Findings {
			f.Node = name(node)
			list = append(list, f)
		}
	}
	return list
}
