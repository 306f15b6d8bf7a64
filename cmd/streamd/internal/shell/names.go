package shell

import (
	"errors"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// SomeStreams returns keys of streams that begin with prefix, for completion. It stops at an error,
// or when it has about a thousand.
func SomeStreams(c *connect.Client, prefix string) (keys []string) {
	pattern := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefix) + "*"
	_ = c.EachLeader(func(c *connect.Conn) error {
		return c.Scan(c.DB, []string{"MATCH", pattern, "TYPE", "stream", "COUNT", "1000"}, func(some [][]byte) error {
			for _, key := range some {
				keys = append(keys, string(key))
			}
			if len(keys) >= 1000 {
				return errors.New("enough keys")
			}
			return nil
		})
	})
	return keys
}
