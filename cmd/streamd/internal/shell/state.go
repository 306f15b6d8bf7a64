package shell

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// Stream is a stream on a server.
type Stream struct {
	Client *connect.Client
	Key    string
	Note   func(text string) // tells the user something that is no failure

	Standalone bool // Client talks to the standalone-port of a cluster
}

// state holds the names and values of a reply about a stream. It is nil if there is no stream.
type state map[string]string

// ask sends a command that ends with the key, once.
func (s *Stream) ask(words ...string) (state, error) {
	pairs, err := s.Client.Scalars(append(words, s.Key)...)
	switch {
	case errors.Is(err, resp.ErrNoSuchKey):
		return nil, nil
	case connect.Code(err) == "WRONGTYPE":
		return nil, fmt.Errorf("the key %q holds something other than a stream", s.Key)
	case err != nil:
		return nil, err
	}
	return pairs, nil
}

func (s *Stream) info() (state, error) { return s.ask("XINFO", "STREAM") }

// number returns a value, 0 if it is missing.
func (s state) number(name string) int64 {
	n, _ := strconv.ParseInt(s[name], 10, 64)
	return n
}

// lastID returns the highest id that the stream has ever had.
func (s state) lastID() stream.ID {
	id, _ := stream.ParseID([]byte(s["last-generated-id"]), 0)
	return id
}

// Entries formats a number of entries for people.
func Entries(n int64) string {
	if n == 1 {
		return "1 entry"
	}
	return cli.Thousands(n) + " entries"
}
