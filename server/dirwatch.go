package server

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/aligned"
	"github.com/streamd/streamd/server/internal/health"
)

// dirWatch notices when the files of a single server leave its data directory.
type dirWatch struct {
	missing atomic.Value  // string: the last result of aof.Log.MissingFile
	stop    chan struct{} // nil before start
}

func (w *dirWatch) start(log *aof.Log, logger *slog.Logger) {
	w.stop = make(chan struct{})
	go func() {
		for {
			select {
			case <-w.stop:
				return
			case <-time.After(aligned.Next(time.Second)):
				w.note(log.MissingFile(), logger)
			}
		}
	}()
}

func (w *dirWatch) note(name string, logger *slog.Logger) {
	switch before := w.missingFile(); {
	case name != "" && before == "":
		logger.Error(health.DirectoryLost+": do not restart, and read `streamd status`", "missing", name)
	case name == "" && before != "":
		logger.Warn("the data directory has its files again; if writes are refused, restart the server")
	}
	w.missing.Store(name)
}

func (w *dirWatch) missingFile() string {
	name, _ := w.missing.Load().(string)
	return name
}

func (w *dirWatch) close() {
	if w.stop != nil {
		w.stop <- struct{}{}
	}
}
