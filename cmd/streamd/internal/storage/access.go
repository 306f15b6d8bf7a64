// Package storage opens and completes backup targets, and recognizes data files.
package storage

import (
	"errors"
	"os"
	"strings"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// Access says how to reach a bucket, and which age keys encrypt or decrypt the backup.
type Access struct {
	objects.Options
	Recipients []string          // public keys
	Identities []string          // files with private keys
	Warn       func(text string) // needed by Create
}

// Create returns the store of a target that gets a backup.
func (a *Access) Create(path string) (objects.Store, error) {
	keys := a.Recipients
	if keys == nil {
		keys = []string{os.Getenv("STREAMD_BACKUP_RECIPIENT")}
	}
	recipients, err := backup.ParseRecipients(strings.Join(keys, " "))
	if err == nil && recipients == nil && a.Recipients != nil { // an unset variable in a script
		err = errors.New("the key is empty")
	}
	if err != nil {
		return nil, cli.Usagef("--backup-recipient: %w", err)
	}
	if _, set := os.LookupEnv("STREAMD_BACKUP_RECIPIENT"); set && recipients == nil {
		a.Warn("STREAMD_BACKUP_RECIPIENT is empty, so this backup is not encrypted")
	}
	store, _, err := a.connect(path)
	if err != nil {
		return nil, err
	}
	return backup.WithRecipients(store, recipients), nil
}

// Open returns the store of a target that is read. number is 0 unless the path names a manifest.
func (a *Access) Open(path string) (store objects.Store, number int, err error) {
	identities, err := backup.ReadIdentities(a.Identities...)
	if err != nil {
		return nil, 0, cli.Usagef("--identity: %w", err)
	}
	if store, number, err = a.connect(path); err != nil {
		return nil, 0, err
	}
	return backup.WithIdentities(store, identities), number, nil
}

// IsTarget reports whether a path is a URL, a directory of backups, or a manifest in one.
func IsTarget(path string) bool {
	return objects.IsURL(path) || backup.Is(aof.OS(), path) || backup.IsCutCopy(path)
}

// connect is Open without keys. Missing flags default to the server's environment variables, so
// that a command in the server's container needs no flags.
func (a *Access) connect(path string) (store objects.Store, number int, err error) {
	o := a.Options
	for name, field := range map[string]*string{
		"ENDPOINT": &o.Endpoint, "REGION": &o.Region, "CREDENTIALS_FILE": &o.CredentialsFile, "SSE": &o.SSE,
	} {
		if *field == "" {
			*field = os.Getenv("STREAMD_BACKUP_" + name)
		}
	}
	o.MachineRole = o.MachineRole || os.Getenv("STREAMD_BACKUP_MACHINE_ROLE") == "yes"
	o.HostStyle = o.HostStyle || os.Getenv("STREAMD_BACKUP_HOST_STYLE") == "yes"
	target, number := backup.Locate(path)
	if store, err = objects.Open(target, o); err != nil {
		return nil, 0, cli.Usage(err)
	}
	return store, number, nil
}
