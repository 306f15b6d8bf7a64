package admin

import (
	"context"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// ErrNoSource answers REPLICAOF NO ONE in a cluster that follows no source, in the words of Redis.
const ErrNoSource resp.Error = "ERR REPLICAOF not allowed in cluster mode."

// changesSource is the audit of REPLICAOF: the server's log records who replaced its data.
var changesSource = &command.Audit{Changes: func([][]byte) bool { return true }}

// replicaOf is REPLICAOF: it makes this server copy another one, or accept writes again.
func replicaOf(c *command.Ctx) {
	if c.S.Deny && c.Node.Topology.Load() != nil { // the outcome would be unknown
		c.W.Error(resp.Error("ERR Command not allowed inside a transaction"))
		return
	}
	host, port := string(c.Args[1]), string(c.Args[2])
	source := host + " " + port
	if resp.Is(c.Args[1], "NO") && resp.Is(c.Args[2], "ONE") {
		source = ""
	} else if n, ok := resp.ParseInt(c.Args[2]); !ok || n < 1 || n > 65535 {
		c.W.Error(resp.Error("ERR Invalid master port"))
		return
	}
	// After a failover of the source, a Sentinel may name the next source. It may neither begin nor
	// end the copy.
	if fromSentinel(c) && (source == "" || c.Node.Host.Following() == nil) {
		c.W.Error(errSentinel)
		return
	}
	if source == "" && c.Node.ClusterModeFor(c.S) && c.Node.Host.Following() == nil && handedBackTo(c.Node, c.S) == "" {
		c.W.Error(ErrNoSource)
		return
	}
	if err := c.Node.CheckAllShards(c.S, true); err != nil {
		c.W.Error(err)
		return
	}
	done, err := c.Node.Host.Follow(source)
	switch {
	case err != nil:
		c.W.Error(err)
	case done != nil && !c.S.Deny: // a transaction (Sentinel sends one) cannot wait
		c.Later = func(context.Context) func(*resp.Writer) {
			if err := <-done; err != nil {
				return func(w *resp.Writer) { w.Error(err) }
			}
			return (*resp.Writer).OK
		}
	case done == nil && source != "":
		c.W.Simple("OK Already connected to specified master")
	default:
		c.W.OK()
	}
}

// infoFollowing writes the part of INFO replication that only replicas have in Redis.
// slave_priority is 0 so that no Sentinel makes this server the master when the source stops.
// replica_announced is 0 so that no Sentinel sends readers here.
func infoFollowing(r *infoReport, f *session.Following) {
	r.text("role", "slave")
	infoSource(r, f, "")
	r.zeros("slave_priority")
	r.flag("slave_read_only", true)
	r.flag("replica_announced", false)
	r.zeros("connected_slaves")
	r.flag("import_configured", r.node.Settings.SourceConfigured())
}

// infoClusterFollowing writes the INFO fields about the source that a cluster copies. They have the
// prefix import_, because in a cluster Redis's own fields describe the leader of the shard.
func infoClusterFollowing(r *infoReport, f *session.Following) {
	shards := make([]string, len(f.Shards))
	for i, at := range f.Shards {
		shards[i] = strconv.Itoa(at)
	}
	r.text("import_shards", strings.Join(shards, " "))
	r.text("import_master_replid", f.ID)
	infoSource(r, f, "import_")
}

// infoSource writes the progress of copying a source. It puts prefix before the field names that
// come from Redis.
func infoSource(r *infoReport, f *session.Following, prefix string) {
	r.text(prefix+"master_host", f.Host)
	r.text(prefix+"master_port", f.Port)
	if prefix != "" && len(f.Shards) == 0 {
		return // only shard leaders connect to the source
	}
	link := "down"
	if f.Up() {
		link = "up"
	}
	heard := int64(-1)
	if f.HeardMS >= 0 {
		heard = f.HeardMS / 1000
	}
	r.text(prefix+"master_link_status", link)
	r.number(prefix+"master_last_io_seconds_ago", heard)
	r.flag(prefix+"master_sync_in_progress", f.State == "sync")
	r.number(prefix+"slave_read_repl_offset", max(f.Received, f.Offset))
	r.number(prefix+"slave_repl_offset", f.Offset)
	if f.State == "sync" {
		r.number(prefix+"master_sync_total_bytes", f.TotalBytes)
		r.number(prefix+"master_sync_read_bytes", f.LoadedBytes)
		r.number(prefix+"master_sync_left_bytes", f.TotalBytes-f.LoadedBytes)
		r.line(prefix+"master_sync_perc", "%.2f", 100*share(f.LoadedBytes, f.TotalBytes))
		r.number(prefix+"master_sync_last_io_seconds_ago", heard)
	}
	if !f.Up() {
		r.number(prefix+"master_link_down_since_seconds", f.LostMS/1000)
	}
	if f.Trouble != "" && !f.Up() {
		r.text(prefix+"master_link_trouble", f.Trouble)
	}
	r.number("import_skipped", f.Left)
	r.number("import_behind_seconds", f.BehindMS/1000)
	r.number("import_skipped_unusable", f.Unusable)
	for i, name := range f.LeftNames {
		r.text("import_skipped_item"+strconv.Itoa(i), name)
	}
}

// followingRole answers ROLE while another server is copied.
func followingRole(c *command.Ctx, f *session.Following) {
	port, _ := strconv.ParseInt(f.Port, 10, 64)
	c.W.Array(5)
	c.W.BulkString("slave")
	c.W.BulkString(f.Host)
	c.W.Int(port)
	c.W.BulkString(f.State)
	if f.Up() {
		c.W.Int(f.Offset)
	} else {
		c.W.Int(-1)
	}
}
