package console

import (
	"cmp"
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
)

// serverView is the page Server. All but Nodes and Shards is about one node.
type serverView struct {
	Node   string // id of that node; "" outside of clusters
	Nodes  []clusterNode
	Shards []clusterShard

	Info               info
	DiskFree, DiskSize int64
	Slow               []slowCommand
	Clients            []info
	ClientPaging       paging
	Refusals           []refusal
	MaySlow, MayRefuse bool
}

type clusterNode struct {
	ID, Name, Address, Health, State string
	Leads, LogBytes                  int64
}

type clusterShard struct {
	ID, Slots string
	Leader    string // name of the leader; "" if there is none
	Followers []follower
}

type follower struct {
	ID, Name string
	Lag      int64 // entries of the log that it lacks
	Online   bool
}

// slowCommand is a row of SLOWLOG GET.
type slowCommand struct {
	AtMS, Micros    int64
	Command, Client string
}

// refusal is a row of ACL LOG.
type refusal struct {
	AtMS, Count                  int64
	User, Reason, Object, Client string
}

// logRows is how many slow commands and refusals the page shows.
const logRows = "20"

// info has the fields of INFO, or of a line of CLIENT LIST.
type info map[string]string

// Int returns a field that is a number, 0 if it is none.
func (i info) Int(name string) int64 {
	n, _ := strconv.ParseInt(i[name], 10, 64)
	return n
}

// MS returns a field that is a number of seconds, in milliseconds.
func (i info) MS(name string) int64 { return i.Int(name) * 1000 }

func readFigures(parts []string, separator string) info {
	figures := info{}
	for _, part := range parts {
		if name, value, ok := strings.Cut(part, separator); ok {
			figures[name] = value
		}
	}
	return figures
}

func readInfo(reply resp.Value) info { return readFigures(strings.Split(textOf(reply), "\r\n"), ":") }

func readClient(line string) info { return readFigures(strings.Fields(line), "=") }

func serverPage(v *visit) any {
	p, t, node := &serverView{MaySlow: v.may("SLOWLOG", "GET"), MayRefuse: v.may("ACL", "LOG")}, v.topology(), 0
	if t != nil {
		if node = t.Find(v.param("node")); node < 0 {
			node = t.Self
		}
		p.Node = t.Nodes[node].ID
		if v.may("CLUSTER", "STATUS") {
			p.readCluster(v)
		}
	}
	ask := func(words ...string) resp.Value {
		if !v.may(words...) || len(v.Problems) > 0 {
			return resp.Value{}
		}
		return v.noting(v.sendTo(t, node, words))
	}
	p.Info = readInfo(ask("INFO", "server", "clients", "memory", "persistence", "stats", "health", "disk", "backup"))
	if len(p.Info) > 0 && (t == nil || node == t.Self) {
		p.DiskFree, p.DiskSize, _ = v.console.options.Disk() // 0 if the system does not tell
	}
	v.noteFindings()
	for _, row := range ask("SLOWLOG", "GET", logRows).Elems {
		var words []string
		for _, word := range at(row, 3).Elems {
			words = append(words, textOf(word))
		}
		p.Slow = append(p.Slow, slowCommand{
			intOf(at(row, 1)) * 1000,
			intOf(at(row, 2)),
			cut(commandLine(words), listBytes),
			textOf(at(row, 4)),
		})
	}
	lines := slices.DeleteFunc(strings.Split(textOf(ask("CLIENT", "LIST")), "\n"), func(line string) bool {
		return line == "" || strings.Contains(line, " laddr=in-process")
	})
	lines, p.ClientPaging = pageOf(v, "page", lines)
	for _, line := range lines {
		p.Clients = append(p.Clients, readClient(line))
	}
	for _, row := range ask("ACL", "LOG", logRows).Elems {
		text := func(name string) string { return textOf(named(row, name)) }
		p.Refusals = append(p.Refusals, refusal{
			intOf(named(row, "timestamp-last-updated")),
			intOf(named(row, "count")),
			text("username"),
			text("reason"),
			text("object"),
			readClient(text("client-info"))["addr"],
		})
	}
	return p
}

func (p *serverView) readCluster(v *visit) {
	var status admin.ClusterStatus
	if reply := v.here("CLUSTER", "STATUS"); reply.Text != nil {
		if err := json.Unmarshal(reply.Text, &status); err != nil {
			v.problem(err)
		}
	}
	p.Nodes = make([]clusterNode, len(status.Nodes))
	byID := map[string]*clusterNode{}
	for i, n := range status.Nodes {
		where := net.JoinHostPort(n.IP, strconv.Itoa(n.Port))
		p.Nodes[i] = clusterNode{
			ID:       n.ID,
			Name:     cmp.Or(n.Name, where),
			Address:  where,
			Health:   n.Health,
			State:    n.State,
			LogBytes: n.LogBytes,
		}
		byID[n.ID] = &p.Nodes[i]
	}
	for _, sh := range status.Shards {
		shard, newest := clusterShard{ID: sh.ID, Slots: sh.Slots}, int64(0)
		if leader := byID[sh.Leader]; leader != nil {
			leader.Leads++
			shard.Leader = leader.Name
		}
		for _, r := range sh.Replicas {
			newest = max(newest, r.Offset)
		}
		for _, r := range sh.Replicas {
			if n := byID[r.Node]; n != nil && r.Node != sh.Leader {
				shard.Followers = append(shard.Followers, follower{r.Node, n.Name, newest - r.Offset, n.Health == "online"})
			}
		}
		p.Shards = append(p.Shards, shard)
	}
}
