package session

import (
	"context"

	"github.com/streamd/streamd/resp"
)

// SyncOptions are the options that REPLCONF has set for the next SYNC.
type SyncOptions struct {
	Marked    bool // the file may end with a mark, so its length need not be known before
	Functions bool // only the libraries are wanted
	FileOnly  bool // the client expects no commands after the file
	Replica   bool // the client has introduced itself as a replica
}

// Syncs carries out SYNC.
type Syncs interface {
	// Begin is called under the lock. The function `later` is called without the lock, and waits
	// until the reply can begin.
	Begin(s *Session) (later func(context.Context) func(*resp.Writer), err error)
}
