package main

import (
	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/storage"
)

// storageFlags are the flags of all commands that take a TARGET.
type storageFlags struct{ storage.Access }

// define adds the flags, with the same names as the server's settings.
func (f *storageFlags) define(cmd *cobra.Command) {
	o, flags := &f.Options, cmd.Flags()
	o.Prefix = "--backup-"
	flags.StringVar(&o.Endpoint, "backup-endpoint", "", "for s3://: the `URL` of an S3-compatible service other than Amazon's")
	flags.StringVar(&o.Region, "backup-region", "", "for s3://: the bucket's `REGION`, if the service does not report it")
	flags.StringVar(&o.CredentialsFile, "backup-credentials-file", "", "for s3://: a `FILE` like ~/.aws/credentials")
	flags.BoolVar(&o.MachineRole, "backup-machine-role", false, "for s3://: use the role of this machine, container or pod")
	flags.StringVar(&o.SSE, "backup-sse", "", "for s3://: server-side `ENCRYPTION`: AES256, aws:kms or a key's ARN")
	flags.BoolVar(&o.HostStyle, "backup-host-style", false, "for s3://: address the bucket as BUCKET.HOST")
}

// defineRecipients adds the flags of the commands that call Create.
func (f *storageFlags) defineRecipients(cmd *cobra.Command) {
	f.Warn = func(text string) { cmd.PrintErrln("warning:", text) }
	cmd.Flags().StringArrayVar(&f.Recipients, "backup-recipient", nil, "encrypt to this age public `KEY`; may be repeated")
}

// defineIdentities adds the flags of the commands that read the data of a backup.
func (f *storageFlags) defineIdentities(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.Identities, "identity", nil,
		"decrypt with the private keys in this `FILE` from age-keygen; may be repeated")
}
