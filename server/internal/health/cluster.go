package health

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/clusterclock"
	"github.com/streamd/streamd/server/session"
)

// cluster is the input of the checks of a cluster.
type cluster struct {
	*session.Topology
	own facts.Report
}

// online iterates over the nodes that answer.
func (c cluster) online(yield func(*session.ClusterNode) bool) {
	for i := range c.Nodes {
		if c.Nodes[i].Health == facts.Online && !yield(&c.Nodes[i]) {
			return
		}
	}
}

func (c cluster) reportOf(n *session.ClusterNode) facts.Report {
	if n == &c.Nodes[c.Self] {
		return c.own
	}
	return n.Report
}

// name returns a word for a node that the cluster commands accept.
func name(n *session.ClusterNode) string {
	return cmp.Or(n.Name, net.JoinHostPort(n.IP, strconv.Itoa(n.ClientPort(false))))
}

func checkNodes(c cluster, found report) {
	for i := range c.Nodes {
		if n := &c.Nodes[i]; n.Health != facts.Online {
			found("node "+name(n)+" does not answer",
				"start it; if it is lost for good, run `streamd cluster remove "+name(n)+"`")
		}
	}
}

func checkClocks(c cluster, found report) {
	const advice = "set the clock, for example with `timedatectl set-ntp true`"
	var earliest, latest *session.ClusterNode // of the nodes that use their own clocks
	for n := range c.online {
		if n.WrongClock {
			direction := "ahead of"
			if n.ClockOffsetMS < 0 {
				direction = "behind"
			}
			found(fmt.Sprintf("the clock of %s is %s %s the majority's", name(n), span(n.ClockOffsetMS), direction), advice)
			continue
		}
		if earliest == nil || n.ClockOffsetMS < earliest.ClockOffsetMS {
			earliest = n
		}
		if latest == nil || n.ClockOffsetMS > latest.ClockOffsetMS {
			latest = n
		}
	}
	if latest != nil && latest.ClockOffsetMS-earliest.ClockOffsetMS > clusterclock.ToleranceMS {
		found(fmt.Sprintf("the clock of %s is %s ahead of that of %s, and no majority corrects either",
			name(latest), span(latest.ClockOffsetMS-earliest.ClockOffsetMS), name(earliest)), advice)
	}
}

func span(ms int64) time.Duration {
	return (time.Duration(ms) * time.Millisecond).Abs().Round(time.Second)
}

// partition groups the online nodes by a value, and leaves out those whose value is "". It returns
// the values, and the names of the nodes with each.
func (c cluster) partition(valueOf func(*session.ClusterNode) string) (values, nodes []string) {
	index := map[string]int{}
	for n := range c.online {
		value := valueOf(n)
		if i, seen := index[value]; seen {
			nodes[i] += ", " + name(n)
		} else if value != "" {
			index[value] = len(values)
			values, nodes = append(values, value), append(nodes, name(n))
		}
	}
	return values, nodes
}

// difference describes a value that differs between the nodes. It returns "" if they agree.
func (c cluster) difference(valueOf func(*session.ClusterNode) string) string {
	values, nodes := c.partition(valueOf)
	if len(values) < 2 {
		return ""
	}
	for i := range values {
		values[i] += " on " + nodes[i]
	}
	return strings.Join(values, "; ")
}

func checkUsers(c cluster, found report) {
	_, nodes := c.partition(func(n *session.ClusterNode) string { return n.Users.Digest })
	if c.Users.Revision > 0 || len(nodes) < 2 {
		return
	}
	problem := "users or passwords differ between the nodes: " + strings.Join(nodes, " against ")
	for n := range c.online {
		if n.Users.Open {
			problem += "; " + name(n) + " needs no login"
		}
	}
	found(problem, "give all nodes the same `requirepass`, `user` and `aclfile`, and restart those that change")
}

// sharedSettings change what clients get, or what is kept safe, when another node takes over.
// None is a secret.
var sharedSettings = []string{
	"backup-target", "backup-keep", "backup-recipient", "backup-users",
	"cluster-leader-zone", "cluster-repair-after", "cluster-require-full-coverage", "cluster-timing",
	"databases", "maxmemory", "notify-keyspace-events", "protected-mode",
	"stream-idmp-duration", "stream-idmp-maxsize", "stream-max-delay", "stream-memory",
}

func sharedValues(n *session.Node) map[string]string {
	st, values := n.Settings, map[string]string{}
	for _, setting := range sharedSettings {
		value, _ := st.Get(setting)
		values[setting] = cmp.Or(value, "not set")
	}
	if n.NeedsPassword() {
		delete(values, "protected-mode") // it has no effect
	}
	if target := st.Backup().Target; target != "" && !strings.Contains(target, "://") {
		values["backup-target"] = "a directory" // nodes may mount it at different paths
	}
	return values
}

func checkSettings(c cluster, found report) {
	for _, setting := range sharedSettings {
		text := c.difference(func(n *session.ClusterNode) string { return c.reportOf(n).Settings[setting] })
		if text != "" {
			found(setting+" is "+text, "write the same `"+setting+"` into the configuration of all nodes, "+
				"and restart those that change")
		}
	}
}

func checkReleases(c cluster, found report) {
	text := c.difference(func(n *session.ClusterNode) string {
		if n.Level == 0 {
			return ""
		}
		return strconv.Itoa(n.Level)
	})
	if text != "" {
		found("the nodes run different releases, with feature level "+text,
			"upgrade the older nodes one by one, and wait for `streamd ping` after each")
	}
}
