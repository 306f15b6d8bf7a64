package streams

import (
	"fmt"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/rfc3339"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// fieldTime is the value of DELAYFIELD or TTLFIELD in an entry.
type fieldTime struct {
	ms       int64
	absolute bool // ms is a Unix time, else a duration
}

// unsetMS is 0001-01-01T00:00:00Z, which Go and .NET write for a time that was not set.
const unsetMS = -62135596800000

// readFieldTime parses the value of the field with a name.
func readFieldTime(op *machine.Op, name string, value []byte) (t fieldTime, err error) {
	if ms, ok := policy.ParsePlainDuration(string(value)); ok {
		return fieldTime{ms: ms}, nil
	}
	refusal := func(why string) error {
		return resp.Error(fmt.Sprintf("ERR %s cannot be '%.128s': %s", name, value, why)).Safe()
	}
	switch at, size := rfc3339.Scan(value); {
	case size == 0:
		t.ms, err = policy.ParseDuration(name, value)
	case size == len(value) && (at.HasZone || at.MS == unsetMS):
		t = fieldTime{at.MS, true}
	default:
		err = refusal(TimeForm)
	}
	if err == nil && !op.UseLevel4() {
		err = refusal("this spelling needs feature level 4 on all nodes. Until they are upgraded, send a duration such as 90s")
	}
	return t, err
}

// TimeForm is the end of the error for a date without a clock or a zone.
const TimeForm = "a time needs its zone, as in 2030-12-31T23:59:00Z or 2030-12-31T23:59:00+01:00"

// end returns t as a Unix time, with a duration counted from fromMS. The result is never before
// fromMS.
func (t fieldTime) end(fromMS int64) int64 {
	if t.absolute {
		return max(min(t.ms, stream.Forever), fromMS)
	}
	return fromMS + t.ms
}

// checkOwnID returns an error if the fields of an XADD with an explicit id ask for a delay or a
// name. Both need the id *. Entries from a log or from another server were accepted before.
func checkOwnID(op *machine.Op, rules *policy.StreamRules) error {
	if op.Flags&machine.AddAutoID != 0 || rules == nil || op.Known == 0 || op.Copied {
		return nil
	}
	if name := rules.DelayField; name != "" {
		if value, ok := rules.DelayPath.In(op.Args); ok {
			t, err := readFieldTime(op, name, value)
			if err != nil {
				return err
			}
			if t.end(op.ClockMS()) > op.ClockMS() {
				return needsAutoID(policy.DelayField, name)
			}
		}
	}
	if name := rules.UniqueField; name != "" {
		if value, _ := rules.UniquePath.In(op.Args); len(value) > 0 {
			return needsAutoID(policy.UniqueField, name)
		}
	}
	return nil
}

func needsAutoID(o policy.Option, name string) error {
	return resp.Error(fmt.Sprintf("ERR '%.128s' is the %s of the stream, and can be used only with the ID *", name, o)).Safe()
}
