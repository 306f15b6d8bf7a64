package http

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

// maxGroups is how many groups of a stream are shown.
const maxGroups = 100

// streamSummary is the source of the metrics about streams. It has the streams that this node leads
// and the user may read.
type streamSummary struct {
	machine.StreamTotals
	shown         []shownStream
	maxHistograms int   // maximum number of histograms of one metric
	failing       int64 // groups in which nearly all recent deliveries have failed
	partial       bool  // the user may not read every stream
}

// shownStream is a stream with metrics of its own.
type shownStream struct {
	db, key string // values of labels
	streams.Figures
}

// readStreams reads the totals of all streams. It also reads detailed figures for the streams whose
// groups are furthest behind. limit is the maximum number of these streams.
func (s *Server) readStreams(ctx context.Context, client *executor.Client, limit int) *streamSummary {
	overview := &streams.Overview{Most: limit}
	_ = client.SumStreams(ctx, overview) // fails only if the client is gone
	all := &streamSummary{StreamTotals: overview.Totals(), maxHistograms: limit * histogramsPerStream}
	all.failing = overview.Failing
	all.partial = !client.SeesAllStreams()
	for _, p := range overview.Behind() {
		if f, ok := client.StreamFigures(p.DB, p.Key, maxGroups); ok {
			hideDeadLetters(client, f.Groups)
			all.shown = append(all.shown, shownStream{strconv.Itoa(p.DB), labelText(p.Key), f})
		}
	}
	return all
}

// hideDeadLetters takes that trouble from the groups whose DLQ the user may not read, as XQUEUES
// does.
func hideDeadLetters(client *executor.Client, groups []streams.GroupFigures) {
	for i := range groups {
		if g := &groups[i]; g.DLQ != "" && !client.Allowed("XINFO", "STREAM", g.DLQ) {
			g.Has[slices.Index(streams.Troubles[:], "dead-letters")] = false
		}
	}
}

// maxLabelBytes is the greatest length of a label's value.
const maxLabelBytes = 256

// labelText turns a name that a client has chosen into the value of a label: valid text of limited
// length, and different for each name.
func labelText(name string) string {
	// A name that looks like a result of labelText is changed as well, so that no two labels are
	// equal.
	made := strings.HasPrefix(name, `"`) && strings.Contains(name, "…")
	if utf8.ValidString(name) && len(name) <= maxLabelBytes && !made {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	text := strconv.Quote(name[:min(len(name), maxLabelBytes/2)])
	return strings.ToValidUTF8(text[:min(len(text), maxLabelBytes)], "") + "…" + hex.EncodeToString(sum[:4])
}

// total returns the read function of a metric about all streams together.
func total(value func(all *streamSummary) int64) func(*streamSummary, *values) {
	return func(all *streamSummary, out *values) { out.set(float64(value(all))) }
}

// each returns the read function of a metric of each shown stream. If ok is false, the stream is
// left out.
func each(value func(f *shownStream) (v float64, ok bool)) func(*streamSummary, *values) {
	return func(all *streamSummary, out *values) {
		for i := range all.shown {
			if v, ok := value(&all.shown[i]); ok {
				out.set(v, all.shown[i].db, all.shown[i].key)
			}
		}
	}
}

// eachGroup returns the read function of a metric of each group of the shown streams.
func eachGroup(value func(g *streams.GroupFigures) (v float64, ok bool)) func(*streamSummary, *values) {
	return func(all *streamSummary, out *values) {
		for i := range all.shown {
			f := &all.shown[i]
			for k := range f.Groups {
				if v, ok := value(&f.Groups[k]); ok {
					out.set(v, f.db, f.key, labelText(f.Groups[k].Name))
				}
			}
		}
	}
}

func readTroubles(all *streamSummary, out *values) {
	for _, f := range all.shown {
		for _, g := range f.Groups {
			for i, trouble := range streams.Troubles {
				if trouble != "" && g.Has[i] {
					out.set(1, f.db, f.key, labelText(g.Name), trouble)
				}
			}
		}
	}
}

// histogramsPerStream limits the average number of groups with histograms per stream, because each
// group adds 30 series.
const histogramsPerStream = 5

// eachTimed returns the read function of a histogram of groups. It leaves out empty ones.
func eachTimed(of func(*streams.Timings) *streams.Durations) func(*streamSummary, *values) {
	return func(all *streamSummary, out *values) {
		left := all.maxHistograms
		for _, f := range all.shown {
			for _, g := range f.Groups {
				if d := of(g.Timings); d.Count > 0 && left > 0 {
					out.buckets(d.Count, d.SumMS/1000, d.AtMost(), f.db, f.key, labelText(g.Name))
					left--
				}
			}
		}
	}
}

// earliestMS is the start of the year 2000. The first part of an id is not taken as a timestamp if
// it is below this value.
const earliestMS = 946_684_800_000

// streamMetrics returns the metrics about streams and groups.
func streamMetrics() []metric[*streamSummary] {
	ofStream, ofGroup := []string{"db", "stream"}, []string{"db", "stream", "group"}
	return []metric[*streamSummary]{
		{"streamd_streams", gauge, "Streams that this node leads.", nil, total(func(all *streamSummary) int64 { return all.Streams })},
		{
			"streamd_streams_omitted",
			gauge,
			"Streams without metrics of their own, because other streams lag more (metrics-streams).",
			nil,
			total(func(all *streamSummary) int64 {
				return all.Streams - int64(len(all.shown))
			}),
		},
		{"streamd_streams_partial", gauge,
			"1 if the user of the scrape lacks `+xinfo` or `%R~*`. Even the totals then leave out the streams that it may not read.",
			nil, func(all *streamSummary, out *values) { out.flag(all.partial) }},
		{"streamd_streams_entries", gauge, "Entries of all streams.", nil, total(func(all *streamSummary) int64 { return all.Entries })},
		{
			"streamd_streams_delayed_entries",
			gauge,
			"Entries of all streams that were added with a delay and are not due.",
			nil,
			total(func(all *streamSummary) int64 { return all.Delayed }),
		},
		{"streamd_streams_groups", gauge, "Groups of all streams.", nil, total(func(all *streamSummary) int64 { return all.Groups })},
		{
			"streamd_streams_pending_entries",
			gauge,
			"Entries that were delivered and not acknowledged, in all groups.",
			nil,
			total(func(all *streamSummary) int64 { return all.Pending }),
		},
		{
			"streamd_streams_lag_max_entries",
			gauge,
			"Undelivered entries of the group with the largest lag.",
			nil,
			total(func(all *streamSummary) int64 { return all.Lag }),
		},
		{"streamd_streams_ready_entries", gauge, "Entries that wait for a worker, in all groups.",
			nil, total(func(all *streamSummary) int64 { return all.Ready })},
		{"streamd_streams_stalled_groups", gauge,
			"Groups in which a ready entry has waited for 5 minutes, or for 10 seconds without consumers.",
			nil, total(func(all *streamSummary) int64 { return all.Stalled })},
		{"streamd_streams_late_groups", gauge, "Groups with the trouble late or no-consumers.",
			nil, total(func(all *streamSummary) int64 { return all.Late })},
		{"streamd_streams_failing_groups", gauge, "Groups in which over 90 % of at least 20 recent deliveries have failed.",
			nil, total(func(all *streamSummary) int64 { return all.failing })},
		{"streamd_streams_paused_groups", gauge, "Groups with PAUSED yes.",
			nil, total(func(all *streamSummary) int64 { return all.Paused })},
		{"streamd_streams_without_group", gauge,
			"Streams whose entries have waited for a first group for 10 seconds, although a policy sets RETRY.",
			nil, total(func(all *streamSummary) int64 { return all.Groupless })},

		{"streamd_stream_entries", gauge, "Entries of a stream.", ofStream, each(func(f *shownStream) (float64, bool) {
			return float64(f.Entries), true
		})},
		{
			"streamd_stream_added_total",
			counter,
			"Entries that were ever added to a stream.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Added), true
			}),
		},
		{
			"streamd_stream_memory_bytes",
			gauge,
			"Memory of a stream with its groups.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.SizeBytes), true
			}),
		},
		{
			"streamd_stream_disk_bytes",
			gauge,
			"Uncompressed size of a stream's entries in bundles. None if it has no bundles.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.DiskBytes), f.DiskBytes > 0
			}),
		},
		{
			"streamd_stream_oldest_timestamp_seconds",
			gauge,
			"When the oldest entry of a stream was added, as its id says.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.First.MS) / 1000, f.Entries > 0 && f.First.MS >= earliestMS
			}),
		},
		{
			"streamd_stream_delayed_entries",
			gauge,
			"Entries that were added with a delay and are not due.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Delayed), true
			}),
		},
		{
			"streamd_stream_rejected_total",
			counter,
			"Entries that were refused because the stream was full (OVERFLOW REJECT).",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Counters.Rejected), true
			}),
		},
		{
			"streamd_stream_expired_total",
			counter,
			"Entries whose TTL was over, read or not.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Counters.Expired), true
			}),
		},
		{
			"streamd_stream_replaced_total",
			counter,
			"Waiting entries that an entry of the same name has replaced.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Counters.Replaced), true
			}),
		},
		{
			"streamd_stream_deduplicated_total",
			counter,
			"Entries that were not added, because an entry of the same name waited.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Counters.Deduplicated), true
			}),
		},
		{
			"streamd_stream_missed_runs_total",
			counter,
			"Runs of schedules that were left out: " +
				"they were too late, the last run was not finished, or the stream or the memory was full.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Counters.Missed), true
			}),
		},
		{
			"streamd_stream_filtered_total",
			counter,
			"Entries that DELETEACKED removed because they did not match the filters of the groups.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Counters.Filtered), true
			}),
		},
		{
			"streamd_stream_lost_results_total",
			counter,
			"Results of totals that were lost, because their key was no stream that could take them.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.Counters.LostResults), true
			}),
		},
		{
			"streamd_stream_trace_bytes",
			gauge,
			"Size of the history that TRACE keeps. None if there is no history.",
			ofStream,
			each(func(f *shownStream) (float64, bool) {
				return float64(f.TraceBytes), f.TraceBytes > 0
			}),
		},

		{"streamd_group_lag_entries", gauge, "Entries that a group has not delivered yet.",
			ofGroup, eachGroup(func(g *streams.GroupFigures) (float64, bool) { return float64(g.Unread), true })},
		{"streamd_group_ready_entries", gauge,
			"Entries that wait for a worker: unread, redriven, given back or due for a retry. 0 in a paused group.",
			ofGroup, eachGroup(func(g *streams.GroupFigures) (float64, bool) { return float64(g.Ready), true })},
		{"streamd_group_oldest_ready_seconds", gauge, "How long the oldest ready entry has waited. 0 if there is none.",
			ofGroup, eachGroup(func(g *streams.GroupFigures) (float64, bool) { return float64(g.ReadyAgeMS) / 1000, true })},
		{"streamd_group_held_entries", gauge, "Entries that consumers are working on.",
			ofGroup, eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Pending - g.Retries - g.Nacked), true
			})},
		{"streamd_group_longest_running_seconds", gauge,
			"Age of the oldest running delivery that has a receipt. Heartbeats do not reset it. 0 if there is none.",
			ofGroup, eachGroup(func(g *streams.GroupFigures) (float64, bool) { return float64(g.RunningMS) / 1000, true })},
		{"streamd_group_failing", gauge, "1 if over 90 % of at least 20 recent deliveries have failed. None for other groups.",
			ofGroup, eachGroup(func(g *streams.GroupFigures) (float64, bool) { return 1, g.Failing })},
		{"streamd_group_trouble", gauge, "1 for each trouble of XQUEUES that a group has. no-consumers counts only if it has none at all.",
			[]string{"db", "stream", "group", "trouble"}, readTroubles},
		{
			"streamd_group_consumers",
			gauge,
			"Consumers of a group.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Consumers), true
			}),
		},
		{
			"streamd_group_pending_entries",
			gauge,
			"Entries that a group has delivered and that were not acknowledged.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Pending), true
			}),
		},
		{
			"streamd_group_retrying_entries",
			gauge,
			"Pending entries that wait to be delivered again.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Retries - g.Stuck), true
			}),
		},
		{
			"streamd_group_dead_letters_waiting",
			gauge,
			"Pending entries that failed for good and cannot be moved to a dead-letter stream yet.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Stuck), true
			}),
		},
		{
			"streamd_group_oldest_delivery_timestamp_seconds",
			gauge,
			"When a consumer was given the entry that it has held the longest. A heartbeat resets it. None if nobody has any.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.OldestMS) / 1000, g.OldestMS > 0
			}),
		},
		{
			"streamd_group_oldest_unread_timestamp_seconds",
			gauge,
			"When the oldest unread entry was added, in a group with KEYORDER or KEYPENDING that is not paused. " +
				"The value stands still while a key is stuck.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.WaitingMS) / 1000, g.WaitingMS > 0
			}),
		},
		{
			"streamd_group_waiting_seconds",
			histogram,
			"Time from the id of an entry to its first delivery.",
			ofGroup,
			eachTimed(func(t *streams.Timings) *streams.Durations { return &t.Waiting }),
		},
		{
			"streamd_group_working_seconds",
			histogram,
			"Time from a delivery until the entry is acknowledged or given back.",
			ofGroup,
			eachTimed(func(t *streams.Timings) *streams.Durations { return &t.Working }),
		},
		{
			"streamd_group_paused",
			gauge,
			"1 for a group with PAUSED yes. None for other groups.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) { return 1, g.Paused }),
		},
		{
			"streamd_group_retried_total",
			counter,
			"Entries that a group has delivered again.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Counters.Retried), true
			}),
		},
		{
			"streamd_group_timeouts_total",
			counter,
			"Deliveries of a group that failed because the time was over.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Counters.Timeouts), true
			}),
		},
		{
			"streamd_group_expired_total",
			counter,
			"Entries that expired before a group had finished them.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Counters.Expired), true
			}),
		},
		{
			"streamd_group_filtered_total",
			counter,
			"Entries that did not match the filter of a group.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Counters.Filtered), true
			}),
		},
		{
			"streamd_group_dead_letters_total",
			counter,
			"Entries of a group that were put aside because they always failed.",
			ofGroup,
			eachGroup(func(g *streams.GroupFigures) (float64, bool) {
				return float64(g.Counters.DeadLetters), true
			}),
		},
	}
}
