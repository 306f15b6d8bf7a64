package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cmd/streamd/internal/importer"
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
}

func statusCommand() *cobra.Command {
	t, asJSON, check := &target{}, false, false
	cmd := &cobra.Command{
		Use:   "status [FILE.conf]",
		Short: "Show how a server is, and the cluster that it belongs to",
		Long: `status shows in a few lines how a server is. Without --addr that is the server that FILE.conf and the environment describe. The exit codes
are those of streamd ping.

A finding is a risk to the server or its cluster, such as a missing replica, a wrong clock or a failing backup. Each says what to do.`,
		Example: `  streamd status
  streamd status --check
  streamd status --addr 10.0.0.2:6379 --json`,
		Args: usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := t.find(args)
			if err != nil {
				return err
			}
			defer done()
			s, unready := a.serverStatus()
			if unready = probed(unready); unready == nil && check {
				unready = checkFindings(s.Findings)
			}
			if asJSON {
				text, err := json.MarshalIndent(s, "", "  ")
				if err != nil {
					return err
				}
				_, err = cmd.OutOrStdout().Write(append(text, '\n'))
				return cmp.Or(unready, err)
			}
			if s.Version == "" { // nothing to show
				return unready
			}
			return cmp.Or(unready, s.write(cmd.OutOrStdout()))
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON instead of a table")
	cmd.Flags().BoolVar(&check, "check", false, "exit with 6 if there is a finding")
	t.define(cmd)
	return cmd
}

// serverStatus asks the server for its status. err says why the server is not ready, or why it
// could not be asked.
func (a *asker) serverStatus() (s *serverStatus, err error) {
	s = &serverStatus{Address: a.addr}
	defer func() {
		if s.Ready = err == nil; err != nil {
			s.Reason = err.Error()
		}
	}()
	info, err := a.info("default", "health", "queues", "checks")
	if err != nil {
		return s, err
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(info[name], 10, 64) // 0 if the field is missing
		return n
	}
	s.Version, s.Commit, s.UptimeSeconds = info["streamd_version"], info["redis_git_sha1"], number("uptime_in_seconds")
	s.Clients, s.ClientsMax, s.CommandsPerSecond = number("connected_clients"), number("maxclients"), number("instantaneous_ops_per_sec")
	s.MemoryBytes, s.MemoryMaxBytes, s.LogBytes = number("used_memory"), number("maxmemory"), number("aof_current_size")
	s.DeadLetters, s.Findings = number("dead_letters"), admin.FindingsIn(info)
	if err := notStreamd(a.addr, info); err != nil {
		return s, err
	}
	_, sharded := info["cluster_shard0"]
	if f := importer.FollowingIn(info, sharded); f.Addr != "" && info["cluster_waiting_for"] == "" {
		s.Source = &f
	}
	if _, waits := info["cluster_waiting_for"]; sharded || waits {
		if s.Cluster, err = a.status(); err != nil {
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
	t.row("server", state)
	t.row("version", s.Version+" (commit "+s.Commit+"), up for "+(time.Duration(s.UptimeSeconds)*time.Second).String())
	t.row("clients", fmt.Sprintf("%d of %d, %d commands a second", s.Clients, s.ClientsMax, s.CommandsPerSecond))
	memory := mebibytes(s.MemoryBytes)
	if s.MemoryMaxBytes > 0 {
		memory += " of " + mebibytes(s.MemoryMaxBytes)
	}
	t.row("memory", memory)
	t.row("log", mebibytes(s.LogBytes))
	if s.Source != nil {
		t.row("source", followingText(s.Source))
	}
	if s.DeadLetters > 0 {
		t.row("queues", fmt.Sprintf("%d dead letters since the start", s.DeadLetters))
	}
	if s.Cluster != nil {
		t.status()
	} else {
		t.findings(s.Findings)
	}
	return t.write(w)
}

func mebibytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }
