package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/session"
)

// maxNamedReaders bounds the findings about stalled readers.
const maxNamedReaders = 3

// stalledReaders are the clients whose unread replies take the room of the data. The sizes are
// upper bounds.
type stalledReaders struct {
	list  []memwatch.StalledReader // the largest first, without those that are small beside it
	bytes int64                    // of all together
}

// rankReaders attributes otherBytes, the memory besides the data. Any image may retain the part
// that no reply is known to take, and the oldest image is the most likely to.
func rankReaders(list []memwatch.StalledReader, otherBytes int64) stalledReaders {
	var known, largest int64
	for _, r := range list {
		known += r.Bytes
	}
	all := min(known, otherBytes)
	for i := range list {
		r := &list[i]
		if r.Image {
			r.Bytes += max(otherBytes-known, 0)
			all = otherBytes
		}
		r.Bytes = min(r.Bytes, otherBytes)
		largest = max(largest, r.Bytes)
	}
	if all < otherBytes/namedShare {
		return stalledReaders{} // a kill would lose jobs, and cure nothing
	}
	list = slices.DeleteFunc(list, func(r memwatch.StalledReader) bool { return r.Bytes < largest/namedShare })
	slices.SortFunc(list, func(a, b memwatch.StalledReader) int {
		return cmp.Or(cmp.Compare(b.Bytes>>20, a.Bytes>>20), cmp.Compare(b.Pause, a.Pause))
	})
	return stalledReaders{list, all}
}

// stalledReaders returns none while maxmemory is the limit, because replies do not count against
// it.
func (s *server) stalledReaders() stalledReaders {
	w := s.memory()
	if w == nil || s.Host.MostMemory() == s.Settings.MaxMemory() {
		return stalledReaders{}
	}
	return rankReaders(memwatch.StalledReaders(w))
}

func checkStalledReaders(s *server, found report) {
	if !s.nearlyFull() && !s.refusedLately() {
		return
	}
	stalled := s.stalledReaders()
	if stalled.bytes < s.Host.MostMemory()/namedShare {
		return
	}
	for _, r := range stalled.list[:min(len(stalled.list), maxNamedReaders)] {
		client := s.Clients.Get(r.ID)
		if client == nil {
			continue
		}
		problem := fmt.Sprintf("%s has not read its replies for %s, and they retain up to %d MiB",
			describeClient(client), max(r.Pause.Round(time.Second), time.Second), max(r.Bytes>>20, 1))
		if len(stalled.list) > 1 {
			problem += fmt.Sprintf("; %d such clients retain up to %d MiB together", len(stalled.list), stalled.bytes>>20)
		}
		found(problem, killAdvice(r))
	}
}

// describeClient quotes and shortens the name, because the client has chosen it.
func describeClient(c *session.Session) string {
	name := ""
	if c.Name != "" {
		name = fmt.Sprintf(" %.64q", c.Name)
	}
	return fmt.Sprintf("client %d%s at %s (last command: %s)", c.ID, name, c.Conn.RemoteAddr(), c.LastCommand)
}

func killAdvice(r memwatch.StalledReader) string {
	advice := fmt.Sprintf("let its program continue, or send `CLIENT KILL ID %d` to the server that it is connected to. ", r.ID)
	if !r.OwesWrite {
		return advice + "It then misses those replies and messages, but no stored data is lost"
	}
	return advice + "It waits for the reply to a write: with a kill, what it has popped, deleted or read with NOACK " +
		"is lost. Its pending entries can be delivered again, unless they were deleted meanwhile"
}
