package queue

import (
	"log/slog"
	"slices"
	"time"
)

// keeper sets the option KEEP of one stream, or warns if the stream has no retention. None of its
// failures stops a worker: the messages must be worked on with an older server too, and by a user
// who may not see or change the stream's options.
type keeper struct {
	stream string
	keep   *time.Duration // nil: only warn
	log    *slog.Logger

	applied bool // the stream has had the worker's value
	warned  bool // the log has reported a refusal
	ended   bool // a further check cannot help
}

// check runs at the start, and then now and again: the server may have been upgraded, or the stream
// made anew. It leaves a value that somebody has set after this worker did.
func (k *keeper) check(do func(args ...any) (any, error)) {
	if k.ended {
		return
	}
	reply, err := do("xcfgget", k.stream)
	k.ended = k.keep == nil || code(err) == "NOPERM"
	options := asMap(reply)
	current := as[string](options["KEEP"])
	if k.keep != nil && *k.keep > 0 && options["DELETEACKED"] == "yes" && !k.applied && !k.warned {
		k.log.Warn("DELETEACKED wins over KEEP", "fix", "XCFGSET "+k.stream+" DELETEACKED no")
	}
	switch {
	case k.keep == nil:
		if err == nil && current == "" && !hasRetention(options) {
			k.log.Warn("finished messages are never deleted", "fix", "work --keep 1d, queue.Keep(24*time.Hour) or XCFGSET "+
				k.stream+" KEEP 1d; the value forever keeps them without this warning")
		}
	case err != nil && !k.ended: // the next check tries again
	case current != "" && (k.applied || sameDuration(parseKeep(current), *k.keep)):
		k.applied = true
	default:
		k.set(do, current)
	}
}

func (k *keeper) set(do func(args ...any) (any, error), current string) {
	value := "forever"
	if *k.keep != Forever {
		value = readableDuration(*k.keep)
	}
	_, err := do("xcfgset", k.stream, "KEEP", value)
	if err == nil {
		k.applied = true
		k.log.Info("changed an option", "option", "KEEP", "from", current, "to", value)
		return
	}
	fix := "KEEP needs streamd 0.6.0 on all nodes"
	if code(err) == "NOPERM" {
		k.ended = true
		fix = "set KEEP " + value + " in a policy and give the user +xcfgget, or give it +xcfgget +xcfgset"
	}
	if !k.warned && code(err) != "" {
		k.warned = true
		k.log.Warn("cannot set KEEP", "error", err, "fix", fix)
	}
}

func parseKeep(text string) time.Duration {
	if text == "forever" {
		return Forever
	}
	return parseDuration(text)
}

// hasRetention reports whether an option other than KEEP deletes entries of a stream.
func hasRetention(options map[any]any) bool {
	names := []string{"DELETEACKED", "MAXLEN", "MAXAGE", "MAXBYTES", "TTL", "TTLFIELD"}
	return slices.ContainsFunc(names, func(name string) bool {
		return !slices.Contains([]string{"", "0", "no"}, as[string](options[name]))
	})
}
