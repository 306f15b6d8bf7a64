package command

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

// retryRows are the commands about entries that were not processed. Redis does not have these
// commands.
func retryRows() []Spec {
	return []Spec{
		{
			Name:       "xgroup|due",
			Arity:      -4,
			Flags:      ReadOnly,
			Since:      sinceBroker,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key group [COUNT count] [WITHERRORS]",
			Summary:    "Lists the entries that wait for another delivery, and how long.",
			Complexity: "O(N) for N entries",
			Parse:      parseXGroupDue,
		},
		{
			Name:       "xgroup|keys",
			Arity:      -4,
			Flags:      ReadOnly,
			Since:      sinceFlow,
			Keys:       keyAt(2, KeyRO|KeyAccess),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key group [KEY name | COUNT count]",
			Summary:    "Lists the keys of a group's entries, and what each key waits for.",
			Complexity: "O(N) for N keys and pending entries",
			Parse:      parseXGroupKeys,
		},
		{
			Name:  "xredrive",
			Arity: -2,
			Flags: Write | DenyOOM | MovableKeys,
			Work:  room.Redrives,
			Since: sinceBroker,
			Keys: append(keyAt(1, KeyRW|KeyAccess|KeyUpdate|KeyDelete), KeySpec{
				Keyword:   "TO",
				StartFrom: 2,
				Step:      1,
				Flags:     KeyRW | KeyInsert,
				Span:      redriveTo,
			}),
			Args: "key [TO destination] [STREAM stream] [GROUP group] [REASON reason] [ERROR line] [BYCAUSE] " +
				"[TEXT text] [NOCASE] [WITHERRORS] [FILTER expression] [COUNT count | IDS numids id [id ...]]",
			Summary:    "Gives dead letters back to their groups, or adds them to another stream.",
			Complexity: perID,
			Parse:      parseXRedrive,
		},
		{
			Name:       "xcorrect",
			Arity:      -5,
			Flags:      Write | DenyOOM,
			Since:      sinceDisk,
			Keys:       keyAt(1, KeyRW|KeyAccess|KeyUpdate|KeyDelete),
			Tips:       []string{"nondeterministic_output"},
			Args:       "key id <SET | REPLACE> field value [field value ...]",
			Summary:    "Gives a dead letter back to its group alone, with other fields.",
			Complexity: "O(N) for N fields and groups",
			Parse:      parseXCorrect,
		},
	}
}

// sinceBroker is the release of streamd that introduced the commands for queues.
const sinceBroker = "0.2.0"

func parseXGroupDue(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group = machine.XGroupDue, args[2], args[3]
	c := ReadArgs(args, 4)
	if last := len(args) - 1; c.Keyword("WITHERRORS", 0) {
		op.WithErrors = true
	} else if c.More() && resp.Is(args[last], "WITHERRORS") {
		op.WithErrors = true
		c = ReadArgs(args[:last], 4)
	}
	if !c.More() {
		return notBlocking, nil
	}
	if err := c.onlyCount(&op.N[machine.ShowCount]); err != nil {
		return notBlocking, err
	}
	return notBlocking, nil
}

// Rows of XGROUP KEYS: without COUNT, and at most.
const (
	usualKeyRows = 10
	maxKeyRows   = 1000
)

const errManyKeyRows resp.Error = "ERR COUNT must be 1000 or less"

func parseXGroupKeys(args [][]byte, op *machine.Op) (_ int64, err error) {
	op.Kind, op.Key, op.Group, op.N[machine.ShowCount] = machine.XGroupKeys, args[2], args[3], usualKeyRows
	c := ReadArgs(args, 4)
	if c.Keyword("KEY", 1) {
		op.Args = append(op.Args, c.Next())
	} else if c.Keyword("COUNT", 1) {
		op.N[machine.ShowCount], err = c.positive(errCountPositive)
	}
	switch {
	case err != nil:
	case c.More():
		err = resp.ErrSyntax
	case op.N[machine.ShowCount] > maxKeyRows:
		err = errManyKeyRows
	}
	return notBlocking, err
}

// errCountPositive answers a COUNT below 1.
const errCountPositive resp.Error = "ERR COUNT must be > 0"

// onlyCount consumes COUNT n, the only remaining option.
func (c *ArgReader) onlyCount(n *int64) (err error) {
	if !c.Keyword("COUNT", 1) {
		return c.misplaced("COUNT")
	}
	if *n, err = c.positive(errCountPositive); err == nil && c.More() {
		return c.misplaced("COUNT")
	}
	return err
}

// redriveTo returns the index of the key after TO. It skips the values of the other options, which
// may be spelled "to".
func redriveTo(args [][]byte) (first, end int) {
	for at := 2; at+1 < len(args); at += 2 {
		if resp.Is(args[at], "TO") {
			return at + 1, at + 2
		}
		if resp.Is(args[at], "NOCASE") || resp.Is(args[at], "BYCAUSE") || resp.Is(args[at], "WITHERRORS") {
			at-- // the option has no value
		} else if resp.Is(args[at], "IDS") {
			ids, _ := resp.ParseInt(args[at+1]) // the parser refuses a wrong number
			at += int(min(max(ids, 0), int64(len(args))))
		}
	}
	return 0, 0
}

func parseXRedrive(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XRedrive, args[1]
	for c := ReadArgs(args, 2); c.More(); {
		found, err := c.chooser(op)
		switch {
		case found:
		case op.Flags&machine.RedriveTo == 0 && c.Keyword("TO", 1):
			op.Flags |= machine.RedriveTo
			op.SetDestination(c.Next())
		case op.N[machine.RedriveCount] == 0 && len(op.IDs) == 0 && c.Keyword("COUNT", 1):
			op.N[machine.RedriveCount], err = c.positive(errCountPositive)
		case op.N[machine.RedriveCount] == 0 && len(op.IDs) == 0 && c.Keyword("IDS", 2):
			err = c.idsBlock(op)
		default:
			err = resp.ErrSyntax
		}
		if err != nil {
			return notBlocking, err
		}
	}
	if len(op.IDs) > 0 && len(op.Args) > 0 && op.Args[streams.ChooseError] != nil {
		return notBlocking, resp.Error("ERR IDS names the dead letters: leave out ERROR")
	}
	if len(op.IDs) > 0 && (len(op.Args) > 0 || op.Filter != nil) {
		return notBlocking, resp.Error("ERR IDS names the dead letters: leave out STREAM, GROUP, REASON, TEXT and FILTER")
	}
	return notBlocking, finishChoosers(op)
}

func parseXCorrect(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XCorrect, args[1]
	c := ReadArgs(args, 2)
	id, err := c.id()
	switch {
	case err != nil:
		return notBlocking, err
	case c.Keyword("REPLACE", 0):
		op.Flags |= machine.CorrectReplace
	case !c.Keyword("SET", 0):
		return notBlocking, resp.Error("ERR after the id, write SET to change some fields, or REPLACE to give all of them")
	}
	if c.Left() == 0 || c.Left()%2 != 0 {
		return notBlocking, resp.Error("ERR SET and REPLACE need fields, each with a value")
	}
	op.IDs, op.Args = append(op.IDs, id), append(op.Args, args[4:]...)
	return notBlocking, nil
}

// idsBlock consumes the arguments after IDS: the number of ids, then the ids.
func (c *ArgReader) idsBlock(op *machine.Op) error {
	n, err := c.positive(errNackNumIDs)
	if err != nil {
		return err
	}
	if n > int64(c.Left()) {
		return errNackNumIDsMatch
	}
	op.IDs, err = appendIDs(op.IDs, c.args[c.at:c.at+int(n)])
	c.at += int(n)
	return err
}
