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
	return hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: hclogWriter{logger}, DisableTime: true})
}

// hclogWriter takes the lines that hclog writes, "[WARN]  text: key=value", and logs their text.
type hclogWriter struct{ logger *slog.Logger }

func (w hclogWriter) Write(line []byte) (int, error) {
	_, text, _ := bytes.Cut(line, []byte("]"))
	w.logger.Debug("raft: " + string(bytes.TrimSpace(text)))
	return len(line), nil
}
