package stream

import (
	"unsafe"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/totals"
)

// Counters count what a stream has done by itself.
type Counters struct {
	Trimmed      int64 // entries that retention removed
	DeletedAcked int64 // entries that DELETEACKED removed
	Rejected     int64 // XADDs that were refused because the stream was full
	Delayed      int64 // entries that were added with a delay
	Lost         int64 // removed entries that some group had not acknowledged

	Expired      int64 // entries whose TTL was over
	Replaced     int64 // waiting entries that an entry with the same name has replaced
	Deduplicated int64 // XADDs that added nothing, because an entry with the same name waited
	Missed       int64 // runs of schedules that were left out

	Filtered    int64 // entries that DELETEACKED removed after a filter had passed over them
	LostResults int64 // results of totals that no stream could take
}

// tagged returns the counters of the tagged field, in the order of the encoding.
func (c *Counters) tagged() [6]*int64 {
	return [...]*int64{&c.Expired, &c.Replaced, &c.Deduplicated, &c.Missed, &c.Filtered, &c.LostResults}
}

// list returns the counters of the header, in the order of the encoding.
func (c *Counters) list() [5]*int64 {
	return [...]*int64{&c.Trimmed, &c.DeletedAcked, &c.Rejected, &c.Delayed, &c.Lost}
}

// extension has the parts of a stream that Redis does not have. A stream gets one when it first
// needs it.
type extension struct {
	options  policy.Values
	counters Counters
	delayed  delayQueue

	terms     *terms     // nil until an entry has a deadline or a name
	schedules *schedules // nil until there is one
	totals    []*totals.Total
	history   *History    // nil without TRACE
	disk      *bundleList // nil without bundles
	delayDisk *delayDisk  // nil without bundles of delayed entries

	explicitIDs bool // see ExplicitIDs
}

const extensionBytes = int64(unsafe.Sizeof(extension{}))

// extend returns the extension. It makes one if there is none.
func (s *Stream) extend() *extension {
	if s.ext == nil {
		s.ext = &extension{}
	}
	return s.ext
}

// fork returns a copy that shares only memory that neither side changes.
func (x *extension) fork() *extension {
	if x == nil {
		return nil
	}
	c := *x
	c.delayed, c.terms, c.schedules = x.delayed.fork(), x.terms.fork(), x.schedules.fork()
	c.totals, c.history, c.disk = forkTotals(x.totals), x.history.fork(), x.disk.fork()
	c.delayDisk = x.delayDisk.fork()
	return &c
}

// Options returns the options set on the stream itself.
func (s *Stream) Options() policy.Values {
	if s.ext == nil {
		return policy.Values{}
	}
	return s.ext.options
}

// SetOptions replaces the options set on the stream itself.
func (s *Stream) SetOptions(v policy.Values) {
	if s.ext != nil || v.Len() > 0 {
		s.extend().options = v
	}
}

// ExplicitIDs reports whether SetExplicitIDs has noted that the producers choose the ids.
func (s *Stream) ExplicitIDs() bool { return s.ext != nil && s.ext.explicitIDs }

// SetExplicitIDs sets the result of ExplicitIDs.
func (s *Stream) SetExplicitIDs(yes bool) { s.extend().explicitIDs = yes }

// Counted returns the current counters.
func (s *Stream) Counted() Counters {
	if s.ext == nil {
		return Counters{}
	}
	return s.ext.counters
}

// Counters returns a pointer through which the counters can be changed.
func (s *Stream) Counters() *Counters { return &s.extend().counters }

// Thinned reports whether entries have expired, or were replaced or filtered out. Such entries
// leave from anywhere, so the counters that Redis computes a group's lag from no longer fit.
func (s *Stream) Thinned() bool {
	return s.ext != nil && s.ext.counters.Expired|s.ext.counters.Replaced|s.ext.counters.Filtered != 0
}

// DataBytes returns the size of the live entries: the packed size of their ids, fields and values.
// The names of fields that neighbouring entries share count once. The result depends only on the
// calls made, not on the memory layout.
func (s *Stream) DataBytes() int64 { return s.ResidentBytes() + s.DiskBytes() }

// ResidentBytes returns the part of DataBytes that is not in bundles.
func (s *Stream) ResidentBytes() int64 { return s.packed - s.dead }

// MostDataBytes returns an upper bound for the DataBytes of an entry with these fields.
func MostDataBytes(fields [][]byte) int64 {
	_, packed, _ := entrySize(fields)
	return int64(packed + formSize(fields))
}
