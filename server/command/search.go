package command

import (
	"fmt"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/stream"
)

// Entries in a reply of XSEARCH: without COUNT, and at most.
const (
	usualMatches = 10
	maxMatches   = 1000
)

const errCutPositive resp.Error = "ERR CUT must be a number of bytes above 0"

func parseXSearch(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XSearch, args[1]
	from, ok := stream.MaxID, true
	if string(args[2]) != "+" {
		from, ok = stream.ParseID(args[2], stream.MaxID.Seq)
	}
	if !ok {
		return notBlocking, resp.ErrInvalidID
	}
	op.IDs = append(op.IDs, from)
	for c := ReadArgs(args, 3); c.More(); {
		found, err := c.chooser(op)
		switch {
		case found:
		case op.N[machine.ShowCount] == 0 && c.Keyword("COUNT", 1):
			op.N[machine.ShowCount], err = c.positive(errCountPositive)
		case op.N[machine.ShowCutBytes] == 0 && c.Keyword("CUT", 1):
			op.N[machine.ShowCutBytes], err = c.positive(errCutPositive)
		case c.Keyword("TALLY", 0):
			op.Flags |= machine.SearchTally
		default:
			err = c.misplaced("STREAM", "GROUP", "REASON", "ERROR", "TEXT", "FILTER", "COUNT", "CUT")
		}
		if err != nil {
			return notBlocking, err
		}
	}
	switch {
	case op.Flags&machine.SearchTally != 0 && op.N[machine.ShowCount]|op.N[machine.ShowCutBytes] != 0:
		return notBlocking, resp.Error("ERR TALLY answers no entries: leave out COUNT and CUT")
	case op.N[machine.ShowCount] > maxMatches:
		return notBlocking, resp.Error(fmt.Sprintf("ERR COUNT must be %d or less", maxMatches))
	case op.N[machine.ShowCount] == 0:
		op.N[machine.ShowCount] = usualMatches
	}
	return notBlocking, finishChoosers(op)
}

// chooser consumes the next option if XSEARCH and XREDRIVE share it.
func (c *ArgReader) chooser(op *machine.Op) (found bool, err error) {
	switch {
	case c.Keyword("FILTER", 1):
		return true, filterOption(c, op)
	case c.Keyword("NOCASE", 0):
		op.NoCase = true
		return true, nil
	case c.Keyword("BYCAUSE", 0):
		op.ByCause = true
		return true, nil
	case c.Keyword("WITHERRORS", 0):
		op.WithErrors = true
		return true, nil
	}
	at := slices.IndexFunc(streams.ChooserWords[:], func(word string) bool { return c.Keyword(word, 1) })
	if at < 0 {
		return false, nil
	}
	if len(op.Args) == 0 {
		op.Args = append(op.Args, make([][]byte, len(streams.ChooserWords))...)
	}
	if op.Args[at] != nil {
		return true, resp.Error("ERR " + streams.ChooserWords[at] + " can be given once")
	}
	op.Args[at] = append([]byte{}, c.Next()...) // not nil, even if it is empty
	return true, nil
}

// finishChoosers checks the options that chooser has read, and brings their values into the form in
// which they are compared.
func finishChoosers(op *machine.Op) error {
	given := func(at int) bool { return len(op.Args) > 0 && op.Args[at] != nil }
	tallies := op.Kind == machine.XSearch && op.Flags&machine.SearchTally != 0
	if op.WithErrors && !given(streams.ChooseText) && !tallies {
		return resp.Error("ERR WITHERRORS needs TEXT, or TALLY in XSEARCH")
	}
	if op.NoCase {
		if !given(streams.ChooseText) {
			return resp.Error("ERR NOCASE needs TEXT: the other options compare exactly")
		}
		op.Args[streams.ChooseText] = streams.Fold(op.Args[streams.ChooseText])
	}
	if op.ByCause && op.Kind == machine.XRedrive && !given(streams.ChooseError) {
		return resp.Error("ERR BYCAUSE needs ERROR")
	}
	if given(streams.ChooseError) {
		if op.ByCause {
			op.Args[streams.ChooseError] = streams.ErrorCause(op.Args[streams.ChooseError])
		}
		op.Args[streams.ChooseError] = append([]byte{}, streams.ErrorLine(op.Args[streams.ChooseError])...)
	}
	return nil
}

func parseXRates(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XRates, args[1]
	if len(args) == 4 && resp.Is(args[3], "TIMES") {
		op.Flags |= machine.RatesTimes
	} else if len(args) > 3 {
		return notBlocking, resp.ErrSyntax
	}
	if len(args) >= 3 {
		op.Group = append([]byte{}, args[2]...) // not nil, even if it is empty
	}
	return notBlocking, nil
}
