package policy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
)

// References says what happens to the references of groups to trimmed entries: KEEPREF, DELREF or
// ACKED.
type References uint8

// The values of References, in the order of the words of TRIMMODE.
const (
	KeepRef References = iota
	DelRef
	Acked
)

// StreamRules are the options in force for a stream, in parsed form. Zero means off or no limit.
type StreamRules struct {
	MaxLen      int64
	MaxAgeMS    int64
	MaxBytes    int64
	TrimMode    References
	DeleteAcked bool
	GroupIdleMS int64
	Reject      bool   // OVERFLOW is REJECT
	DelayField  string // field that delays an entry by its value

	TTLMS       int64
	TTLField    string
	UniqueField string
	Replace     bool // UNIQUEMODE is REPLACE
	// WithinMS is UNIQUEWITHIN. It is 0 for the default, and negative for no limit.
	WithinMS int64
	TraceMS  int64
	// HasKeep reports whether KEEP is a duration. KEEP 0 sets DeleteAcked, which leaves KeepMS at 0.
	HasKeep bool
	KeepMS  int64
	// KeepsForever reports whether KEEP is set to forever, so that finished entries are wanted.
	KeepsForever bool
	// KeepByPolicy reports whether it is the KEEP of a policy that deletes finished entries. Equal
	// ignores it.
	KeepByPolicy bool

	DelayPath, TTLPath, UniquePath field.Path // DelayField, TTLField and UniqueField, parsed
}

// Equal reports whether r and other are the same rules.
func (r *StreamRules) Equal(other *StreamRules) bool {
	rest := *other
	rest.KeepByPolicy = r.KeepByPolicy
	rest.DelayPath, rest.TTLPath, rest.UniquePath = r.DelayPath, r.TTLPath, r.UniquePath
	return *r == rest && r.DelayPath.Equal(other.DelayPath) && r.TTLPath.Equal(other.TTLPath) && r.UniquePath.Equal(other.UniquePath)
}

// DefaultWithinMS is how long entries of a name replace each other, if nothing else is said.
const DefaultWithinMS = 60 * 60 * 1000

// DeletesFinished reports whether DELETEACKED or KEEP deletes the entries that groups have
// finished.
func (r *StreamRules) DeletesFinished() bool { return r.DeleteAcked || r.KeepMS > 0 }

// HeedsGroups reports whether acknowledgements of groups affect which entries are removed.
func (r *StreamRules) HeedsGroups() bool {
	return r.DeletesFinished() || r.TrimMode == Acked && (r.MaxLen > 0 || r.MaxBytes > 0 || r.MaxAgeMS > 0)
}

// GroupRules are the options in force for a group, in parsed form. Zero means off or no limit.
type GroupRules struct {
	VisibilityMS  int64
	BackoffMS     []int64 // has at least one item
	MaxDeliver    int64
	DeadLetters   string // pattern for DeadLetterKey; "": the group has no dead letters
	OtherSlot     bool   // the DLQ may be in another slot than the stream
	ConsumerTTLMS int64
	// OwnDeadLetters reports whether the DLQ was set on the group itself, rather than by a policy
	// or by default.
	OwnDeadLetters bool
	KeyField       string     // also set if no option of Flow uses it
	KeyPath        field.Path // KeyField, parsed
	Flow           Flow
	Paused         bool
	Retry          bool           // RETRY is yes, so the entries are jobs
	BuriesExpired  bool           // EXPIRED is DLQ
	Filter         *filter.Filter // Flow.Filter, parsed
}

// OtherGrammar reports whether r has the same KEYFIELD or FILTER text as `before`, but reads it in
// another grammar.
func (r *GroupRules) OtherGrammar(before *GroupRules) bool {
	return r.Flow.KeyField != "" && r.Flow.KeyField == before.Flow.KeyField && !r.KeyPath.Equal(before.KeyPath) ||
		r.Flow.Filter == before.Flow.Filter && !r.Filter.Equal(before.Filter)
}

// WatchesConsumers reports whether it matters when the consumers of the group last asked.
func (r *GroupRules) WatchesConsumers() bool { return r.ConsumerTTLMS > 0 || r.Flow.SingleMS > 0 }

// Buries reports whether r and other turn the same entries into dead letters, in the same stream.
func (r *GroupRules) Buries(other *GroupRules) bool {
	return r.MaxDeliver == other.MaxDeliver && r.DeadLetters == other.DeadLetters &&
		r.OtherSlot == other.OtherSlot && r.OwnDeadLetters == other.OwnDeadLetters &&
		r.BuriesExpired == other.BuriesExpired
}

// Setting is an option with the value in force and its source: "set", "policy NAME" or "default".
type Setting struct {
	Option Option
	Text   string
	value  Value   // as it is stored; zero for a default
	from   *Policy // policy with the value; nil: set directly, or the default
	unfit  bool    // the DLQ of the policy in `from` may be in another shard, so it is not used
	set    bool    // the option is set on the stream or group itself
}

// Source returns the source of the value.
func (s Setting) Source() string {
	switch {
	case s.unfit:
		return "default: the stream that policy " + s.from.Name + " names may be in another shard"
	case s.from != nil:
		return "policy " + s.from.Name
	case s.set:
		return "set"
	}
	return "default"
}

// resolver finds the values in force for one stream or group.
type resolver struct {
	own      Values
	policies []*Policy // policies that apply, sorted by name
}

func (r resolver) resolve(o Option) Setting {
	if v, ok := r.own.value(o); ok {
		return Setting{Option: o, Text: v.Canonical(), value: v, set: true}
	}
	for _, p := range r.policies {
		v, ok := p.Values.value(o)
		if !ok {
			continue
		}
		if o == DeadLetters && !p.Whole && !keepsSlot(v.Text) {
			return Setting{Option: o, Text: ownDeadLetters, from: p, unfit: true}
		}
		return Setting{Option: o, Text: v.Canonical(), value: v, from: p}
	}
	if retryDefaults[o] != "" && r.resolve(Retry).Text == yes {
		return Setting{Option: o, Text: retryDefaults[o]}
	}
	return Setting{Option: o, Text: table[o].Default}
}

func (r resolver) number(o Option) int64 {
	text := r.resolve(o).Text
	switch table[o].kind {
	case duration, lifetime:
		n, _ := parseDuration(text)
		return n
	case size:
		n, _ := parseSize(text)
		return n
	case choice:
		return int64(slices.Index(table[o].words, text))
	}
	n, _, _ := number(text)
	return n
}

func (r resolver) streamRules() *StreamRules {
	rules := StreamRules{
		MaxLen:      r.number(MaxLen),
		MaxAgeMS:    r.number(MaxAge),
		MaxBytes:    r.number(MaxBytes),
		TrimMode:    References(r.number(TrimMode)),
		DeleteAcked: r.resolve(DeleteAcked).Text == yes,
		GroupIdleMS: r.number(GroupIdle),
		Reject:      r.resolve(Overflow).Text == reject,
		DelayPath:   r.resolve(DelayField).path(),
		TTLMS:       r.number(TTL),
		TTLPath:     r.resolve(TTLField).path(),
		UniquePath:  r.resolve(UniqueField).path(),
		Replace:     r.resolve(UniqueMode).Text == replace,
		TraceMS:     r.number(Trace),
	}
	rules.DelayField, rules.TTLField, rules.UniqueField = rules.DelayPath.Text, rules.TTLPath.Text, rules.UniquePath.Text
	if ms := r.number(UniqueWithin); ms != DefaultWithinMS {
		rules.WithinMS = cmp.Or(ms, -1)
	}
	keep := r.resolve(Keep)
	rules.HasKeep = keep.Text != forever
	rules.KeepsForever = !rules.HasKeep && (keep.set || keep.from != nil)
	if rules.HasKeep && !rules.DeleteAcked {
		rules.KeepByPolicy = keep.from != nil
		rules.KeepMS = r.number(Keep)
		rules.DeleteAcked = rules.KeepMS == 0
	}
	if rules == (StreamRules{}) {
		return nil
	}
	return &rules
}

func (r resolver) groupRules() *GroupRules {
	rules := GroupRules{VisibilityMS: r.number(Visibility), MaxDeliver: r.number(MaxDeliver), ConsumerTTLMS: r.number(ConsumerTTL)}
	rules.BuriesExpired = r.resolve(Expired).Text == toDLQ
	if dlq := r.resolve(DeadLetters); dlq.set || dlq.from != nil || rules.BuriesExpired || rules.VisibilityMS > 0 || rules.MaxDeliver > 0 {
		rules.DeadLetters, rules.OtherSlot, rules.OwnDeadLetters = dlq.Text, dlq.set || dlq.from != nil && dlq.from.Whole, dlq.set
	}
	rules.KeyPath, rules.Flow, rules.Paused = r.resolve(KeyField).path(), r.flow(), r.resolve(Paused).Text == yes
	rules.KeyField = rules.KeyPath.Text
	if rules.DeadLetters == "" && rules.ConsumerTTLMS == 0 && rules.KeyField == "" && !rules.Flow.On() && !rules.Paused {
		return nil
	}
	rules.Retry = r.resolve(Retry).Text == yes
	rules.Filter = r.resolve(Filter).filter()
	for wait := range strings.SplitSeq(r.resolve(Backoff).Text, ",") {
		ms, _ := parseDuration(wait)
		rules.BackoffMS = append(rules.BackoffMS, ms)
	}
	return &rules
}
