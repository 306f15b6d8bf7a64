package policy

import (
	"fmt"
	"strconv"
)

// Flow has the options in force that decide which entry of a group goes next, and when. Options
// without an effect are zero. With the zero value, entries go in the order of their ids.
type Flow struct {
	KeyField   string // "": entries have no keys, or with Order all have the same key
	Filter     string // "": the group gets all entries
	Order      bool
	Turns      bool
	KeyPending int64
	MaxPending int64
	Rate       Limit
	KeyRate    Limit
	SingleMS   int64
	Retries    bool // the group has VISIBILITY
}

// On reports whether any option has an effect.
func (f *Flow) On() bool { return *f != Flow{} }

// Limit is a rate: at most N deliveries in any period of PerMS. The zero value is no limit.
type Limit struct{ N, PerMS int64 }

var rate = &kind{"rate", fmt.Sprintf("a number from 1 to %d and a duration, such as 100/1s or 5/10m, or 0", int64(maxCount)),
	func(_ *Row, given string) (string, bool) {
		l, ok := parseLimit(given)
		if l.N == 0 {
			return "0", ok
		}
		return strconv.FormatInt(l.N, 10) + "/" + formatDuration(l.PerMS), ok
	}}

func (r resolver) limit(o Option) Limit {
	l, _ := parseLimit(r.resolve(o).Text)
	return l
}

func (r resolver) flow() Flow {
	f := Flow{Order: r.resolve(KeyOrder).Text == yes, MaxPending: r.number(MaxPending), Rate: r.limit(Rate), SingleMS: r.number(Single)}
	f.Filter = r.resolve(Filter).Text
	name := r.resolve(KeyField).Text
	if name != "" || f.Order {
		f.KeyPending, f.KeyRate = r.number(KeyPending), r.limit(KeyRate)
		f.Turns = name != "" && r.resolve(KeyTurns).Text == yes
	}
	if f.Order || f.Turns || f.KeyPending > 0 || f.KeyRate.N > 0 {
		f.KeyField = name
	}
	f.Retries = f.On() && r.number(Visibility) > 0
	return f
}
