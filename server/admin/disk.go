package admin

import (
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
)

func infoDisk(r *infoReport) {
	d := r.node.DiskStatus()
	r.number("disk_bundles", d.Bundles)
	r.number("disk_file_bytes", d.FileBytes)
	r.number("disk_reclaimable_bytes", d.ReclaimableBytes)
	r.number("disk_free_bytes", d.FreeBytes)
	r.number("disk_reserve_bytes", d.ReserveBytes)
	r.flag("disk_reserve_reached", d.Full)
	r.number("disk_reads", d.Reads)
	r.number("disk_damaged", d.Damaged)
	r.number("disk_healed", d.Healed)
	r.number("disk_stalls", d.Stalls)
	r.number("disk_write_errors", d.WriteErrors)
	r.number("stream_memory", d.StreamMemory)
	r.number("stream_memory_entries", d.EntryBytes)
	r.number("stream_memory_cached", d.CachedBytes)
	r.number("stream_memory_unwritten", d.PendingBytes)
	ago := int64(-1)
	if d.RefusedMS != 0 {
		ago = max(r.node.Host.NowMS()-d.RefusedMS, 0) / 1000
	}
	r.number("stream_memory_refused_seconds_ago", ago)
	_, stage := r.node.Stages()
	r.text("disk_stage", stage.String())
}

// maxDelayMS bounds DEBUG BUNDLES DELAY.
const maxDelayMS = 60_000

func debugBundles(c *command.Ctx) {
	tiny := resp.Is(c.Args[2], "TINY")
	switch {
	case c.Node.Disk == nil:
		c.W.Error(resp.Error("ERR this server keeps no bundles"))
	case len(c.Args) == 3 && (tiny || resp.Is(c.Args[2], "NORMAL")):
		c.Node.Settings.SetTinyBundles(tiny)
		c.Node.Disk.Review()
		c.W.OK()
	case len(c.Args) == 4 && resp.Is(c.Args[2], "DELAY"):
		ms, ok := resp.ParseInt(c.Args[3])
		if !ok || ms < 0 || ms > maxDelayMS {
			c.W.Error(resp.Error("ERR the delay must be between 0 and 60000 milliseconds"))
			return
		}
		c.Node.Disk.DelayReads(time.Duration(ms) * time.Millisecond)
		c.W.OK()
	default:
		c.W.Error(resp.ErrSyntax)
	}
}
