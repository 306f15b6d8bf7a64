package streams

import (
	"fmt"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// DumpLosses names the parts of a stream that a DUMP payload of Redis cannot represent.
func DumpLosses(o *machine.Object) (losses []string) {
	note := func(has bool, text string) {
		if has {
			losses = append(losses, text)
		}
	}
	s := o.Stream
	delayed := s.NumDelayed() - s.NumSchedules()
	note(delayed > 0, fmt.Sprintf("delayed entries (%d)", delayed))
	note(s.NumSchedules() > 0, fmt.Sprintf("schedules (%d)", s.NumSchedules()))
	note(len(s.Totals()) > 0, fmt.Sprintf("totals (%d)", len(s.Totals())))
	note(s.NextDeadline() != stream.Forever || s.AnyExpired(), "the TTLs of entries")
	note(s.HasNames(), "the names of entries")
	if names := optionNames(s.Options()); names != "" {
		losses = append(losses, "the options "+names)
	}
	o.Groups.Ascend(func(g *groups.Group) bool {
		name, names := resp.Quote(g.Name()), optionNames(g.Options())
		note(names != "", fmt.Sprintf("the options %s of group %s", names, name))
		note(g.NumErrors() > 0, fmt.Sprintf("the errors of pending entries of group %s (%d)", name, g.NumErrors()))
		if from, ok := g.LastID().Next(); ok && (g.Flow() != nil || g.PassesAny()) {
			var ahead int64
			counted := machine.ReadIfLoaded.Read(s, func() { ahead = s.Count(from, stream.MaxID) - g.NumUnread(s) })
			note(!counted, fmt.Sprintf("any entries that group %s has passed out of order: Redis delivers them again", name))
			note(ahead > 0, fmt.Sprintf("entries that group %s has passed out of order (%d): Redis delivers them again", name, ahead))
		}
		return true
	})
	return losses
}

func optionNames(v policy.Values) string {
	var names []string
	for _, one := range v.All() {
		names = append(names, strings.ToUpper(one.Option.String()))
	}
	return strings.Join(names, " ")
}

// DumpArrived returns a function that makes the payload of a stream as it is now, without its
// delayed entries. The function needs no lock.
func DumpArrived(m *machine.Machine, o *machine.Object) func() ([]byte, error) {
	s, g, p := o.Stream.Freeze(), o.Groups.Freeze(), m.Params()
	return func() ([]byte, error) {
		payload, err := dumpArrived(s, g, &p)
		if len(payload) > machine.MaxStringBytes {
			return nil, resp.ErrStringTooLong
		}
		return payload, err
	}
}
