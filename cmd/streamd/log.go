package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"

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
		switch {
		case err == nil:
			out, reopen, end = file, file.reopen, file.close
		case notifySocket(st) != "" && os.Getenv("JOURNAL_STREAM") != "":
			// A redis.conf names a file of the user redis.
			_, _ = fmt.Fprintf(stderr, "streamd: logfile: %v. The log goes to the journal until the next start: "+
				"remove logfile, or name a file that the service may write\n", err)
		default:
			return nil, nil, nil, fmt.Errorf("open log file: %w", err)
		}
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
