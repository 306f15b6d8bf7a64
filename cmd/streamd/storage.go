package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// storageFlags say how to reach a bucket. All commands that take a TARGET have them.
type storageFlags struct {
	options                objects.Options
	recipients, identities []string
}

// define names the flags like the server's settings.
func (f *storageFlags) define(cmd *cobra.Command) {
	o, flags := &f.options, cmd.Flags()
	o.Prefix = "--backup-"
	flags.StringVar(&o.Endpoint, "backup-endpoint", "", "for s3://: the `URL` of a storage other than Amazon's")
	flags.StringVar(&o.Region, "backup-region", "", "for s3://: the bucket's `REGION`, if the storage does not tell it")
	flags.StringVar(&o.CredentialsFile, "backup-credentials-file", "", "for s3://: a `FILE` like ~/.aws/credentials")
	flags.BoolVar(&o.MachineRole, "backup-machine-role", false, "for s3://: use the role of this machine, container or pod")
	flags.StringVar(&o.SSE, "backup-sse", "", "for s3://: server-side `ENCRYPTION`: AES256, aws:kms or a key's ARN")
	flags.BoolVar(&o.HostStyle, "backup-host-style", false, "for s3://: address the bucket as BUCKET.HOST")
}

// defineRecipients is for the commands that call create.
func (f *storageFlags) defineRecipients(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.recipients, "backup-recipient", nil, "encrypt to this public `KEY` of age; may be repeated")
}

// defineIdentities is for the commands that read the data of a backup.
func (f *storageFlags) defineIdentities(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.identities, "identity", nil, "decrypt with the private keys in this `FILE` of age-keygen; may be repeated")
}

// create returns the store of a target that gets a backup.
func (f *storageFlags) create(path string) (objects.Store, error) {
	keys := f.recipients
	if keys == nil {
		keys = []string{os.Getenv("STREAMD_BACKUP_RECIPIENT")}
	}
	recipients, err := backup.ParseRecipients(strings.Join(keys, " "))
	if err == nil && recipients == nil && f.recipients != nil { // an unset variable in a script
		err = errors.New("the key is empty")
	}
	if err != nil {
		return nil, usageError{fmt.Errorf("--backup-recipient: %w", err)}
	}
	store, _, err := f.connect(path)
	if err != nil {
		return nil, err
	}
	return backup.WithRecipients(store, recipients), nil
}

// open returns the store of a target that is read. number is 0 unless the path names a manifest.
func (f *storageFlags) open(path string) (store objects.Store, number int, err error) {
	identities, err := backup.ReadIdentities(f.identities...)
	if err != nil {
		return nil, 0, usageError{fmt.Errorf("--identity: %w", err)}
	}
	if store, number, err = f.connect(path); err != nil {
		return nil, 0, err
	}
	return backup.WithIdentities(store, identities), number, nil
}

// isTarget reports whether a path is a URL, a directory of backups, or a manifest in one.
func isTarget(path string) bool {
	return objects.IsURL(path) || backup.Is(aof.OS(), path) || backup.IsCutCopy(path)
}

// connect is open without keys. The server's variables stand in for missing flags, so that a
// command in its container needs none.
func (f *storageFlags) connect(path string) (store objects.Store, number int, err error) {
	o := f.options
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
		return nil, 0, usageError{err}
	}
	return store, number, nil
}

// refuseBackup points import to restore, if its source is a backup of streamd.
func refuseBackup(source string) error {
	if strings.HasPrefix(source, "s3://") {
		if err := objects.CheckTarget(source); err != nil {
			return usageError{err}
		}
	} else if k, _ := kindOf(source); k != snapshotKind && !backup.Is(aof.OS(), source) {
		return nil
	}
	return wrongFileError{fmt.Errorf("import reads the data of Redis, not a backup of streamd: "+
		"`streamd restore %s NEW-DIR` makes a data directory of one, and "+
		"`streamd restore %[1]s --match '*' --to HOST:PORT` brings its keys into a server", quoted(source))}
}
