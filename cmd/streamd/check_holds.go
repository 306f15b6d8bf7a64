package main

import (
	"fmt"
	"io"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/holdfile"
)

// tellHolds names the keys of a data directory that are on hold. A hold is no damage.
func tellHolds(w io.Writer, dir string) {
	holds, err := holdfile.Open(aof.OS(), dir)
	if err != nil {
		_, _ = fmt.Fprintf(w, "on hold: not known: %v; deleting that file lifts all holds\n", err)
	}
	for _, h := range holds.Keys() {
		_, _ = fmt.Fprintf(w, "on hold: key %s in db %d since %s, after a panic in its timed work (%s): %s\n",
			resp.Quote([]byte(h.Key)), h.DB, time.UnixMilli(h.SinceMS).UTC().Format("2006-01-02 15:04:05 UTC"), h.Work, h.Cause)
	}
}
