package command

import (
	"cmp"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Errors of XGROUP, XSETID, XCFGSET and XIDMPRECORD.
const (
	errEntriesRead      resp.Error = "ERR value for ENTRIESREAD must be positive or -1"
	errEntriesAdded     resp.Error = "ERR entries_added must be positive"
	errMaxDeleted       resp.Error = "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"
	errDurationTwice    resp.Error = "ERR IDMP-DURATION specified multiple times"
	errMaxSizeTwice     resp.Error = "ERR IDMP-MAXSIZE specified multiple times"
	errDurationRange    resp.Error = "ERR IDMP-DURATION must be between 1 and 86400 seconds"
	errMaxSizeRange     resp.Error = "ERR IDMP-MAXSIZE must be between 1 and 10000 entries"
	errNoParameter      resp.Error = "ERR At least one parameter must be specified"
	errRecordNoProducer resp.Error = "ERR producer ID must be non-empty"
	errRecordNoIid      resp.Error = "ERR idempotent ID must be non-empty"
)

// The arguments XGROUP CREATE and SETID take with each option once; Redis refuses more, but only after the key (SETID: and the
// group) was found.
const (
	maxGroupCreateArgs = 8
	maxGroupSetIDArgs  = 7
)

func parseXGroupCreate(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group = machine.XGroupCreate, args[2], args[3]
	op.N[machine.EntriesRead] = -1
	if o, known := policy.Find(args[4]); known {
		return notBlocking, resp.Error("ERR an ID is missing before " + o.String() + ", such as 0 or $")
	}
	for c := ReadArgs(args, 5); c.More(); {
		if c.Keyword("MKSTREAM", 0) {
			op.Flags |= machine.GroupMkStream
			continue
		}
		found, err := c.option(op, policy.OfGroups, 0)
		if !found {
			if err = c.explainBadOption(policy.OfGroups); err == nil {
				err = entriesRead(&c, op)
			}
		}
		if err != nil {
			return notBlocking, err
		}
	}
	if len(args)-len(op.Args) > maxGroupCreateArgs {
		op.Err = BadSubcommand(args)
		return notBlocking, nil
	}
	if op.Err = checkDeadLetters(op); op.Err != nil {
		return notBlocking, nil
	}
	var id stream.ID
	if id, op.Err = groupID(args[4], op); op.Err == nil {
		op.IDs = append(op.IDs, id)
	}
	return notBlocking, nil
}

// entriesRead consumes ENTRIESREAD n, the only option here.
func entriesRead(c *ArgReader, op *machine.Op) error {
	if !c.Keyword("ENTRIESREAD", 1) {
		return BadSubcommand(c.args)
	}
	n, err := c.Integer()
	if err == nil && n < -1 {
		err = errEntriesRead
	}
	op.N[machine.EntriesRead] = n
	return err
}

// groupID reads the id a group starts from; '$' is the stream's last.
func groupID(b []byte, op *machine.Op) (stream.ID, error) {
	if len(b) == 1 && b[0] == '$' {
		op.Flags |= machine.GroupDollar
		return stream.ID{}, nil
	}
	id, ok := stream.ParseID(b, 0)
	if !ok {
		return id, resp.ErrInvalidID
	}
	return id, nil
}

func parseXGroupSetID(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group = machine.XGroupSetID, args[2], args[3]
	op.N[machine.EntriesRead] = -1
	for c := ReadArgs(args, 5); c.More(); {
		if err := c.misplacedOption(); err != nil {
			return notBlocking, err
		}
		if err := entriesRead(&c, op); err != nil {
			return notBlocking, err
		}
	}
	if len(args) > maxGroupSetIDArgs {
		op.Err = BadSubcommand(args)
		return notBlocking, nil
	}
	var id stream.ID
	switch text := args[4]; {
	case len(text) == 1 && text[0] == '-':
		id = stream.MinID
	case len(text) == 1 && text[0] == '+':
		id = stream.MaxID
	default:
		id, op.Err = groupID(text, op)
	}
	if op.Err == nil {
		op.IDs = append(op.IDs, id)
	}
	return notBlocking, nil
}

func parseXGroupDestroy(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group = machine.XGroupDestroy, args[2], args[3]
	return notBlocking, nil
}

func parseXGroupCreateConsumer(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group, op.Consumer = machine.XGroupAddCons, args[2], args[3], args[4]
	return notBlocking, nil
}

func parseXGroupDelConsumer(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group, op.Consumer = machine.XGroupDelCons, args[2], args[3], args[4]
	return notBlocking, nil
}

func parseXSetID(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XSetID, args[1]
	last, ok := stream.ParseID(args[2], 0)
	if !ok {
		return notBlocking, resp.ErrInvalidID
	}
	op.N[machine.EntriesAdded] = -1
	var maxDeleted stream.ID
	for c := ReadArgs(args, 3); c.More(); {
		var err error
		switch {
		case c.Keyword("ENTRIESADDED", 1):
			if op.N[machine.EntriesAdded], err = c.Integer(); err == nil && op.N[machine.EntriesAdded] < 0 {
				err = errEntriesAdded
			}
		case c.Keyword("MAXDELETEDID", 1):
			if maxDeleted, err = c.id(); err == nil && last.Less(maxDeleted) {
				err = errMaxDeleted
			}
			op.Flags |= machine.SetIDMaxDeleted
		default:
			err = resp.ErrSyntax
		}
		if err != nil {
			return notBlocking, err
		}
	}
	op.IDs = append(op.IDs, last)
	if op.Flags&machine.SetIDMaxDeleted != 0 {
		op.IDs = append(op.IDs, maxDeleted)
	}
	return notBlocking, nil
}

func parseXCfgSet(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XCfgSet, args[1]
	op.Err = parseCfg(ReadArgs(args, 2), op)
	return notBlocking, nil
}

// parseCfg reads the parameters of XCFGSET: looked at only when the stream exists.
func parseCfg(c ArgReader, op *machine.Op) error {
	if !c.More() {
		return errNoParameter
	}
	for c.More() {
		var err error
		switch {
		case c.Keyword("IDMP-DURATION", 1):
			err = c.parameter(&op.N[machine.IdmpDurationS], stream.MaxIdmpSeconds, errDurationTwice, errDurationRange)
		case c.Keyword("IDMP-MAXSIZE", 1):
			err = c.parameter(&op.N[machine.IdmpMaxSize], stream.MaxIdmpSize, errMaxSizeTwice, errMaxSizeRange)
		default:
			var found bool
			if found, err = c.option(op, policy.OfStreams, 0); !found {
				err = cmp.Or(c.explainBadOption(policy.OfStreams), error(resp.ErrSyntax))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// parameter consumes an integer from 1 to limit; n is 0 while it was not given.
func (c *ArgReader) parameter(n *int64, limit int64, twice, outside resp.Error) error {
	if *n != 0 {
		return twice
	}
	v, err := c.Integer()
	if err == nil && (v < 1 || v > limit) {
		err = outside
	}
	*n = v
	return err
}

func parseXIdmpRecord(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XIdmpRecord, args[1]
	op.SetProducer(args[2])
	op.SetIdempotentID(args[3])
	id, ok := stream.ParseID(args[4], 0)
	switch {
	case !ok:
		return notBlocking, resp.ErrInvalidID
	case len(op.Producer()) == 0:
		return notBlocking, errRecordNoProducer
	case len(op.IdempotentID()) == 0:
		return notBlocking, errRecordNoIid
	}
	op.IDs = append(op.IDs, id)
	return notBlocking, nil
}
