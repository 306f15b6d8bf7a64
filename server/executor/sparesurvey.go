package executor

import (
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/shard"
)

// shedSamples is how many streams are measured for each choice. Among more than manyStreams, each
// choice frees little, so a quarter of them has to do.
const (
	shedSamples = 16
	manyStreams = 1000
)

// spareSurvey chooses the stream that loses spare data next. It walks over the streams in laps, a
// few at each choice, and so knows what the others could free.
type spareSurvey struct {
	shard  int // index of the shard that cursor is in
	cursor machine.SpareCursor

	need    shortage    // the spare data that counts
	largest spareStream // it competes with the next samples
	lap     spareSum    // of the lap under way
	known   spareSum    // of the last lap
	lapped  bool        // known is recent
	minUsed int64       // the least memory in use since the last lap ended; 0: not yet measured
}

// spareSum adds up the streams that have spare data.
type spareSum struct{ streams, bytes int64 }

// spareStream is a stream with spare data.
type spareStream struct {
	shard *shard.Shard // nil: there is no such stream
	db    int
	key   string

	finished  bool // it sheds finished entries, not history
	sizeBytes int64
}

// noteUsed makes the survey finish its lap at once if the data has grown by more than maxGrowth.
func (v *spareSurvey) noteUsed(used, maxGrowth int64) {
	if v.minUsed == 0 || used < v.minUsed {
		v.minUsed = used
	}
	v.lapped = v.lapped && used-v.minUsed <= maxGrowth
}

// choose returns the stream that should shed, if it knows one. more reports whether the next call
// may find one. A stream with up to slightBytes is chosen only if it has at least the average, and
// if the need is urgent or all streams together have more than slightBytes.
func (v *spareSurvey) choose(shards []*shard.Shard, slightBytes, nowMS int64) (x spareStream, more bool) {
	need := v.need
	last := v.largest
	v.largest = spareStream{}
	for _, sh := range shards {
		if sh == last.shard && numSpare(sh) > 0 && last.db < sh.Machine.Databases() {
			v.largest = spareOf(sh, last.db, sh.Machine.StreamAt(last.db, []byte(last.key)), need, nowMS)
		}
	}
	unlisted := v.sample(shards, nowMS)
	size := v.largest.sizeBytes
	worthwhile := v.known.bytes > slightBytes || need.urgent && v.known.streams > 0
	if size > slightBytes || size > 0 && worthwhile && size >= v.known.bytes/v.known.streams {
		return v.largest, true
	}
	return spareStream{}, worthwhile || unlisted || !v.lapped || need.urgent && size > 0
}

// sample measures the next streams, but none beyond the end of the lap. It unlists the streams that
// have no spare data at all, and reports whether it has met one.
func (v *spareSurvey) sample(shards []*shard.Shard, nowMS int64) (unlisted bool) {
	left := shedSamples
	if v.known.streams > manyStreams {
		left /= 4
	}
	for left > 0 && v.shard < len(shards) {
		var db int
		var o *machine.Object
		sh := shards[v.shard]
		if numSpare(sh) > 0 {
			db, o = v.cursor.Next(sh.Machine)
		}
		if o == nil {
			v.shard++
			v.cursor = machine.SpareCursor{}
			continue
		}
		left--
		x := spareOf(sh, db, o, v.need, nowMS)
		if x.sizeBytes > 0 {
			v.lap.streams++
			v.lap.bytes += x.sizeBytes
		} else if !mayHaveSpare(sh, o) {
			o.UnlistSpare()
			unlisted = true
		}
		if x.sizeBytes > v.largest.sizeBytes {
			v.largest = x
		}
	}
	if v.shard >= len(shards) {
		*v = spareSurvey{need: v.need, largest: v.largest, known: v.lap, lapped: true}
	}
	return unlisted
}

// numSpare counts the streams of a shard in which this node may shed.
func numSpare(sh *shard.Shard) int {
	if sh.Level < machine.RoomLevel || sh.Dividing() {
		return 0
	}
	if n := sh.Machine.NumSpare(); n > 0 && sh.TimeCounts() {
		return n
	}
	return 0
}

// mayHaveSpare reports whether o has spare data, or gets some by time alone.
func mayHaveSpare(sh *shard.Shard, o *machine.Object) bool {
	return !sh.Machine.OnHold(o) &&
		(streams.KeepsFinished(o) || o.Stream.History().SpareBytes() > 0 || o.Groups.Keeping().PassedMS != 0)
}

// spareOf describes the stream o, which may be nil. The size is 0 if o has nothing that is needed.
func spareOf(sh *shard.Shard, db int, o *machine.Object, need shortage, nowMS int64) spareStream {
	if o == nil || sh.Machine.OnHold(o) {
		return spareStream{}
	}
	x := spareStream{shard: sh, db: db, key: o.Key(), finished: true}
	if bundled := o.Stream.Bundled(); bundled && need.bundled || !bundled && need.resident {
		x.sizeBytes = streams.SpareBytes(sh.Machine, o)
		if x.sizeBytes == 0 && need.urgent && streams.MayEndGrace(o, nowMS) {
			x.sizeBytes = 1 // entries that no group has received come after all others
		}
	}
	if size := o.Stream.History().SpareBytes(); need.history && size > x.sizeBytes {
		x.finished = false
		x.sizeBytes = size
	}
	return x
}
