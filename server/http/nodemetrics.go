package http

import (
	"math"
	"runtime"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/health"
	"github.com/streamd/streamd/server/session"
)

// view is the source of a node's metrics. It is read under the executor's lock.
type view struct {
	*session.Node
	log    session.LogStatus
	census session.Census
	syncs  *aof.TimingStats // syncs of the log; nil: unknown
	table  *command.Table
	nowMS  int64

	free, size int64 // bytes of the disk that has the data; 0: unknown
}

func (s *Server) readNode() (list []prometheus.Metric) {
	v := view{}
	v.free, v.size, _ = s.space(s.dir)
	if s.source.Syncs != nil {
		syncs := s.source.Syncs()
		v.syncs = &syncs
	}
	ex := s.source.Executor
	v.table = ex.Table()
	ex.Look(func(n *session.Node) {
		v.Node, v.log, v.census, v.nowMS = n, n.Host.LogStatus(), n.Clients.Census(), n.Host.NowMS()
		list = read(list, nodeMetrics(), &v)
		list = read(list, diskMetrics(), n.DiskStatus())
		if b := n.BackupStatus(); b.Enabled {
			list = read(list, backupMetrics(), b)
		}
		if t := n.Topology.Load(); t != nil {
			list = read(list, clusterMetrics(), clusterView{&v, t})
		}
	})
	return list
}

// one returns the read function of a metric without labels.
func one(value func(v *view) int64) func(*view, *values) {
	return func(v *view, out *values) { out.set(float64(value(v))) }
}

// ofSource returns the read function of a metric about the source that this server follows. A
// server without a source omits the metric. In a cluster only leaders report it.
func ofSource(value func(*session.Following) float64) func(*view, *values) {
	return func(v *view, out *values) {
		if f := v.Host.Following(); f != nil && len(f.Shards) > 0 {
			out.set(value(f))
		}
	}
}

// nodeMetrics are the metrics that every server has.
func nodeMetrics() []metric[*view] {
	return []metric[*view]{
		{
			"streamd_build_info",
			gauge,
			"Always 1: the labels describe the running program.",
			[]string{"version", "commit", "go"},
			func(_ *view, out *values) {
				commit, _ := command.Revision()
				out.set(1, command.Version, commit, runtime.Version())
			},
		},
		{
			"streamd_ready",
			gauge,
			"1 if the server is ready to be used, as /readyz says.",
			nil,
			func(v *view, out *values) { out.flag(v.Unready() == "") },
		},
		{
			"streamd_findings",
			gauge,
			"Findings of each health check, in a cluster for all nodes: streamd status shows them.",
			[]string{"check"},
			readFindings,
		},
		{"streamd_loaded_ratio", gauge, "How much of the data was read at the start: 1 is all.", nil, func(v *view, out *values) {
			switch log := &v.log; {
			case !log.Loading:
				out.set(1)
			case log.LoadingBytes == 0:
				out.set(0)
			default:
				out.set(float64(log.LoadedBytes) / float64(log.LoadingBytes))
			}
		}},

		{
			"streamd_source_up",
			gauge,
			"With replicaof: 1 if changes of the source arrive.",
			nil,
			ofSource(func(f *session.Following) float64 {
				if f.Up() {
					return 1
				}
				return 0
			}),
		},
		{
			"streamd_source_behind_bytes",
			gauge,
			"With replicaof: bytes that the source has sent and that are not stored yet.",
			nil,
			ofSource(func(f *session.Following) float64 {
				return float64(max(f.Received-f.Offset, 0))
			}),
		},
		{
			"streamd_source_behind_seconds",
			gauge,
			"With replicaof: how long the oldest of these bytes has waited; without a connection, the time since it was lost.",
			nil,
			ofSource(func(f *session.Following) float64 {
				return float64(f.BehindMS / 1000)
			}),
		},
		{
			"streamd_source_silent_seconds",
			gauge,
			"With replicaof: time since the source sent something, -1 without a connection. It sends something every ten seconds.",
			nil,
			ofSource(func(f *session.Following) float64 {
				return math.Floor(float64(f.HeardMS) / 1000)
			}),
		},
		{
			"streamd_source_left_out",
			gauge,
			"With replicaof: keys and commands of the source that could not be copied.",
			nil,
			ofSource(func(f *session.Following) float64 { return float64(f.Left) }),
		},

		// without the client that asks
		{"streamd_clients", gauge, "Clients connected now.", nil, one(func(v *view) int64 {
			return int64(v.Clients.Count()) - 1
		})},
		{"streamd_clients_max", gauge, "Clients that can be connected at a time (maxclients).", nil, one(func(v *view) int64 {
			return int64(v.Settings.MaxClients())
		})},
		{
			"streamd_clients_blocked",
			gauge,
			"Clients that wait for something, such as new entries.",
			nil,
			one(func(v *view) int64 {
				return int64(v.census.Blocked)
			}),
		},
		{
			"streamd_clients_memory_bytes",
			gauge,
			"Memory that clients take for what they send and are sent.",
			nil,
			one(func(v *view) int64 {
				return int64(v.census.Memory)
			}),
		},
		{"streamd_connections_total", counter, "Connections that were accepted.", nil, one(func(v *view) int64 {
			return v.Stats.ConnectionsReceived
		})},
		{
			"streamd_connections_rejected_total",
			counter,
			"Connections that were refused: too many, or protected mode.",
			nil,
			one(func(v *view) int64 {
				return v.Stats.ConnectionsRejected
			}),
		},
		{"streamd_received_bytes_total", counter, "Bytes that clients have sent.", nil, one(func(v *view) int64 { return v.Stats.NetIn })},
		{"streamd_sent_bytes_total", counter, "Bytes that clients were sent.", nil, one(func(v *view) int64 { return v.Stats.NetOut })},
		{
			"streamd_access_denied_total",
			counter,
			"Logins that failed and commands that a user may not run, by what was missing.",
			[]string{"reason"},
			readDenied,
		},

		{
			"streamd_memory_used_bytes",
			gauge,
			"Memory of keys and values, which maxmemory limits.",
			nil,
			one(func(v *view) int64 {
				return v.Host.UsedMemory()
			}),
		},
		{
			"streamd_memory_max_bytes",
			gauge,
			"Memory that keys and values may take: maxmemory, or what the container or machine leaves them; +Inf without a limit.",
			nil,
			func(v *view, out *values) {
				if limit := v.Host.MostMemory(); limit > 0 {
					out.set(float64(limit))
				} else {
					out.set(math.Inf(1))
				}
			},
		},
		{"streamd_stage", gauge, "How full the memory or the disk is: 0 ample, 1 crowded, 2 tight, 3 full, 4 overfull, 5 critical.",
			[]string{"resource"}, func(v *view, out *values) {
				memory, disk := v.Stages()
				out.set(float64(memory), "memory")
				out.set(float64(disk), "disk")
			}},
		{"streamd_keys", gauge, "Keys by database.", []string{"db"}, readKeys},
		{
			"streamd_keys_expired_total",
			counter,
			"Keys that were deleted because their time was over.",
			nil,
			one(func(v *view) int64 {
				return v.Stats.ExpiredKeys
			}),
		},
		{"streamd_entries_deleted_early_total", counter,
			"Finished entries that were deleted before KEEP was over, because room was short.",
			nil, one(func(v *view) int64 { return v.Stats.DeletedEarly })},
		{"streamd_entries_trimmed_unread_total", counter,
			"Entries that a limit of XADD or of their stream removed before a group with RETRY read them.",
			nil, one(func(v *view) int64 { return v.Stats.Losses.TrimmedUnread })},
		{"streamd_missed_runs_total", counter, "Runs of schedules that were left out, in all streams.",
			nil, one(func(v *view) int64 { return v.Stats.Losses.MissedRuns })},
		{"streamd_lost_results_total", counter, "Results of totals that were lost, in all streams.",
			nil, one(func(v *view) int64 { return v.Stats.Losses.LostResults })},

		{"streamd_commands_total", counter, "Commands that were carried out.", []string{"command"}, func(v *view, out *values) {
			v.eachCommand(func(name string, c *session.CommandStats) { out.set(float64(c.Calls), name) })
		}},
		{
			"streamd_commands_failed_total",
			counter,
			"Commands that were carried out and answered an error.",
			[]string{"command"},
			func(v *view, out *values) {
				v.eachCommand(func(name string, c *session.CommandStats) { out.set(float64(c.Failed), name) })
			},
		},
		{
			"streamd_commands_rejected_total",
			counter,
			"Commands that were refused before they were carried out.",
			[]string{"command"},
			func(v *view, out *values) {
				v.eachCommand(func(name string, c *session.CommandStats) { out.set(float64(c.Rejected), name) })
			},
		},
		{
			"streamd_command_duration_seconds",
			histogram,
			"Time that carrying out a command takes, without waiting for the disk, other nodes or new entries. Needs latency-tracking.",
			[]string{"command"},
			readDurations,
		},
		{
			"streamd_slow_commands_total",
			counter,
			"Commands that took longer than slowlog-log-slower-than.",
			nil,
			one(func(v *view) int64 { return v.Stats.SlowCount }),
		},
		{"streamd_error_replies_total", counter, "Error replies, by their first word.", []string{"code"}, func(v *view, out *values) {
			for _, e := range v.Stats.Errors() {
				out.set(float64(e.Count), labelText(e.Code))
			}
		}},

		{"streamd_log_bytes", gauge, "Size of the log on disk.", nil, one(func(v *view) int64 { return v.log.Size })},
		{
			"streamd_log_writable",
			gauge,
			"0 if writes are refused: the disk is full, or writing to it has failed.",
			nil,
			func(v *view, out *values) { out.flag(v.log.Refuses == nil) },
		},
		{"streamd_log_syncs_total", counter, "Syncs of the log to disk.", nil, func(v *view, out *values) {
			if v.syncs != nil {
				out.set(float64(v.syncs.Count))
			}
		}},
		{"streamd_log_sync_seconds_total", counter, "Total time spent in syncs of the log.", nil, func(v *view, out *values) {
			if v.syncs != nil {
				out.set(v.syncs.Total.Seconds())
			}
		}},
		{
			"streamd_log_sync_p99_seconds",
			gauge,
			"99th percentile of the log's sync time, over the last one to two minutes.",
			nil,
			func(v *view, out *values) {
				if v.syncs != nil {
					out.set(v.syncs.P99.Seconds())
				}
			},
		},
		{"streamd_log_sync_max_seconds", gauge, "Longest sync of the log in the last one to two minutes.", nil, func(v *view, out *values) {
			if v.syncs != nil {
				out.set(v.syncs.Max.Seconds())
			}
		}},
		{"streamd_disk_free_bytes", gauge, "Room that is left on the disk of the data directory.", nil, func(v *view, out *values) {
			if v.size > 0 {
				out.set(float64(v.free))
			}
		}},
		{"streamd_disk_size_bytes", gauge, "Size of the disk of the data directory.", nil, func(v *view, out *values) {
			if v.size > 0 {
				out.set(float64(v.size))
			}
		}},
		{"streamd_snapshots_total", counter, "Snapshots that were written.", nil, one(func(v *view) int64 { return v.log.Saves })},
		{
			"streamd_snapshot_ok",
			gauge,
			"0 if the last snapshot could not be written.",
			nil,
			func(v *view, out *values) { out.flag(v.log.LastSaveErr == nil) },
		},
		{
			"streamd_snapshot_timestamp_seconds",
			gauge,
			"When the last snapshot was written, or the server started.",
			nil,
			one(func(v *view) int64 { return v.log.LastSaveUnix }),
		},

		{
			"streamd_delivery_timeouts_total",
			counter,
			"Deliveries that failed because a consumer did not acknowledge in time (VISIBILITY).",
			nil,
			one(func(v *view) int64 {
				return v.Stats.DeliveryTimeouts
			}),
		},
		{
			"streamd_dead_letters_total",
			counter,
			"Entries that were put aside because they always failed.",
			nil,
			one(func(v *view) int64 {
				return v.Stats.DeadLetters
			}),
		},
		{
			"streamd_dead_letters_waiting",
			gauge,
			"Entries that always failed and wait in their groups, because the dead-letter stream cannot take them or the memory is full.",
			nil,
			one(func(v *view) (n int64) {
				for _, m := range v.Machines {
					n += m.NumStuck()
				}
				return n
			}),
		},
		{
			"streamd_keys_on_hold",
			gauge,
			"Keys whose timed work this node holds back after a panic.",
			nil,
			one(func(v *view) int64 { return v.NumOnHold() }),
		},
	}
}

func readFindings(v *view, out *values) {
	counts := map[string]float64{}
	for _, name := range health.Names() {
		counts[name] = 0
	}
	for _, f := range health.Findings(v.Node) {
		counts[f.Check]++ // a node of a later release may have further checks
	}
	for name, n := range counts {
		out.set(n, name)
	}
}

func readDenied(v *view, out *values) {
	for reason, name := range map[acl.Reason]string{
		acl.Auth: "login", acl.Command: "command", acl.KeyAccess: "key", acl.Channel: "channel", acl.Certificate: "certificate",
	} {
		out.set(float64(v.Refusals.Total[reason]), name)
	}
}

func readKeys(v *view, out *values) {
	for db := range v.Machines[0].Databases() {
		n := int64(0)
		for _, m := range v.Machines {
			n += m.Len(db)
		}
		if n > 0 || db == 0 {
			out.set(float64(n), strconv.Itoa(db))
		}
	}
}

// eachCommand visits the commands that were used.
func (v *view) eachCommand(visit func(name string, c *session.CommandStats)) {
	for _, spec := range v.table.Specs() {
		if c := v.Stats.Command(spec.ID); c.Calls+c.Rejected+c.Failed > 0 {
			visit(spec.Name, &c)
		}
	}
}

// durations returns the upper bounds of the buckets for the durations of commands.
func durations() []time.Duration {
	const µs, ms = time.Microsecond, time.Millisecond
	return []time.Duration{µs, 5 * µs, 10 * µs, 25 * µs, 50 * µs, 100 * µs, 250 * µs, ms, 5 * ms, 25 * ms, 100 * ms}
}

func readDurations(v *view, out *values) {
	bounds := durations()
	v.eachCommand(func(name string, c *session.CommandStats) {
		if c.Latency.Total() == 0 {
			return
		}
		atMost := make(map[float64]uint64, len(bounds))
		for i, n := range c.Latency.AtMost(bounds) {
			atMost[bounds[i].Seconds()] = uint64(n)
		}
		out.buckets(c.Latency.Total(), float64(c.Nanos)/1e9, atMost, name)
	})
}
