package admin

import (
	"strconv"
	"strings"

	"github.com/streamd/streamd/server/machine"
)

// infoStreams writes histograms of the streams in each database, if stream-stats is on. It first
// runs one step of the count, so that a small server has complete figures as soon as the setting is
// on.
func infoStreams(r *infoReport) {
	if !r.node.Settings.StreamStats() {
		return
	}
	shown := r.node.Host.Shown(r.session)
	for _, m := range shown {
		m.CountStreams(machine.MostAtOnce)
	}
	for db := range r.node.Machines[0].Databases() {
		if stats := machine.StreamStatsOf(shown, db); stats != nil {
			prefix := "db" + strconv.Itoa(db) + "_stream_distrib_"
			r.histogram(prefix+"streams_cgroups", &stats.Groups)
			r.histogram(prefix+"cgroups_pel", &stats.Pending)
			r.histogram(prefix+"cgroups_consumers", &stats.Consumers)
		}
	}
}

// histogram writes the non-empty buckets of h, such as 0=3,2=1,4K=1. It writes no line if all are
// empty.
func (r *infoReport) histogram(name string, h *machine.Histogram) {
	var parts []string
	for place, n := range h {
		if n != 0 {
			parts = append(parts, bucketName(place)+"="+strconv.FormatInt(n, 10))
		}
	}
	if parts != nil {
		r.text(name, strings.Join(parts, ","))
	}
}

// bucketName returns the lower bound of a histogram bucket: 0, 1, 2, 4 … 512, 1K, 2K.
func bucketName(place int) string {
	if place == 0 {
		return "0"
	}
	power := place - 1
	return strconv.Itoa(1<<(power%10)) + []string{"", "K", "M", "G", "T", "P", "E"}[power/10]
}
