package main

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/streamd/streamd/server/settings"
)

// level is the current value of the setting loglevel, which can change while the server runs.
type level struct{ st *settings.Settings }

// Level returns the lowest severity that is logged.
func (l level) Level() slog.Level {
	switch l.st.LogLevel() {
	case "debug":
		return slog.LevelDebug
	case "warning":
		return slog.LevelWarn
	case "nothing":
		return slog.LevelError + 1
	}
	return slog.LevelInfo
}

// openLogger opens a logger that writes to the file in the settings, or else to stderr. reopen
// opens the file again.
func openLogger(st *settings.Settings, stderr io.Writer) (logger *slog.Logger, reopen, done func(), err error) {
	out, reopen, end := stderr, func() {}, func() {}
	if path := st.LogFile(); path != "" {
		file, err := openLogFile(path)
		if err != nil {
			return nil, nil, nil, fmt.Errorf("open log file: %w", err)
		}
		out, reopen, end = file, file.reopen, file.close
	}
	queue := &logQueue{out: out}
	options := &slog.HandlerOptions{Level: level{st}}
	var lines slog.Handler = slog.NewTextHandler(queue, options)
	if st.LogJSON() {
		// JSON does not escape all control characters
		lines = slog.NewJSONHandler(printable{queue}, options)
	}
	handler := newRepeats(lines)
	return slog.New(handler), reopen, func() { handler.flush(); queue.wait(nil); end() }, nil
}
