package stream

import (
	"math"
	"slices"
	"strconv"
)

// ID names an entry: two unsigned 64-bit numbers, ordered by MS, then Seq. MS is a Unix time in milliseconds by
// convention only.
type ID struct{ MS, Seq uint64 }

// MinID and MaxID bound every id.
var (
	MinID = ID{}
	MaxID = ID{math.MaxUint64, math.MaxUint64}
)

// Compare returns -1, 0 or +1.
func (a ID) Compare(b ID) int {
	switch {
	case a.MS < b.MS || a.MS == b.MS && a.Seq < b.Seq:
		return -1
	case a == b:
		return 0
	}
	return 1
}

// Less tells whether a comes before b.
func (a ID) Less(b ID) bool { return a.MS < b.MS || a.MS == b.MS && a.Seq < b.Seq }

// IsZero tells whether a is 0-0.
func (a ID) IsZero() bool { return a == ID{} }

// Next returns the successor; false when a is MaxID.
func (a ID) Next() (ID, bool) {
	if a.Seq < math.MaxUint64 {
		return ID{a.MS, a.Seq + 1}, true
	}
	if a.MS < math.MaxUint64 {
		return ID{a.MS + 1, 0}, true
	}
	return a, false
}

// Prev returns the predecessor; false when a is 0-0.
func (a ID) Prev() (ID, bool) {
	if a.Seq > 0 {
		return ID{a.MS, a.Seq - 1}, true
	}
	if a.MS > 0 {
		return ID{a.MS - 1, math.MaxUint64}, true
	}
	return a, false
}

// Append appends the canonical form "ms-seq".
func (a ID) Append(b []byte) []byte {
	b = strconv.AppendUint(b, a.MS, 10)
	b = append(b, '-')
	return strconv.AppendUint(b, a.Seq, 10)
}

// AppendRESP appends the canonical form as a RESP bulk string.
func (a ID) AppendRESP(b []byte) []byte {
	b = slices.Grow(b, maxIDReply+wordSlack)
	return b[:len(b)+a.putRESP(b[len(b):cap(b)])]
}

// putRESP writes what AppendRESP appends into buf, which has wordSlack bytes more than that takes,
// and returns the bytes used.
func (a ID) putRESP(buf []byte) int {
	p := putHead(buf, '$', digits(a.MS)+1+digits(a.Seq))
	p += putDecimal(buf[p:], a.MS)
	buf[p] = '-'
	p += 1 + putDecimal(buf[p+1:], a.Seq)
	buf[p], buf[p+1] = '\r', '\n'
	return p + 2
}

// IDText writes ids that mostly follow each other. It keeps the text of ten ids that differ only in
// their last digit.
type IDText struct {
	first ID  // of the ten
	size  int // of text in use; 0: nothing is kept yet
	text  [maxIDReply + wordSlack]byte
}

// AppendRESP is ID.AppendRESP.
func (t *IDText) AppendRESP(b []byte, a ID) []byte {
	last := a.Seq - t.first.Seq
	if a.MS != t.first.MS || a.Seq < t.first.Seq || last > 9 || t.size == 0 {
		last = a.Seq % 10
		t.first, t.size = ID{a.MS, a.Seq - last}, a.putRESP(t.text[:])
	}
	b = slices.Grow(b, maxIDReply)
	buf := (*[maxIDReply]byte)(b[len(b):cap(b)])
	*buf = [maxIDReply]byte(t.text[:])
	buf[t.size-3] = '0' + byte(last)
	return b[:len(b)+t.size]
}

func (a ID) String() string { return string(a.Append(nil)) }
