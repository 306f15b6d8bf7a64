package executor

import (
	"sync/atomic"

	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/session"
)

// replayingMS is the staleness from which a replica counts as catching up.
const replayingMS = 5000

// diskShedding finds the finished entries that pay for additions on a crowded disk.
type diskShedding struct {
	node    *session.Node
	timed   *timedWork
	payment *room.Payment
	survey  spareSurvey
	asked   bool        // this review has used the survey
	crowded atomic.Bool // see room.Outlook.Crowded

	followed int64 // bytes of the entries in the shards of other leaders
	behind   bool  // one of those shards was catching up at the last review
}

// review runs at each periodic tick, after the disk was measured.
func (d *diskShedding) review(saving bool) {
	d.noteFollowed()
	d.asked = false
	d.payment.Review(d.timed.clock.uptime, saving, d)
	d.crowded.Store(d.payment.Outlook.Crowded())
	if !d.asked {
		d.survey = spareSurvey{} // its sums would grow stale
	}
}

// noteFollowed counts new entries in the shards of other leaders as additions, because all shards
// share the disk. Those that a starting node replays are not new.
func (d *diskShedding) noteFollowed() {
	before := d.followed
	d.followed = 0
	for _, sh := range d.timed.host.Shards() {
		if !sh.Leads() {
			entries, _ := sh.Machine.EntryBytes()
			d.followed += entries
		}
	}
	replayed := d.behind
	t := d.node.Topology.Load()
	d.behind = t != nil && d.node.StalestMS(t, d.timed.clock.nowMS) > replayingMS
	switch {
	case d.followed <= before:
	case replayed || d.behind:
		d.payment.Forgive()
	case d.payment.Outlook.Crowded():
		d.payment.Arrives(room.Additions)
	}
}

// VolumeBytes implements room.Payer.
func (d *diskShedding) VolumeBytes() int64 {
	if d.node.Environment == nil {
		return 0
	}
	return d.node.Environment().DiskSizeBytes
}

// HasFinished implements room.Payer. It looks for one turn at most, so among many streams the answer
// may come from an earlier lap.
func (d *diskShedding) HasFinished(bytes int64) bool {
	d.asked = true
	v := &d.survey
	v.need = shortage{resident: true, bundled: true}
	v.lapped = false
	for turn := d.timed.meter.Begin(); !v.lapped && !turn.Over(); {
		v.sample(d.timed.host.Shards(), d.timed.clock.nowMS)
	}
	return v.known.bytes > bytes
}

// choose is like shedding.choose.
func (d *diskShedding) choose() (*spareSurvey, spareStream) {
	x, more := d.survey.choose(d.timed.host.Shards(), d.survey.known.bytes/2, d.timed.clock.nowMS)
	if !more {
		return nil, x
	}
	return &d.survey, x
}

// needsCrowdedDisk reports whether the voters of a shard whose disks have room are a majority only
// with those that are crowded.
func needsCrowdedDisk(t *session.Topology, at int) bool {
	voters, roomy, crowded := 0, 0, 0
	for _, r := range t.Shards[at].Replicas {
		if r.Loading {
			continue
		}
		voters++
		switch n := &t.Nodes[r.Node]; {
		case !n.Connected:
		case n.Crowded:
			crowded++
		case !n.NoRoom:
			roomy++
		}
	}
	return roomy <= voters/2 && roomy+crowded > voters/2
}
