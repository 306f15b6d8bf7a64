package combinations

import (
	"slices"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// This file has the commands and rules by which the manual lets a message go. A rule is named by
// its counter in XCFGGET, XGROUP CFGGET or XINFO STREAM.

// groupCounters are the counters of finishers that belong to the group. The stream has the others.
var groupCounters = []string{"dead-letters", "expired", "filtered"}

// removers returns the rules that may have taken a message from its stream.
func (a *account) removers(b *book, it *item) []string {
	rules := a.superseders(b, it)
	switch _, added := it.body.letter(); {
	case b.lacksID(it):
		rules = append(rules, "lost", "trimmed")
	case !a.overLimit(b, it):
	case added != "" && len(b.was.groups)+len(b.groups)+a.reconfigs == 0 && !a.uncorrected():
		rules = append(rules, "lost") // a dead letter that no group has finished
	default:
		rules = append(rules, "trimmed")
	}
	if a.inForce(b, "DELETEACKED") || a.inForce(b, "KEEP") {
		rules = append(rules, "deleted-acked", "filtered")
	}
	if a.mayExpire(b, it) {
		rules = append(rules, "expired")
	}
	return rules
}

// finishers returns the rules that may have taken a message from a group that was not done with it.
func (a *account) finishers(b *book, g *groupBook, it *item) (rules []string) {
	was, is := g.was.config, b.is.group(g.was.name).config
	if it.now == nil {
		rules = a.superseders(b, it)
		spares := a.always(b.was.config, b.is.config, "TRIMMODE", "ACKED")
		if a.inForce(b, "GROUPIDLE") || b.lacksID(it) || a.overLimit(b, it) && !spares && !a.onlyMoves() {
			rules = append(rules, "lost")
		}
	}
	if a.hasLetter(g, it) {
		rules = append(rules, "dead-letters")
	}
	if a.mayExpire(b, it) && !a.always(was, is, "EXPIRED", "DLQ") {
		rules = append(rules, "expired")
	}
	if a.optionsUnseen() || rejects(was.option("FILTER"), it.body) || rejects(is.option("FILTER"), it.body) {
		rules = append(rules, "filtered")
	}
	return rules
}

// superseders returns the rules by which another message may stand for this one.
func (a *account) superseders(b *book, it *item) (rules []string) {
	named := func(it *item) bool {
		return it.add != nil && (slices.Contains(it.add, "UNIQUE") || a.inForce(b, "UNIQUEFIELD"))
	}
	if slices.Contains(it.add, "IDMP") || slices.Contains(it.add, "IDMPAUTO") {
		rules = append(rules, "iids-duplicates")
	}
	if named(it) {
		rules = append(rules, "deduplicated")
	}
	if slices.ContainsFunc(b.items, func(other *item) bool { return other != it && named(other) }) {
		rules = append(rules, "replaced")
	}
	return rules
}

// dismissed reports whether a command has ended a group's work on a message.
func (a *account) dismissed(b *book, g *groupBook, it *item, was debt) bool {
	pending := was.state != unread || a.writes > 1
	switch {
	case pending && slices.Contains(g.acked, it.id), slices.Contains(g.taken, it.body):
		return true
	case was.state == unread && !g.skipped.Less(it.id):
		return true
	case it.now == nil && b.removes(it, a.inForce(b, "GROUPIDLE")):
		return true
	case slices.Contains(g.departed, was.consumer), len(g.departed) > 0 && a.writes > 1:
		// As in Redis, the pending entries of a consumer go with it, unless the stream is a queue.
		queue := b.was.config.has("DELETEACKED") || b.was.config.has("KEEP") || b.was.config.option("TRIMMODE") == "ACKED"
		return a.reconfigs > 0 || !g.was.config.has("VISIBILITY") && (!queue || a.uncorrected())
	}
	return false
}

// removes reports whether a command has asked to remove a message. ACKED counts only if unneeded.
func (b *book) removes(it *item, unneeded bool) bool {
	return slices.ContainsFunc(b.removals, func(r removal) bool { return (unneeded || !r.acked) && r.covers(b, it) })
}

// overLimit reports whether MAXLEN, MAXBYTES or MAXAGE may have had no room for a message.
func (a *account) overLimit(b *book, it *item) bool {
	nowMS := a.nowMS
	if a.level < 3 { // an op has only the time of ids, which never goes back
		nowMS = max(nowMS, a.turnedMS)
	}
	return a.optionsUnseen() || slices.ContainsFunc([]config{b.was.config, b.is.config}, func(c config) bool {
		full := c.has("MAXBYTES") || c.has("MAXLEN") && b.longest() > c.counter("MAXLEN")
		return full && c.option("OVERFLOW") == "TRIM" || it.older(c.option("MAXAGE"), nowMS)
	})
}

// outlivesKeep reports whether KEEP was over for a message during the whole step.
func (a *account) outlivesKeep(b *book, it *item) bool {
	const firstTimeMS = 1e12               // lower ids are counters
	if it.body.field("dlq-stream") != "" { // a policy may spare it
		return false
	}
	keep := b.is.config.option("KEEP")
	old := b.is.last.MS >= firstTimeMS && it.older(keep, a.nowMS)
	return a.always(b.was.config, b.is.config, "KEEP", keep) && (keep == "0" || old)
}

// lacksID reports whether the stream may have had no id left for a delayed message.
func (b *book) lacksID(it *item) bool {
	return (it.delayed || it.add != nil) && b.is.last == stream.MaxID
}

// longest returns an upper bound for the length of the stream during the step.
func (b *book) longest() int64 {
	return max(b.was.config.counter("length")+b.rise("entries-added"), int64(len(b.items)))
}

// onlyMoves reports whether the step did nothing but move messages that the server already had.
// Limits may cost an unfinished message only for the sake of a new one, or as time passes.
func (a *account) onlyMoves() bool { return a.writes == 1 && len(a.redrives) == 1 }

// mayExpire reports whether the TTL of a message may be over.
func (a *account) mayExpire(b *book, it *item) bool {
	switch {
	case it.expired, a.optionsUnseen(), it.deadlineMS > 0 && it.deadlineMS <= a.nowMS:
		return true
	case it.delayed: // no command shows its TTL
		return it.id.MS < uint64(a.nowMS) || it.now != nil && it.now.expired
	}
	return (a.reconfigs > 0 || it.arrived) && it.older(b.is.config.option("TTL"), a.nowMS)
}

// older reports whether a duration has passed since the time in the id of a message. 0 never has.
func (it *item) older(duration string, nowMS int64) bool {
	ms, _ := policy.ParseDuration("", []byte(duration))
	return ms > 0 && it.id.MS <= uint64(nowMS-ms)
}

// hasLetter reports whether the step has made a dead letter of a message. It also reports true if
// the letter may have come and gone within the step.
func (a *account) hasLetter(g *groupBook, it *item) bool {
	for _, b := range a.books {
		unseen := b.rise("entries-added")
		for _, other := range b.items {
			original, added := other.body.letter()
			if other.arrived && original == it.body && added.field("dlq-group") == g.was.name {
				return true
			}
			if other.now != nil && !other.now.delayed && (other.arrived || other.delayed || other.add != nil) {
				unseen--
			}
		}
		if unseen > 0 && b.rise("trimmed")+b.rise("deleted-acked")+b.rise("filtered")+b.rise("expired")+int64(len(b.removals)) > 0 {
			return true
		}
	}
	return a.rekeyed && a.writes > 1
}

// inForce reports whether an option of a stream may have been on during the step.
func (a *account) inForce(b *book, option string) bool {
	return b.was.config.has(option) || b.is.config.has(option) || a.optionsUnseen()
}

// always reports whether an option has had a value during the whole step.
func (a *account) always(was, is config, option, value string) bool {
	return was.option(option) == value && is.option(option) == value && !a.optionsUnseen()
}

// optionsUnseen reports whether options may have been in force that neither view shows.
func (a *account) optionsUnseen() bool { return a.reconfigs > 1 }

// uncorrected reports whether the server has to keep the faults of release 0.3.0, because a member
// of that release or an older one must reach the same state.
func (a *account) uncorrected() bool { return a.level < correctedLevel }

const correctedLevel = 4
