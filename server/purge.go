package server

import (
	"cmp"
	"context"
	"errors"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/internal/purge"
)

// servePurges makes the server carry out XPURGE.
func (s *Server) servePurges(o Options) {
	s.directory = purge.Directory{
		FS: cmp.Or(o.FS, aof.OS()), Path: s.settings.Dir(), Clock: o.Clock,
		Spiller: s.executor.Spiller(), UploadEvery: s.continuous.options.Interval,
	}
	s.executor.ServePurges(s.purge)
}

func (s *Server) purge(ctx context.Context) error {
	if s.member == nil {
		scrubbed := s.directory.Scrub(ctx, 0) // a damaged stream must not stop the erasure
		written := s.log.Written()
		return cmp.Or(scrubbed, s.directory.Erase(ctx,
			func() error { return s.log.Rotate(written) },
			func() error { return s.executor.FreshSnapshot(ctx) },
			func() error { return s.log.Erase(written) }))
	}
	s.executor.Lock()
	a, joined := s.member.session.Actions.(actions)
	s.executor.Unlock()
	if !joined {
		return errors.New("this node is not in a cluster yet")
	}
	return a.outcome(a.node.Purge(ctx))
}
