package command

import (
	"bytes"
	"cmp"
	"errors"
	"strings"

	"github.com/streamd/streamd/internal/rfc3339"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/stream"
)

// Errors of XADD and XTRIM.
const (
	errTrimTwice     resp.Error = "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"
	errMaxLen        resp.Error = "ERR The MAXLEN argument must be >= 0."
	errLimit         resp.Error = "ERR The LIMIT argument must be >= 0."
	errLimitNoTrim   resp.Error = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
	errLimitExact    resp.Error = "ERR syntax error, LIMIT cannot be used without the special ~ option"
	errNoStrategy    resp.Error = "ERR syntax error, XTRIM must be called with a trimming strategy"
	errIdmpTwice     resp.Error = "ERR syntax error, IDMP/IDMPAUTO specified multiple times"
	errIdmpNoPid     resp.Error = "ERR syntax error, IDMP requires a non-empty producer ID"
	errIdmpAutoNoPid resp.Error = "ERR syntax error, IDMPAUTO requires a non-empty producer ID"
	errIdmpNoIid     resp.Error = "ERR syntax error, IDMP requires a non-empty idempotent ID"
	errIdmpExplicit  resp.Error = "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"
	errDelayTwice    resp.Error = "ERR syntax error, DELAY/AT specified multiple times"
	errDelayExplicit resp.Error = "ERR syntax error, DELAY/AT can be used only with the ID *"
	errNameExplicit  resp.Error = "ERR syntax error, UNIQUE can be used only with the ID *"
	errNoName        resp.Error = "ERR syntax error, REPLACE and WITHIN need UNIQUE with a name"
	errXAddArity     resp.Error = "ERR wrong number of arguments for 'xadd' command"
	errXAckAddArity  resp.Error = "ERR wrong number of arguments for 'xackadd' command"
)

// trimFlags tell that a trimming strategy was given.
const trimFlags = machine.TrimMaxLen | machine.TrimMinID

// trimOptions gathers what XADD and XTRIM have in common.
type trimOptions struct {
	flags   machine.Flags
	minID   stream.ID
	maxLen  int64
	limit   int64
	refSeen bool // KEEPREF, DELREF or ACKED was given
}

// option consumes the next argument if it is an option of trimming.
func (t *trimOptions) option(c *ArgReader) (bool, error) {
	switch {
	case c.Keyword("MAXLEN", 1):
		if err := t.strategy(c, machine.TrimMaxLen); err != nil {
			return true, err
		}
		n, err := c.Integer()
		if err == nil && n < 0 {
			err = errMaxLen
		}
		t.maxLen = n
		return true, err
	case c.Keyword("MINID", 1):
		if err := t.strategy(c, machine.TrimMinID); err != nil {
			return true, err
		}
		var err error
		t.minID, err = c.id()
		return true, err
	case c.Keyword("LIMIT", 1):
		n, err := c.Integer()
		if err == nil && n < 0 {
			err = errLimit
		}
		t.limit = n
		t.flags |= machine.TrimLimit
		return true, err
	}
	if t.refSeen {
		return false, nil
	}
	flag, ok := refOption(c)
	t.flags |= flag
	t.refSeen = ok
	return ok, nil
}

// strategy notes the strategy and consumes its operator, if there is one.
func (t *trimOptions) strategy(c *ArgReader, flag machine.Flags) error {
	if t.flags&trimFlags != 0 {
		return errTrimTwice
	}
	t.flags |= flag
	if c.Keyword("~", 1) {
		t.flags |= machine.TrimApprox
	} else {
		c.Keyword("=", 1)
	}
	return nil
}

// keepsRef tells whether KEEPREF was named.
func (t *trimOptions) keepsRef() bool {
	return t.refSeen && t.flags&(machine.RefDelete|machine.RefAcked) == 0
}

// refOption consumes KEEPREF, DELREF or ACKED.
func refOption(c *ArgReader) (machine.Flags, bool) {
	switch {
	case c.Keyword("KEEPREF", 0):
		return 0, true
	case c.Keyword("DELREF", 0):
		return machine.RefDelete, true
	case c.Keyword("ACKED", 0):
		return machine.RefAcked, true
	}
	return 0, false
}

// copied drops the LIMIT that Redis leaves in a command when it has made the trimming exact for its
// replicas.
func (t *trimOptions) copied(op *machine.Op) {
	if op.Copied && t.flags&machine.TrimApprox == 0 {
		t.flags, t.limit = t.flags&^machine.TrimLimit, 0
	}
}

// checkLimit finds a LIMIT that nothing can use. LIMIT 0 without a strategy fails the second check, as in Redis.
func (t *trimOptions) checkLimit(needStrategy bool) error {
	switch {
	case t.limit != 0 && t.flags&trimFlags == 0:
		return errLimitNoTrim
	case needStrategy && t.flags&trimFlags == 0:
		return errNoStrategy
	case t.flags&machine.TrimLimit != 0 && t.flags&machine.TrimApprox == 0:
		return errLimitExact
	}
	return nil
}

func parseXAdd(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XAdd, args[1]
	if len(args) >= 5 && len(args)%2 == 1 && string(args[2]) == "*" { // nearly all have no options
		op.Flags |= machine.AddAutoID
		op.IDs = append(op.IDs, stream.ID{})
		op.Args = append(op.Args, args[3:]...)
		return notBlocking, nil
	}
	var trim trimOptions
	c := ReadArgs(args, 2)
	for c.More() {
		ok, err := xaddOption(&c, &trim, op)
		if err != nil {
			return notBlocking, err
		}
		if !ok {
			break
		}
	}
	haveID := c.More()
	var id stream.ID
	if haveID {
		var err error
		if id, err = xaddID(c.Next(), op); err != nil {
			return notBlocking, cmp.Or(c.noID(), err)
		}
		if op.Flags&(machine.AddIdmp|machine.AddIdmpAuto) != 0 && op.Flags&machine.AddAutoID == 0 && !op.Copied {
			return notBlocking, errIdmpExplicit
		}
		if op.Flags&delayFlags != 0 && op.Flags&machine.AddAutoID == 0 {
			return notBlocking, errDelayExplicit
		}
		if op.Name != nil && op.Flags&machine.AddAutoID == 0 {
			return notBlocking, errNameExplicit
		}
		if op.Name == nil && op.Flags&(machine.AddReplace|machine.AddWithin) != 0 {
			return notBlocking, errNoName
		}
	}
	trim.copied(op)
	if err := trim.checkLimit(false); err != nil {
		return notBlocking, err
	}
	if !haveID || c.Left() == 0 || c.Left()%2 != 0 {
		return notBlocking, errXAddArity
	}
	if id.IsZero() && op.Flags&(machine.AddAutoID|machine.AddAutoSeq) == 0 {
		return notBlocking, resp.ErrIDZero
	}
	op.Flags |= trim.flags
	op.KeepRef = trim.keepsRef()
	op.N[machine.TrimLength], op.N[machine.TrimAtMost] = trim.maxLen, trim.limit
	op.IDs = append(op.IDs, id)
	if trim.flags&machine.TrimMinID != 0 {
		op.IDs = append(op.IDs, trim.minID)
	}
	op.Args = append(op.Args, args[c.at:]...)
	return notBlocking, nil
}

// parseXAckAdd reads the entry to acknowledge, and then the XADD that begins at the destination.
func parseXAckAdd(args [][]byte, op *machine.Op) (int64, error) {
	id, ok := stream.ParseID(args[4], 0)
	if !ok {
		return notBlocking, resp.ErrInvalidID
	}
	op.Args, op.IDs = append(op.Args, args[1:4]...), append(op.IDs, id)
	_, err := parseXAdd(args[4:], op)
	if op.Kind = machine.XAckAdd; errors.Is(err, errXAddArity) {
		err = errXAckAddArity
	}
	return notBlocking, err
}

// xaddOption consumes the next argument if it is an option: a lone star, or anything unknown, is the id.
func xaddOption(c *ArgReader, trim *trimOptions, op *machine.Op) (bool, error) {
	switch first := c.args[c.at]; {
	case len(first) == 0 || first[0] < 'A': // digits and '*', by far the most common: an id
		return false, nil
	case first[0] == 'M' || first[0] == 'm': // MAXLEN, the most common option, or MINID
		return trim.option(c)
	case c.Keyword("UNIQUE", 1):
		if op.Name != nil {
			return true, resp.Error("ERR UNIQUE can be given once")
		}
		op.Name = c.Next()
		return true, checkName(op.Name)
	case len(op.IDs) == 1 && c.Keyword("RECEIPT", 1): // only XACKADD has an id by now
		r, err := parseReceipt(c.Next())
		op.Flags, op.IDs = op.Flags|machine.AddReceipt, append(op.IDs, stream.ID{MS: uint64(r.AtMS), Seq: uint64(r.Serial)})
		return true, err
	case c.Keyword("REPLACE", 0):
		op.Flags |= machine.AddReplace
		return true, nil
	case c.Keyword("NOMKSTREAM", 0):
		op.Flags |= machine.AddNoMkStream
		return true, nil
	case c.Keyword("IDMP", 2):
		if op.Flags&(machine.AddIdmp|machine.AddIdmpAuto) != 0 {
			return true, errIdmpTwice
		}
		op.Flags |= machine.AddIdmp
		op.SetProducer(c.Next())
		op.SetIdempotentID(c.Next())
		if len(op.Producer()) == 0 {
			return true, errIdmpNoPid
		}
		if len(op.IdempotentID()) == 0 {
			return true, errIdmpNoIid
		}
		return true, nil
	case c.Keyword("IDMPAUTO", 1):
		if op.Flags&(machine.AddIdmp|machine.AddIdmpAuto) != 0 {
			return true, errIdmpTwice
		}
		op.Flags |= machine.AddIdmpAuto
		op.SetProducer(c.Next())
		if len(op.Producer()) == 0 {
			return true, errIdmpAutoNoPid
		}
		return true, nil
	case c.Keyword("DELAY", 1), c.Keyword("AT", 1):
		return true, delayOption(c, op)
	case c.Keyword("TTL", 1):
		return true, durationOption(c, op, "TTL", machine.AddTTL, machine.AddTTLMS)
	case c.Keyword("WITHIN", 1):
		return true, durationOption(c, op, "WITHIN", machine.AddWithin, machine.AddWithinMS)
	}
	return trim.option(c)
}

// noID explains a word that was read as the id although one follows behind its value: `DELYA 30s *`. It returns nil if it is not like an option that Redis
// does not have.
func (c *ArgReader) noID() error {
	if c.Left() < 3 || string(c.args[c.at+1]) != "*" {
		return nil
	}
	c.at--
	if err := c.misplacedOption(); err != nil {
		return err
	}
	if near := settings.Nearest(strings.ToUpper(string(c.args[c.at])), []string{"DELAY", "UNIQUE", "WITHIN"}); near != "" {
		return didYouMean(c.args[c.at], near)
	}
	return nil
}

// durationOption reads the duration that follows word into op.Numbers[at].
func durationOption(c *ArgReader, op *machine.Op, word string, flag machine.Flags, at machine.ExtraIndex) (err error) {
	if op.Flags&flag != 0 {
		return resp.Error("ERR " + word + " can be given once")
	}
	for op.Flags |= flag; len(op.Numbers) <= int(at); {
		op.Numbers = append(op.Numbers, 0)
	}
	op.Numbers[at], err = parseDuration(op, word, c.Next())
	return err
}

// delayFlags tell that an entry is added later.
const delayFlags = machine.AddDelay | machine.AddAt

// delayOption reads what follows DELAY or AT.
func delayOption(c *ArgReader, op *machine.Op) (err error) {
	if op.Flags&delayFlags != 0 {
		return errDelayTwice
	}
	if resp.Is(c.args[c.at-1], "DELAY") {
		op.Flags |= machine.AddDelay
		op.N[machine.AddDueMS], err = parseDuration(op, "DELAY", c.Next())
		return err
	}
	op.Flags |= machine.AddAt
	op.N[machine.AddDueMS], err = parseUnixMS("AT", c.Next())
	return err
}

// parseUnixMS parses the time that follows word.
func parseUnixMS(word string, text []byte) (int64, error) {
	const takes = "it takes a Unix time in milliseconds"
	if t, size := rfc3339.Scan(text); size == len(text) && t.HasZone {
		return max(t.MS, 0), nil
	} else if size > 0 {
		return 0, cannotBe(word, text, streams.TimeForm)
	}
	n, ok := resp.ParseInt(text)
	if !ok || n < 0 {
		return 0, cannotBe(word, text, takes)
	}
	if unit := otherUnit(n); unit != "" {
		return 0, cannotBe(word, text, takes+", and this is one in "+unit)
	}
	return n, nil
}

// otherUnit returns in which unit a time must be meant that is no likely one in milliseconds, "" if it may be one. Small numbers are: they mean now.
func otherUnit(at int64) string {
	switch {
	case at >= 1e17:
		return "nanoseconds"
	case at >= 1e14:
		return "microseconds"
	case at >= 1e9 && at < 1e10:
		return "seconds"
	}
	return ""
}

// xaddID reads "*", "ms-*", "ms-seq" or "ms"; the flags of op tell what is left to be generated.
func xaddID(b []byte, op *machine.Op) (stream.ID, error) {
	if len(b) == 1 && b[0] == '*' {
		op.Flags |= machine.AddAutoID
		return stream.ID{}, nil
	}
	if len(b) > 2 && len(b) <= stream.MaxIDText && b[len(b)-1] == '*' {
		msText, seqText, _ := bytes.Cut(b, []byte{'-'})
		ms, ok := stream.ParseNumber(msText)
		if !ok || len(seqText) != 1 {
			return stream.ID{}, resp.ErrInvalidID
		}
		op.Flags |= machine.AddAutoSeq
		return stream.ID{MS: ms}, nil
	}
	id, ok := stream.ParseID(b, 0)
	if !ok {
		return id, resp.ErrInvalidID
	}
	return id, nil
}

func parseXTrim(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XTrim, args[1]
	var trim trimOptions
	for c := ReadArgs(args, 2); c.More(); {
		ok, err := trim.option(&c)
		if err != nil {
			return notBlocking, err
		}
		if !ok && !resp.Is(c.args[c.at], "MAXLEN") {
			err = c.misplacedOption()
		}
		if !ok {
			return notBlocking, cmp.Or(err, error(resp.ErrSyntax))
		}
	}
	trim.copied(op)
	if err := trim.checkLimit(true); err != nil {
		return notBlocking, err
	}
	op.Flags |= trim.flags
	op.KeepRef = trim.keepsRef()
	op.N[machine.TrimLength], op.N[machine.TrimAtMost] = trim.maxLen, trim.limit
	op.IDs = append(op.IDs, trim.minID)
	return notBlocking, nil
}
