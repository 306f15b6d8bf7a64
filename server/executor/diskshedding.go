package executor

import (
	"sync/atomic"

	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/session"
)

// diskShedding finds the finished entries that pay for additions on a crowded disk.
type diskShedding struct {
	timed   *timedWork
	payment room.Payment
	survey  spareSurvey
	asked   bool        // this review has used the survey
	crowded atomic.Bool // see room.Outlook.Crowded
}

// review runs at each periodic tick, after the disk was measured.
func (d *diskShedding) review(saving bool) {
	d.asked = false
	d.payment.Review(d.timed.clock.uptime, saving, d.hasFinished)
	d.crowded.Store(d.payment.Outlook.Crowded())
	if !d.asked {
		d.survey = spareSurvey{} // its sums would grow stale
	}
}

// hasFinished reports whether KEEP could delete more than so many bytes. It looks for one turn at
// most, so among many streams the answer may come from an earlier lap.
func (d *diskShedding) hasFinished(bytes int64) bool {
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
