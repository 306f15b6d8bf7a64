package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/totals"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/settings"
)

// totalRows are the commands about totals. Redis does not have them.
func totalRows() []Spec {
	rows := []Spec{
		ContainerRow("xtotal", "", "Manages totals, which count and sum up the entries of a stream in windows of time."),
		{
			Name:   "xtotal|set",
			Arity:  -4,
			Flags:  Write | DenyOOM,
			Traits: Remedy,
			Keys:   keyAt(2, KeyRW|KeyAccess|KeyInsert|KeyUpdate),
			Args: "key name WINDOW duration [EVERY duration] [BY field] [SUM " +
				"field] [MIN field] [MAX field] [FILTER expression] [TO destination]",
			Summary:    "Makes or replaces a total. Each window that ends adds its results to another stream.",
			Complexity: "O(1)",
			Parse:      parseXTotalSet,
			OptionKeys: resultKeys,
		},
		{
			Name:       "xtotal|del",
			Arity:      4,
			Flags:      Write,
			Traits:     Remedy,
			Work:       room.Deletions,
			Keys:       keyAt(2, KeyRW|KeyDelete),
			Args:       "key name",
			Summary:    "Deletes a total with its open windows.",
			Complexity: "O(1)",
			Parse:      parseNamed(machine.XTotalDel),
		},
		{
			Name:       "xtotal|list",
			Arity:      3,
			Flags:      ReadOnly,
			Traits:     Remedy,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Args:       "key",
			Summary:    "Lists the totals of a stream with their options.",
			Complexity: "O(N) for N totals",
			Parse:      parseListOf(machine.XTotalList),
		},
		{
			Name:       "xtotal|now",
			Arity:      4,
			Flags:      ReadOnly,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key name",
			Summary:    "Shows the results that the open window has so far.",
			Complexity: "O(N) for N values of BY",
			Parse:      parseNamed(machine.XTotalNow),
		},
		HelpRow("xtotal", "stream", "", CatStream),
	}
	for i := range rows {
		rows[i].Since = sinceFlow
	}
	return rows
}

// totalWords are the options of XTOTAL SET.
var totalWords = slices.Concat([]string{"WINDOW", "EVERY"}, streams.TotalWords[:], []string{"TO"})

const errTotalWindow resp.Error = "ERR a total needs the length of its windows: WINDOW 1m"

func parseXTotalSet(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Name = machine.XTotalSet, args[2], args[3]
	op.Args = append(op.Args, make([][]byte, len(streams.TotalWords))...)
	seen := map[string]bool{}
	for c := ReadArgs(args, 4); c.More(); {
		given := c.Next()
		word := strings.ToUpper(string(given))
		switch {
		case !slices.Contains(totalWords, word):
			return notBlocking, noTotalOption(given, op)
		case seen[word]:
			return notBlocking, resp.Error("ERR " + word + " can be given once")
		case !c.More():
			return notBlocking, resp.Error("ERR " + word + " needs a value")
		}
		seen[word] = true
		if err := totalOption(word, c.Next(), op); err != nil {
			return notBlocking, err
		}
	}
	if !seen["TO"] {
		op.SetDestination(append([]byte(policy.Tagged(string(op.Key))+":"), op.Name...))
	}
	if !seen["EVERY"] {
		op.N[machine.TotalEveryMS] = op.N[machine.TotalWindowMS]
	}
	switch spec := (totals.Spec{WindowMS: op.N[machine.TotalWindowMS], EveryMS: op.N[machine.TotalEveryMS]}); {
	case !seen["WINDOW"]:
		return notBlocking, errTotalWindow
	case !spec.Valid():
		return notBlocking, resp.Error(fmt.Sprintf("ERR WINDOW must be a multiple of EVERY, %d times at most", totals.MaxPanes))
	case string(op.Destination()) == string(op.Key):
		return notBlocking, cannotBe("TO", op.Destination(), "that is the stream itself")
	}
	return notBlocking, checkName(op.Name)
}

// totalOption puts the value of an option into op.
func totalOption(word string, value []byte, op *machine.Op) (err error) {
	switch word {
	case "WINDOW", "EVERY":
		ms := &op.N[machine.TotalWindowMS]
		if word == "EVERY" {
			ms = &op.N[machine.TotalEveryMS]
		}
		if *ms, err = parseDuration(op, word, value); err == nil && *ms < totals.MinEveryMS {
			err = cannotBe(word, value, "it takes "+policy.FormatDuration(totals.MinEveryMS)+" or more")
		}
		return err
	case "TO":
		op.SetDestination(value)
		return nil
	case "FILTER":
		_, err = policy.ParseFilter(value)
		noteGrammar(op, filter.Differs(string(value)))
	default:
		if len(value) == 0 || len(value) > totals.MaxValueBytes {
			return cannotBe(word, value, fmt.Sprintf("it takes the name of a field, of 1 to %d bytes", totals.MaxValueBytes))
		}
		err = policy.CheckPath(word, value)
		noteGrammar(op, field.Differs(string(value)))
	}
	op.Args[slices.Index(streams.TotalWords[:], word)] = value
	return err
}

func noTotalOption(given []byte, op *machine.Op) error {
	if near := settings.Nearest(strings.ToUpper(string(given)), totalWords); near != "" {
		return didYouMean(given, near)
	}
	if resp.Is(op.Name, "WINDOW") {
		return resp.Error("ERR a name is missing before WINDOW")
	}
	return resp.Error(fmt.Sprintf("ERR '%s' is no option: totals have %s", Shown(given), strings.Join(totalWords, " ")))
}

// resultKeys returns the key that gets the results of an XTOTAL SET.
func resultKeys(args [][]byte) []KeyRef {
	var op machine.Op
	if _, err := parseXTotalSet(args, &op); err != nil {
		return nil
	}
	return []KeyRef{{op.Destination(), KeyInsert}}
}

// slotOfResults returns an error if the results of an XTOTAL SET may go to another shard.
func slotOfResults(op *machine.Op) error {
	if machine.Slot(op.Destination()) != machine.Slot(op.Key) {
		return cannotBe("TO", op.Destination(), "that is in another slot than the stream. Give both keys the same {hash tag}")
	}
	return nil
}
