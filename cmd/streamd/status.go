package main

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/importer"
	"github.com/streamd/streamd/cmd/streamd/internal/queues"
	"github.com/streamd/streamd/server/admin"
)

// serverStatus is the output of `streamd status --json`. Fields may be added to it, but never
// renamed.
type serverStatus struct {
	Ready   bool   `json:"ready"`
	Reason  string `json:"reason,omitempty"` // why the server is not ready
	Address string `json:"address"`

	Version           string               `json:"version,omitempty"`
	Commit            string               `json:"commit,omitempty"`
	UptimeSeconds     int64                `json:"uptime_seconds"`
	Clients           int64                `json:"clients"`
	ClientsMax        int64                `json:"clients_max"`
	CommandsPerSecond int64                `json:"commands_per_second"`
	MemoryBytes       int64                `json:"memory_bytes"`
	MemoryMaxBytes    int64                `json:"memory_max_bytes"` // 0: no limit
	LogBytes          int64                `json:"log_bytes"`
	DeadLetters       int64                `json:"dead_letters"`     // number since the server started
	Source            *importer.Following  `json:"source,omitempty"` // the Redis that is followed
	Cluster           *admin.ClusterStatus `json:"cluster,omitempty"`
	Findings          []facts.Finding      `json:"findings,omitzero"` // nil: the server has no checks
	Notices           []facts.Finding      `json:"notices,omitempty"` // these do not fail --check
	Backup            *backupStatus        `json:"backup,omitempty"`  // nil: there is no continuous backup

	Troubled *queues.Troubled `json:"troubled_queues,omitempty"` // nil: none that the user may see

	DeletedEarly  *deletions `json:"deleted_early,omitempty"`  // nil: none lately, or the server does not tell
	TrimmedUnread *deletions `json:"trimmed_unread,omitempty"` // nil: as for DeletedEarly
}

// deletions describes entries that were deleted before their time.
type deletions struct {
	Entries    int64 `json:"entries"`     // of all nodes, each since its start
	SecondsAgo int64 `json:"seconds_ago"` // of the last deletion
}

func (d *deletions) describe(one, many, fate string) string {
	return fmt.Sprintf("%s %s since the start, the last %s ago",
		cli.Count(d.Entries, one, many), fate, time.Duration(d.SecondsAgo)*time.Second)
}

type backupStatus struct {
	State     string `json:"state"`
	Encrypted bool   `json:"encrypted"`
}

func (b *backupStatus) String() string {
	if b.Encrypted {
		return b.State + ", encrypted"
	}
	return b.State + ", not encrypted"
}

func statusCommand() *cobra.Command {
	var asJSON, check bool
	cmd := &cobra.Command{
		Use:   "status [FILE.conf]",
		Short: "Show the health of a server and of its cluster",
		Long: `status shows the health of a server in a few lines. Without --addr, it asks the server that
FILE.conf and the environment describe. The exit codes are those of streamd ping.

A finding is a risk to the server or its cluster, such as a missing replica, a wrong clock or a
failing backup. Each finding says what to do.`,
		Example: `  streamd status
  streamd status --check
  streamd status --addr 10.0.0.2:6379 --json`,
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON instead of a table")
	cmd.Flags().BoolVar(&check, "check", false, "exit with 6 if there is a finding")
	return probing(cmd, 5*time.Second, func(c *connect.Conn) error {
		s, unready := askStatus(c)
		if s.Ready {
			s.Troubled = queues.CountTroubled(c)
		}
		if unready == nil && check {
			unready = checkFindings(s.Findings)
		}
		if asJSON {
			return cmp.Or(unready, printJSON(cmd.OutOrStdout(), s))
		} else if s.Version == "" { // nothing to show
			return unready
		}
		return cmp.Or(unready, s.write(cmd.OutOrStdout()))
	})
}

// askStatus asks the server for its status. err says why the server is not ready, or why it
// could not be asked.
func askStatus(c *connect.Conn) (s *serverStatus, err error) {
	s = &serverStatus{Address: c.Addr}
	defer func() {
		s.Ready = err == nil
		if err != nil {
			s.Reason = err.Error()
		}
	}()
	info, err := c.Info("default", "health", "queues", "checks", "backup")
	if err != nil {
		return s, err
	}
	s.Version, s.Commit, s.UptimeSeconds = info["streamd_version"], info["redis_git_sha1"], info.Int("uptime_in_seconds")
	s.Clients = info.Int("connected_clients")
	s.ClientsMax = info.Int("maxclients")
	s.CommandsPerSecond = info.Int("instantaneous_ops_per_sec")
	s.MemoryBytes, s.MemoryMaxBytes, s.LogBytes = info.Int("used_memory"), info.Int("maxmemory"), info.Int("aof_current_size")
	s.DeadLetters, s.Findings = info.Int("dead_letters"), admin.FindingsIn(info)
	s.Notices = admin.NoticesIn(info)
	if err := connect.NotStreamd(c.Addr, info); err != nil {
		return s, err
	}
	if encrypted, ok := info["backup_encrypted"]; ok && info["backup_state"] != "off" {
		s.Backup = &backupStatus{State: info["backup_state"], Encrypted: encrypted == "1"}
	}
	if n := info.Int("deleted_early_entries"); n > 0 {
		s.DeletedEarly = &deletions{Entries: n, SecondsAgo: info.Int("deleted_early_seconds_ago")}
	}
	if n := info.Int("trimmed_unread_entries"); n > 0 {
		s.TrimmedUnread = &deletions{Entries: n, SecondsAgo: info.Int("trimmed_unread_seconds_ago")}
	}
	_, sharded := info["cluster_shard0"]
	if f := importer.FollowingIn(info, sharded); f.Addr != "" && info["cluster_waiting_for"] == "" {
		s.Source = &f
	}
	if _, waits := info["cluster_waiting_for"]; sharded || waits || info.StandaloneShards() > 0 {
		if s.Cluster, err = clusterctl.Status(c); err != nil {
			return s, err
		}
		s.Findings = s.Cluster.Findings // the table shows these
	}
	return s, readiness(info)
}

// write prints the status for people.
func (s *serverStatus) write(w io.Writer) error {
	t := &clusterTable{s: s.Cluster}
	state := "ready"
	if !s.Ready {
		state = s.Reason
	}
	t.Row("server", state)
	t.Row("version", s.Version+ifCommit(" (commit %s)", s.Commit)+", up for "+(time.Duration(s.UptimeSeconds)*time.Second).String())
	t.Row("clients", fmt.Sprintf("%d of %d, %d commands a second", s.Clients, s.ClientsMax, s.CommandsPerSecond))
	memory := cli.Mebibytes(s.MemoryBytes)
	if s.MemoryMaxBytes > 0 {
		memory += " of " + cli.Mebibytes(s.MemoryMaxBytes)
	}
	t.Row("memory", memory)
	t.Row("log", cli.Mebibytes(s.LogBytes))
	if s.Backup != nil {
		t.Row("backup", s.Backup.String())
	}
	if s.Source != nil {
		t.Row("source", s.Source.String())
	}
	if s.Troubled != nil {
		t.Row("trouble", s.Troubled.String())
	}
	if s.DeadLetters > 0 {
		t.Row("queues", fmt.Sprintf("%d dead letters since the start", s.DeadLetters))
	}
	if s.DeletedEarly != nil {
		t.Row("keep", s.DeletedEarly.describe("finished entry", "finished entries", "deleted early"))
		t.Row("", "room was short: `streamd queues` marks their streams with deleted-early")
	}
	if s.TrimmedUnread != nil {
		t.Row("lost", s.TrimmedUnread.describe("job", "jobs", "trimmed unread"))
		t.Row("", "a limit such as MAXLEN removed them: the server's log names the stream")
	}
	t.notices(s.Notices)
	if s.Cluster != nil {
		t.status()
	} else {
		t.findings(s.Findings)
	}
	return t.Print(w)
}
