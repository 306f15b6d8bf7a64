package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/cron"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/settings"
)

// scheduleRows are the commands about schedules. Redis does not have them.
func scheduleRows() []Spec {
	rows := []Spec{
		ContainerRow("xschedule", "", "Manages schedules, which add entries to a stream at set times."),
		{
			Name:   "xschedule|set",
			Arity:  -5,
			Flags:  Write | DenyOOM,
			Traits: Remedy,
			Keys:   keyAt(2, KeyRW|KeyInsert|KeyUpdate),
			Tips:   []string{"nondeterministic_output"},
			Args: "key name <CRON rule [TZ zone] | EVERY duration> [UNTIL unix-time-milliseconds] " +
				"[MISSED choice] [OVERLAP choice] * field value [field value ...]",
			Summary:    "Makes or replaces a schedule, and answers the time of its next entry.",
			Complexity: "O(log N) for N schedules",
			Parse:      parseXScheduleSet,
		},
		{
			Name:       "xschedule|del",
			Arity:      4,
			Flags:      Write,
			Traits:     Remedy,
			Work:       room.Deletions,
			Keys:       keyAt(2, KeyRW|KeyDelete),
			Args:       "key name",
			Summary:    "Deletes a schedule.",
			Complexity: "O(log N) for N schedules",
			Parse:      parseNamed(machine.XScheduleDel),
		},
		{
			Name:       "xschedule|run",
			Arity:      4,
			Flags:      Write | DenyOOM,
			Keys:       keyAt(2, KeyRW|KeyInsert),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key name",
			Summary:    "Adds the entry of a schedule now.",
			Complexity: "O(log N) for N schedules",
			Parse:      parseNamed(machine.XScheduleRun),
		},
		{
			Name:       "xschedule|reset",
			Arity:      3,
			Flags:      Write,
			Traits:     Remedy,
			Keys:       keyAt(2, KeyRW|KeyUpdate),
			Since:      sinceWorkers,
			Args:       "key",
			Summary:    "Gets the schedules of a stream going again after a clock was ahead.",
			Complexity: "O(N log N) for N schedules",
			Parse:      parseListOf(machine.XScheduleReset),
		},
		{
			Name:       "xschedule|get",
			Arity:      4,
			Flags:      ReadOnly,
			Traits:     Remedy,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Args:       "key name",
			Summary:    "Shows the options and the entry of a schedule, as XSCHEDULE SET takes them.",
			Complexity: "O(log N) for N schedules",
			Parse:      parseNamed(machine.XScheduleGet),
		},
		{
			Name:       "xschedule|list",
			Arity:      3,
			Flags:      ReadOnly,
			Traits:     Remedy,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key",
			Summary:    "Lists the schedules of a stream, with their next and last runs.",
			Complexity: "O(N) for N schedules",
			Parse:      parseListOf(machine.XScheduleList),
		},
		HelpRow("xschedule", "stream", "", CatStream),
	}
	for i := range rows {
		rows[i].Since = cmp.Or(rows[i].Since, sinceFlow)
	}
	return rows
}

// Errors of XSCHEDULE SET.
const (
	errScheduleWhen   resp.Error = `ERR a schedule needs either CRON "0 9 * * 1-5" or EVERY 10m`
	errScheduleZone   resp.Error = "ERR TZ goes with CRON: EVERY counts from 1970 in UTC"
	errScheduleFields resp.Error = "ERR a schedule ends with its entry: * field value [field value ...]"
)

// maxRuleBytes bounds a rule of cron. A rule that lists all values has half as many.
const maxRuleBytes = 1024

// scheduleWords are the options of XSCHEDULE SET.
var scheduleWords = []string{"CRON", "EVERY", "TZ", "UNTIL", "MISSED", "OVERLAP"}

// checkName returns an error if a text cannot be the name of an entry, a schedule or a total.
func checkName(name []byte) error {
	if len(name) == 0 || len(name) > streams.MaxNameBytes {
		return resp.Error(fmt.Sprintf("ERR a name takes 1 to %d bytes, not %d", streams.MaxNameBytes, len(name)))
	}
	return nil
}

// parseNamed returns the parser of a subcommand that takes a key and a name.
func parseNamed(kind machine.Kind) func([][]byte, *machine.Op) (int64, error) {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key, op.Name = kind, args[2], args[3]
		return notBlocking, checkName(op.Name)
	}
}

// parseListOf returns the parser of a subcommand that takes only a key.
func parseListOf(kind machine.Kind) func([][]byte, *machine.Op) (int64, error) {
	return func(args [][]byte, op *machine.Op) (int64, error) {
		op.Kind, op.Key = kind, args[2]
		return notBlocking, nil
	}
}

func parseXScheduleSet(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Name = machine.XScheduleSet, args[2], args[3]
	c, seen := ReadArgs(args, 4), map[string]bool{}
	for c.More() && string(args[c.at]) != "*" {
		word := strings.ToUpper(string(args[c.at]))
		if seen[word] {
			return notBlocking, resp.Error("ERR " + word + " can be given once")
		}
		seen[word] = true
		if err := scheduleOption(&c, word, op); err != nil {
			return notBlocking, err
		}
	}
	switch {
	case seen["CRON"] == seen["EVERY"]:
		return notBlocking, errScheduleWhen
	case seen["EVERY"] && seen["TZ"]:
		return notBlocking, errScheduleZone
	case c.Left() < 3 || c.Left()%2 == 0:
		return notBlocking, errScheduleFields
	}
	op.Args = append(op.Args, args[c.at+1:]...)
	return notBlocking, checkName(op.Name)
}

// scheduleOption consumes the next argument, whose upper case is word, and its value.
func scheduleOption(c *ArgReader, word string, op *machine.Op) (err error) {
	given := c.Next()
	if !slices.Contains(scheduleWords, word) {
		return noScheduleOption(given, op)
	}
	if !c.More() {
		return resp.Error("ERR " + word + " needs a value")
	}
	switch value := c.Next(); word {
	case "CRON":
		op.SetCron(value)
		if err = checkRule(value); err == nil && cron.Differs(string(value)) {
			op.Flags |= machine.Corrected
		}
	case "TZ":
		name, known := cron.ZoneName(string(value))
		if !known {
			return cannotBe(word, value, "it takes a time zone such as Europe/Berlin or UTC")
		}
		op.SetTimeZone([]byte(name))
	case "EVERY":
		op.N[machine.ScheduleEveryMS], err = parseDuration(op, word, value)
		if err == nil && op.N[machine.ScheduleEveryMS] < streams.LeastEveryMS {
			return cannotBe(word, value, "it takes "+policy.FormatDuration(streams.LeastEveryMS)+" or more")
		}
	case "UNTIL":
		op.N[machine.ScheduleUntilMS], err = parseUnixMS(word, value)
		op.N[machine.ScheduleUntilMS] = max(op.N[machine.ScheduleUntilMS], 1)
	case "MISSED":
		return flagIfNo(word, value, op, machine.ScheduleNoMissed)
	case "OVERLAP":
		return flagIfNo(word, value, op, machine.ScheduleNoOverlap)
	}
	return err
}

func noScheduleOption(given []byte, op *machine.Op) error {
	if near := settings.Nearest(strings.ToUpper(string(given)), scheduleWords); near != "" {
		return didYouMean(given, near)
	}
	if slices.Contains(scheduleWords, strings.ToUpper(string(op.Name))) {
		return resp.Error("ERR a name is missing before " + strings.ToUpper(string(op.Name)))
	}
	return resp.Error(fmt.Sprintf("ERR '%s' is no option: schedules have %s, and * comes before the fields",
		Shown(given), strings.Join(scheduleWords, " ")))
}

func checkRule(text []byte) error {
	if len(text) > maxRuleBytes {
		return cannotBe("CRON", text, fmt.Sprintf("it takes at most %d bytes", maxRuleBytes))
	}
	if _, err := cron.Parse(string(text)); err != nil {
		return cannotBe("CRON", text, err.Error())
	}
	return nil
}

func flagIfNo(word string, value []byte, op *machine.Op, flag machine.Flags) error {
	if resp.Is(value, "NO") {
		op.Flags |= flag
	} else if !resp.Is(value, "YES") {
		return cannotBe(word, value, "it takes yes or no")
	}
	return nil
}

func cannotBe(word string, value []byte, why string) error {
	return resp.Error(fmt.Sprintf("ERR %s cannot be '%.128s': %s", word, value, why)).Safe()
}
