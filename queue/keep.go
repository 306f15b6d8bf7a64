package queue

import (
	"cmp"
	"log/slog"
	"slices"
	"time"
)

// keepScript changes KEEP from ARGV[1] to ARGV[2], and if ARGV[3] is 1, only for a stream with one
// group. It returns 0 if another service came between the worker's reads and this write.
const keepScript = `
local options, keep = redis.call('XCFGGET', KEYS[1]), ''
for i = 1, #options, 2 do
  if options[i] == 'KEEP' then
    keep = options[i + 1]
  end
end
if keep ~= ARGV[1] or ARGV[3] == '1' and #redis.call('XINFO', 'GROUPS', KEYS[1]) > 1 then
  return 0
end
redis.call('XCFGSET', KEYS[1], 'KEEP', ARGV[2])
return 1`

// keepTries bounds the reads and writes of one check.
const keepTries = 4

// request sends a command, and returns its reply.
type request = func(args ...any) (any, error)

// keeper sets the option KEEP of one stream, or warns if the stream has no retention. None of its
// failures stops a worker: the messages must be worked on with an older server too, and by a user
// who may not see or change the stream's options.
type keeper struct {
	stream string
	keep   *time.Duration // nil: only warn
	log    *slog.Logger

	seen    string // the last KEEP that was in force; it still counts after the stream has lost it
	decided bool   // the stream has had the worker's value, or the worker has left a longer one
	warned  bool   // the log has said why KEEP is not set
	ended   bool   // a further check cannot help
}

// keepChange is a write of KEEP, with the facts that allow it.
type keepChange struct {
	from, maxAge string
	mayShorten   bool
}

// check runs at the start, and then now and again: the server may have been upgraded, or the stream
// made anew. It leaves a value that somebody has set after this worker decided.
func (k *keeper) check(do request) {
	if k.keep == nil || k.ended {
		return
	}
	scripts := true
	for range keepTries {
		c, needed := k.plan(do)
		if !needed {
			return
		}
		if !scripts || k.ended {
			_, err := do("xcfgset", k.stream, "KEEP", k.value())
			k.report(c, err)
			return
		}
		reply, err := do("eval", keepScript, 1, k.stream, c.from, k.value(), c.mayShorten)
		if reply == int64(1) || err != nil && code(err) == "" {
			k.report(c, err)
			return
		}
		scripts = err == nil // a worker needs no permission for EVAL
	}
}

// plan reads the stream's options, and reports whether the worker should set KEEP.
func (k *keeper) plan(do request) (c keepChange, needed bool) {
	reply, err := do("xcfgget", k.stream)
	hidden := code(err) == "NOPERM"
	k.ended = hidden
	if err != nil && (!hidden || k.decided) {
		return c, false
	}
	options := asMap(reply)
	c = keepChange{from: as[string](options["KEEP"]), maxAge: as[string](options["MAXAGE"])}
	k.seen = cmp.Or(c.from, k.seen)
	if c.from != "" && (k.decided || sameDuration(parseKeep(c.from), *k.keep)) {
		k.decided = true
		return c, false
	}
	c.mayShorten = *k.keep < parseKeep(k.seen) || hidden && *k.keep != Forever
	if !c.mayShorten {
		return c, true
	}
	groups, groupsErr := do("xinfo", "groups", k.stream)
	if len(as[[]any](groups)) == 1 {
		return c, true
	}
	cause := "the stream has other groups"
	if err := cmp.Or(err, groupsErr); err != nil {
		cause = "other groups may need more: " + err.Error()
	}
	k.decided = true
	k.warnOnce("did not shorten KEEP", "from", k.seen, "to", k.value(), "cause", cause, "fix", k.command("KEEP "+k.value()))
	return c, false
}

// report takes the result of a write.
func (k *keeper) report(c keepChange, err error) {
	switch {
	case err == nil:
		k.decided = true
		k.seen = k.value()
		k.log.Info("changed an option", "option", "KEEP", "from", c.from, "to", k.value())
		if option, value := c.formerLimit(); *k.keep < parseKeep(value) {
			k.log.Warn("shortened the retention", "from", option+" "+value, "to", "KEEP "+k.value())
		}
	case code(err) == "NOPERM":
		k.ended = true
		k.warnOnce("cannot set KEEP", "error", err,
			"fix", "set KEEP "+k.value()+" in a policy and give the user +xcfgget, or give it +xcfgget +xcfgset")
	case code(err) != "":
		k.warnOnce("cannot set KEEP", "error", err, "fix", "KEEP needs streamd 0.6.0 on all nodes")
	}
}

// formerLimit returns the option that limited the age of finished entries before the change.
func (c keepChange) formerLimit() (option, value string) {
	if age := parseDuration(c.maxAge); age > 0 && (c.from == "" || age < parseKeep(c.from)) {
		return "MAXAGE", c.maxAge
	}
	return "KEEP", c.from
}

// warnOfRetention runs once, at the start.
func (k *keeper) warnOfRetention(do request) {
	reply, err := do("xcfgget", k.stream)
	switch options := asMap(reply); {
	case err != nil: // a worker needs no permission for XCFGGET
	case k.keep == nil && options["KEEP"] == nil && !hasRetention(options):
		k.log.Warn("finished messages are never deleted", "fix", "work --keep 1d, queue.Keep(24*time.Hour) or "+
			k.command("KEEP 1d")+"; the value forever keeps them without this warning")
	case k.keep != nil && *k.keep > 0 && options["DELETEACKED"] == "yes":
		k.log.Warn("DELETEACKED wins over KEEP", "fix", k.command("DELETEACKED no"))
	}
}

func (k *keeper) warnOnce(event string, details ...any) {
	if !k.warned {
		k.warned = true
		k.log.Warn(event, details...)
	}
}

func (k *keeper) command(option string) string {
	return "XCFGSET " + quoteWord(k.stream) + " " + option
}

func (k *keeper) value() string {
	if *k.keep == Forever {
		return "forever"
	}
	return readableDuration(*k.keep)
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
