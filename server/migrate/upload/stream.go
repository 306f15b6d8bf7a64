package upload

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// Stream is a large stream that is being uploaded to a Redis or Valkey, which lack JOIN.
//
// RESTORE brings the groups first, because no other command can set the times of consumers, or make
// a deleted entry pending. XADD then appends the entries, and XSETID sets the counters.
type Stream struct {
	// Do sends a command. It returns an error reply as an error.
	Do func(words ...string) (resp.Value, error)
	// Write sends commands in one pipeline, and returns the first error.
	Write   func(commands ...[]string) error
	Name    string        // name of the temporary key, in the slot of the real one
	TTL     time.Duration // time to live of the temporary key; 0: 15 minutes
	Release rdb.Release
	// Rest is the payload of the stream without its entries, in a form of Redis 7.0 or later.
	Rest []byte

	counters *stream.Stream // nil before the first RESTORE
	sent     int64          // number of entries
}

// batchEntries bounds how long one pipeline or transaction occupies the server.
const batchEntries = 2000

// ReleaseOf returns the release that the fields of INFO name. Its Major is 0 if they name none.
func ReleaseOf(info map[string]string) rdb.Release {
	r := rdb.Release{Valkey: info["valkey_version"] != ""}
	_, _ = fmt.Sscanf(cmp.Or(info["valkey_version"], info["redis_version"]), "%d.%d", &r.Major, &r.Minor)
	return r
}

// Probes returns harmless forms of the commands that s sends after RESTORE, to test permissions.
func (s *Stream) Probes() [][]string {
	return [][]string{
		{"XADD", s.Name, "no-id", "f", "v"}, {"XSETID", s.Name, "no-id"}, {"PEXPIRE", s.Name, "no-time"}, {"XLEN", s.Name},
	}
}

// Add sends the next entries.
func (s *Stream) Add(part *stream.Stream) error {
	var commands [][]string
	var fields [][]byte
	for c := part.Scan(stream.MinID, stream.MaxID); c.Next(); s.sent++ {
		fields = c.Fields(fields[:0])
		if s.sent == 0 {
			// With an entry in the RESTORE, the final length shows whether the key was ever lost.
			first := stream.New()
			_ = first.Append(c.ID(), fields, stream.Limits{}) // part has taken the same entry
			if err := s.begin(first); err != nil {
				return err
			}
			continue
		}
		words := append(make([]string, 0, 3+len(fields)), "XADD", s.Name, c.ID().String())
		for _, field := range fields {
			words = append(words, string(field))
		}
		commands = append(commands, words)
		if len(commands) == batchEntries {
			if err := s.writeAndRenew(commands); err != nil {
				return err
			}
			commands = nil
		}
	}
	return s.writeAndRenew(commands)
}

func (s *Stream) writeAndRenew(commands [][]string) error {
	return s.Write(append(commands, []string{"PEXPIRE", s.Name, milliseconds(s.TTL)})...)
}

// begin creates the temporary key, with the groups and the given entries.
func (s *Stream) begin(entries *stream.Stream) error {
	v, err := rdb.Decode(s.Rest)
	if err != nil {
		return err
	}
	s.counters = v.Stream.Clone()
	v.Stream.SetID(entries.LastID(), stream.ID{}, v.Stream.EntriesAdded())
	v.Stream.TakeEntries(entries)
	payload, _, err := s.Release.Convert(rdb.AppendStream(nil, v.Stream, v.Groups, !v.Producers))
	if err != nil {
		return err
	}
	return s.Write([]string{"RESTORE", s.Name, milliseconds(s.TTL), string(payload), "REPLACE"})
}

// End completes the stream. The caller then renames it.
func (s *Stream) End() error {
	if s.sent == 0 {
		if err := s.begin(stream.New()); err != nil {
			return err
		}
	}
	reply, err := s.Do("XLEN", s.Name)
	if n, _ := reply.Int(); err != nil || n != s.sent {
		return cmp.Or[error](err, ErrLost)
	}
	words := []string{"XSETID", s.Name, s.counters.LastID().String()}
	if s.Release.Major >= 7 {
		words = append(words, "ENTRIESADDED", strconv.FormatInt(s.counters.EntriesAdded(), 10),
			"MAXDELETEDID", s.counters.MaxDeletedID().String())
	}
	return s.Write(words)
}
