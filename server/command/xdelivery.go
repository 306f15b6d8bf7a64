package command

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

// Errors of XDELIVERY and XREADGROUP WITHRECEIPTS.
const (
	errDeliveryMode    resp.Error = "ERR mode must be ACK, EXTEND, SILENT, FAIL or FATAL"
	errDeliveryPairs   resp.Error = "ERR IDS needs numids pairs of an ID and its receipt"
	errDeliveryDelay   resp.Error = "ERR DELAY needs the mode SILENT or FAIL"
	errDeliveryError   resp.Error = "ERR ERROR needs the mode SILENT, FAIL or FATAL"
	errReceiptsNoAck   resp.Error = "ERR WITHRECEIPTS does not go with NOACK, which leaves nothing to acknowledge"
	errReceiptsHistory resp.Error = "ERR WITHRECEIPTS needs the ID '>': use CLAIM to get pending entries too"
)

func parseXDelivery(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group = machine.XDelivery, args[1], args[2]
	mode := slices.IndexFunc(streams.DeliveryModes[:], func(word string) bool { return resp.Is(args[3], word) })
	if mode < 0 {
		return notBlocking, errDeliveryMode
	}
	op.N[machine.NackMode], op.N[machine.NackRetryCount] = int64(mode), -1
	for c := ReadArgs(args, 4); c.More(); {
		var err error
		if len(op.IDs) == 0 && c.Keyword("IDS", 1) {
			err = parseDeliveries(&c, op)
		} else {
			err = failureOption(&c, op)
		}
		if err != nil {
			return notBlocking, err
		}
	}
	switch {
	case len(op.IDs) == 0:
		return notBlocking, errNackNoIDs
	case op.Flags&machine.NackDelay != 0 && mode > machine.NackFail:
		return notBlocking, errDeliveryDelay
	case op.Flags&machine.NackError != 0 && mode > machine.NackFatal:
		return notBlocking, errDeliveryError
	}
	return notBlocking, nil
}

// parseDeliveries reads numids, and so many ids with their receipts.
func parseDeliveries(c *ArgReader, op *machine.Op) error {
	n, err := c.positive(errNackNumIDs)
	if err != nil {
		return err
	}
	if n > int64(c.Left()/2) {
		return errDeliveryPairs
	}
	for range n {
		id, err := c.id()
		if err != nil {
			return err
		}
		r, err := parseReceipt(c.Next())
		if err != nil {
			return err
		}
		op.IDs, op.Numbers = append(op.IDs, id), append(op.Numbers, r.AtMS, r.Serial)
	}
	return nil
}

func parseReceipt(text []byte) (groups.Receipt, error) {
	r, ok := groups.ParseReceipt(text)
	if !ok {
		return r, resp.Error("ERR " + resp.Quote(text) + " is not a receipt of XREADGROUP WITHRECEIPTS").Safe()
	}
	return r, nil
}
