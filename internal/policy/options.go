package policy

import (
	"fmt"
	"strings"

	"github.com/streamd/streamd/resp"
)

// Option is an option of streams or groups: its index in the table. Logs and snapshots store the
// option's name.
type Option uint8

// The options of streams come first. The options of groups follow, beginning with VISIBILITY.
// Other programs can see these numbers, so a new option of either scope comes last.
const (
	MaxLen Option = iota
	MaxAge
	MaxBytes
	TrimMode
	DeleteAcked
	GroupIdle
	Overflow
	DelayField
	TTL
	TTLField
	UniqueField
	UniqueMode
	UniqueWithin
	Trace

	Visibility
	Backoff
	MaxDeliver
	DeadLetters
	ConsumerTTL
	KeyField
	KeyOrder
	KeyTurns
	KeyPending
	MaxPending
	Rate
	KeyRate
	Single
	Paused
	Expired
	Filter
	Retry

	Keep
	numOptions = iota
)

// Scope says whether an option belongs to streams or to groups. A value may combine both.
type Scope uint8

// The scopes.
const (
	OfStreams Scope = 1 << iota
	OfGroups
)

// Row is the description of an option.
type Row struct {
	Name    string
	Default string // default value in canonical form
	What    string // one line for the documentation
	kind    *kind
	words   []string // possible values of a choice

	Needs       []Need // other options that this option depends on
	defaultActs bool   // the default value does not switch the option off

	Since int // feature level that introduced the option, if 3 or later
}

// Limits of values. They are so low that the sum of a time and some durations, or of some counts or
// sizes, cannot overflow an int64.
const (
	maxDurationMS = 36500 * dayMS
	maxCount      = 1_000_000_000_000_000
	maxSize       = 1 << 50
	maxText       = 1024 // most bytes of a value that is a text
	maxDurations  = 64   // most durations in a list
)

// table has the options in the order in which replies and the documentation show them.
var table = [numOptions]Row{
	MaxLen:   {Name: "MAXLEN", kind: count, Default: "0", What: "maximum number of entries; 0: no limit"},
	MaxAge:   {Name: "MAXAGE", kind: duration, Default: "0", What: "how long an entry stays, by the time in its id; 0: no limit"},
	MaxBytes: {Name: "MAXBYTES", kind: size, Default: "0", What: "maximum size of the stream's data; 0: no limit"},
	TrimMode: {
		Name:    "TRIMMODE",
		kind:    choice,
		words:   []string{"KEEPREF", "DELREF", acked},
		Default: "KEEPREF",
		What: "how trimming treats groups: KEEPREF leaves their pending entries, DELREF removes those too, " +
			"and ACKED spares entries that a group has not acknowledged",
		Needs: []Need{{[]requirement{{MaxLen, ""}, {MaxAge, ""}, {MaxBytes, ""}}, "it holds for what commands trim"}},
	},
	DeleteAcked: {
		Name:    "DELETEACKED",
		kind:    choice,
		words:   yesNo,
		Default: "no",
		What:    "delete an entry when a group received it and none has it unread or pending: the stream is a queue",
	},
	GroupIdle: {
		Name:    "GROUPIDLE",
		kind:    duration,
		Default: "0",
		What:    "a group that is idle for this time no longer protects its entries from deletion; 0: off",
		Needs:   []Need{{[]requirement{{DeleteAcked, yes}, {TrimMode, acked}, {Keep, ""}}, "only commands with ACKED wait for groups"}},
	},
	Overflow: {
		Name:    "OVERFLOW",
		kind:    choice,
		words:   []string{"TRIM", reject},
		Default: "TRIM",
		What:    "when the stream is full, remove old entries or refuse the XADD",
		Needs:   []Need{{[]requirement{{MaxLen, ""}, {MaxBytes, ""}}, "the stream is never full, and no XADD refused"}},
	},
	DelayField: {Name: "DELAYFIELD", kind: path, What: "entries with this field, or path into JSON, are delayed by its value; empty: none"},

	TTL: {
		Name:    "TTL",
		kind:    duration,
		Default: "0",
		Since:   3,
		What:    "entries expire this long after they were added, unless they have a TTL of their own; 0: never",
	},
	TTLField: {
		Name:  "TTLFIELD",
		kind:  path,
		Since: 3,
		What:  "the field, or path into JSON, whose value is the TTL of an entry; empty: none",
	},
	UniqueField: {
		Name:  "UNIQUEFIELD",
		kind:  path,
		Since: 3,
		What:  "the field, or path into JSON, whose value is the name of an entry; one entry of a name waits at a time; empty: none",
	},
	UniqueMode: {
		Name:    "UNIQUEMODE",
		kind:    choice,
		words:   []string{"KEEP", replace},
		Default: "KEEP",
		Since:   3,
		What:    "when an entry of the same name waits, keep it or replace it",
		Needs:   []Need{{[]requirement{{UniqueField, ""}}, "only XADD with UNIQUE gives names to entries"}},
	},
	UniqueWithin: {
		Name:    "UNIQUEWITHIN",
		kind:    duration,
		Default: "1h",
		Since:   3,
		What:    "entries of a name replace each other for this time, then the waiting one stays; 0: no limit",
		Needs:   []Need{{[]requirement{{UniqueMode, replace}}, "only XADD with REPLACE replaces entries"}},
	},
	Trace: {
		Name:    "TRACE",
		kind:    duration,
		Default: "0",
		Since:   3,
		What:    "how long XTRACE remembers what happened to each entry, in at most 64mb; 0: off",
	},
	Keep: {
		Name:    "KEEP",
		kind:    lifetime,
		Default: forever,
		Since:   6,
		What: "how long a finished entry stays at most, by the time in its id; it is deleted sooner if room is short. " +
			"Replies show KEEP only where it is set",
		Needs: []Need{{[]requirement{{DeleteAcked, "no"}}, "finished entries are deleted at once"}},
	},

	Visibility: {
		Name:    "VISIBILITY",
		kind:    duration,
		Default: "0",
		What:    "how long a consumer may hold an entry before that counts as a failure; 0: for ever",
	},
	Backoff: {
		Name:        "BACKOFF",
		kind:        durations,
		Default:     "1s",
		What:        "wait before the 1st, 2nd, … retry; the last repeats",
		Needs:       []Need{{[]requirement{{Visibility, ""}}, "no entry is delivered again by itself"}},
		defaultActs: true,
	},
	MaxDeliver: {
		Name:    "MAXDELIVER",
		kind:    count,
		Default: "0",
		What:    "maximum deliveries of an entry before it becomes a dead letter; 0: no limit",
		Needs:   []Need{{[]requirement{{Visibility, ""}}, "no entry is delivered again by itself, and the limit is for claims"}},
	},
	DeadLetters: {
		Name:        "DLQ",
		kind:        someText,
		Default:     ownDeadLetters,
		What:        "stream for dead letters: `*` stands for the key, `{*}` for the key in braces, or as it is if it has a hash tag",
		Needs:       []Need{{[]requirement{{MaxDeliver, ""}, {Expired, toDLQ}}, "only XNACK with FATAL makes dead letters"}},
		defaultActs: true,
	},
	ConsumerTTL: {
		Name:    "CONSUMERTTL",
		kind:    duration,
		Default: "0",
		What:    "a consumer without pending entries is removed after this idle time; 0: never",
	},

	KeyField: {
		Name:  "KEYFIELD",
		kind:  path,
		Since: 3,
		What:  "the field, or path into JSON, whose value is the key of an entry; empty: none",
	},
	KeyOrder: {
		Name:    "KEYORDER",
		kind:    choice,
		words:   yesNo,
		Default: "no",
		Since:   3,
		What: "entries of one key are worked on one at a time, in the order of their ids; " +
			"without KEYFIELD all entries have the same key",
		Needs: []Need{needsVisibility, {[]requirement{{MaxDeliver, ""}}, "one message that always fails stops its key"}},
	},
	KeyTurns: {
		Name:    "KEYTURNS",
		kind:    choice,
		words:   yesNo,
		Default: "no",
		Since:   3,
		What:    "keys take turns, so that a key with many entries holds up no other",
		Needs:   []Need{{[]requirement{{KeyField, ""}}, noKeys}},
	},
	KeyPending: {
		Name:    "KEYPENDING",
		kind:    count,
		Default: "0",
		Since:   3,
		What:    "maximum entries of one key that consumers hold at a time; 0: no limit",
		Needs:   []Need{needsKeys, needsVisibility},
	},
	MaxPending: {
		Name:    "MAXPENDING",
		kind:    count,
		Default: "0",
		Since:   3,
		What:    "maximum entries that consumers hold at a time; 0: no limit",
		Needs:   []Need{needsVisibility},
	},
	Rate:    {Name: "RATE", kind: rate, Default: "0", Since: 3, What: "maximum deliveries per period, retries included; 0: no limit"},
	KeyRate: {Name: "KEYRATE", kind: rate, Default: "0", Since: 3, What: "like RATE, for each key", Needs: []Need{needsKeys}},
	Single: {
		Name:    "SINGLE",
		kind:    duration,
		Default: "0",
		Since:   3,
		What:    "one consumer gets all entries; another takes over when it has been idle for this time; 0: off",
	},
	Paused: {Name: "PAUSED", kind: choice, words: yesNo, Default: "no", Since: 3, What: "`>` delivers nothing, and readers wait"},
	Expired: {
		Name:    "EXPIRED",
		kind:    choice,
		words:   []string{"DROP", toDLQ},
		Default: "DROP",
		Since:   3,
		What:    "an entry that expires before it is acknowledged is dropped, or becomes a dead letter",
	},
	Filter: {
		Name:  "FILTER",
		kind:  expression,
		Since: 3,
		What:  "the group gets only entries that match; the others count as read and acknowledged; empty: it gets all",
	},
	Retry: {
		Name:    "RETRY",
		kind:    choice,
		words:   yesNo,
		Default: "no",
		Since:   5,
		What: "yes sets these defaults: VISIBILITY 30s, BACKOFF 1s,5s,30s,2m,10m, MAXDELIVER 10, CONSUMERTTL 1h. " +
			"Policies and the group's own options win over them. Replies show RETRY only where it is set",
	},
}

// retryDefaults has the defaults of a group with RETRY yes. Logs and snapshots store only RETRY, so
// these values must never change.
var retryDefaults = [numOptions]string{Visibility: "30s", Backoff: "1s,5s,30s,2m,10m", MaxDeliver: "10", ConsumerTTL: "1h"}

const noKeys = "entries have no keys, so it has no effect"

// Needs that several options have.
var (
	needsVisibility = Need{[]requirement{{Visibility, ""}}, "the entries of a dead worker count as held until they are claimed"}
	needsKeys       = Need{[]requirement{{KeyField, ""}, {KeyOrder, yes}}, noKeys}
)

// Values that rules compare with.
const (
	yes     = "yes"
	reject  = "REJECT"
	acked   = "ACKED"
	replace = "REPLACE"
	toDLQ   = "DLQ"
	forever = "forever"
)

var yesNo = []string{yes, "no"}

// ownDeadLetters names a separate stream for each key, in the same slot.
const ownDeadLetters = "{*}:dead"

// Scope returns the scope of o.
func (o Option) Scope() Scope {
	if o < Visibility || o == Keep {
		return OfStreams
	}
	return OfGroups
}

// Options returns the options of a scope in the order of the table.
func Options(s Scope) []Option {
	all := make([]Option, 0, numOptions)
	for o := range Option(numOptions) {
		if o.Scope()&s != 0 {
			all = append(all, o)
		}
	}
	return all
}

// Row returns the row of o.
func (o Option) Row() *Row { return &table[o] }

// String returns the name.
func (o Option) String() string { return table[o].Name }

// Find returns the option with a name, which may be in upper or lower case.
func Find(name []byte) (Option, bool) {
	for o := range table {
		if len(name) == len(table[o].Name) && strings.EqualFold(string(name), table[o].Name) {
			return Option(o), true
		}
	}
	return 0, false
}

// Level returns the lowest feature level that knows all options in pairs. pairs alternates names
// and values, as in an op.
func Level(pairs [][]byte) int {
	level := 2 // the level that introduced options
	for i := 0; i < len(pairs); i += 2 {
		if o, known := Find(pairs[i]); known {
			level = max(level, table[o].Since)
		}
	}
	return level
}

// Default is a value that removes an option.
const Default = "default"

// Parse returns the canonical form of a value: values with the same meaning have the same form. The
// error describes the valid values.
func (o Option) Parse(given []byte) (string, error) {
	r := &table[o]
	if text, ok := r.kind.parse(r, string(given)); ok {
		return text, nil
	}
	hint := ""
	switch {
	case r.kind == expression:
		_, err := ParseFilter(given)
		return "", err
	case r.kind == duration:
		_, err := ParseDuration(r.Name, given)
		return "", err
	case r.kind == lifetime:
		hint = durationHint(string(given))
	case r.kind == path && len(given) <= maxText:
		return "", CheckPath(r.Name, given)
	}
	return "", resp.Error(fmt.Sprintf("ERR %s cannot be '%.128s': it takes %s%s", r.Name, given, r.Takes(), hint))
}

// Value returns the placeholder for a value in the grammar of a command.
func (r *Row) Value() string { return r.kind.name }

// Takes describes the valid values.
func (r *Row) Takes() string {
	if r.kind == choice {
		return orList(r.words)
	}
	return r.kind.takes
}
