package group

import (
	"bytes"
	"context"
	"log/slog"

	"github.com/hashicorp/go-hclog"
)

// newLogger returns a logger that passes Raft's messages on to logger at level debug. Events that
// matter to operators are logged by the group and the node.
func newLogger(logger *slog.Logger) hclog.Logger {
	if !logger.Enabled(context.Background(), slog.LevelDebug) {
		return hclog.NewNullLogger()
	}
	return hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: lines{logger}, DisableTime: true})
}

// lines takes the lines that hclog writes, "[WARN]  text: key=value", and logs their text.
type lines struct{ logger *slog.Logger }

func (w lines) Write(line []byte) (int, error) {
	_, text, _ := bytes.Cut(line, []byte("]"))
	w.logger.Debug("raft: " + string(bytes.TrimSpace(text)))
	return len(line), nil
}
