package server

import (
	"context"

	"github.com/streamd/streamd/internal/textfile"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/internal/nextstart"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// watchNextStart compares the server with its files, until Close. read is Options.ReadSettings.
func (s *Server) watchNextStart(read func() (*settings.Settings, error)) {
	w := &nextstart.Watch{Lock: s.executor, Commands: s.executor.Table(), Lowered: s.lowered}
	w.Read = func() (*settings.Settings, error) {
		st, err := read()
		if err != nil {
			return nil, err
		}
		return st, checkBackupSyntax(st.Backup())
	}
	s.executor.Look(func(n *session.Node) { w.Node = n })
	ctx, stop := context.WithCancel(context.Background())
	s.stopComparing = stop
	go w.Run(ctx)
}

// checkBackupSyntax finds the typos that package settings accepts, but a start refuses.
func checkBackupSyntax(b settings.Backup) error {
	if err := objects.CheckEndpoint(b.Endpoint); err != nil {
		return &textfile.PlaceError{Place: "backup-endpoint", Err: err}
	}
	if _, err := backup.ParseRecipients(b.Recipients); err != nil {
		return &textfile.PlaceError{Place: "backup-recipient", Err: err}
	}
	if err := objects.CheckTarget(b.Target); err != nil && b.Target != "" {
		return &textfile.PlaceError{Place: "backup-target", Err: err}
	}
	return nil
}
