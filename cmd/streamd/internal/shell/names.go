package shell

import (
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// SomeStreams returns keys of streams that begin with prefix, for completion. It stops at an error,
// or when it has about a thousand.
func SomeStreams(c *connect.Client, prefix string) (keys []string) {
	pattern := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefix) + "*"
	leaders, _ := c.Leaders()
	for _, addr := range leaders {
		c.TurnTo(addr)
		for cursor, more := "0", true; more && len(keys) < 1000; more = cursor != "0" {
			v, err := c.Once("SCAN", cursor, "MATCH", pattern, "TYPE", "stream", "COUNT", "1000")
			if err != nil || len(v.Elems) != 2 {
				return keys
			}
			for _, key := range v.Elems[1].Elems {
				keys = append(keys, string(key.Text))
			}
			cursor = string(v.Elems[0].Text)
		}
	}
	return keys
}
