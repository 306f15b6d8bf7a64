package settings

import (
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/policy"
)

func backupRows() []Row {
	return []Row{
		{
			Name: "backup-target", Kind: String, When: Protected,
			Doc: "A directory or `s3://bucket/prefix` for the [continuous backup](../backups.md). " +
				"All nodes of a cluster need the same one. It needs `appendonly yes`.",
		},
		{
			Name: "backup-keep", Kind: Duration, Default: "7d", Min: 1, Max: maxLong, When: Protected,
			Doc: "How far back `streamd restore --until` reaches. Older parts of the continuous backup are deleted.",
		},
		{
			Name: "backup-interval", Kind: Duration, Default: "10s", Min: 1, Max: maxLong, When: Protected,
			Doc: "How often new changes are uploaded, from `100ms` to `1h`.",
		},
		{
			Name: "backup-recipient", Kind: List, When: Protected,
			Doc: "Public keys of age (`age1…`) to which the backup is [encrypted](../encryption.md). " +
				"Further lines or flags add keys.",
		},
		{
			Name: "backup-users", Kind: Choice, Default: "auto", Values: []string{"auto", "yes", "no"}, When: Protected,
			Doc: "Whether the backup has the [users and settings](../encryption.md#users-and-settings), " +
				"with the hashes of passwords. `auto`: if it is encrypted.",
		},
		{
			Name: "backup-endpoint", Kind: String, When: Protected,
			Doc: "URL of S3-compatible storage other than Amazon's, such as `https://minio.example:9000`.",
		},
		{
			Name: "backup-region", Kind: String, When: Protected,
			Doc: "Region of the bucket, instead of `AWS_REGION`.",
		},
		{
			Name: "backup-credentials-file", Kind: String, When: Protected,
			Doc: "A file in the form of `~/.aws/credentials`, instead of the usual variables and files.",
		},
		{
			Name: "backup-machine-role", Kind: Bool, Default: "no", When: Protected,
			Doc: "Ask the machine, container or pod for the credentials of its role.",
		},
		{
			Name: "backup-sse", Kind: String, When: Protected,
			Doc: "Server-side encryption to ask the bucket for: `AES256`, `aws:kms`, or the ARN of a KMS key.",
		},
		{
			Name: "backup-host-style", Kind: Bool, Default: "no", When: Protected,
			Doc: "Address the bucket as `BUCKET.HOST`, for storage that refuses it in the path.",
		},
	}
}

// Backup has the settings of the continuous backup. They do not change while a server runs.
type Backup struct {
	Target         string // "": off
	Keep, Interval time.Duration
	Recipients     string // public keys; "": the backup is plain
	Users          bool   // the backup has the users and settings

	Endpoint, Region, CredentialsFile, SSE string
	MachineRole, HostStyle                 bool
}

// maxKeep replaces any longer backup-keep, which may not fit into a time.Duration.
const maxKeep = 100 * 365 * 24 * time.Hour

// Backup returns the settings of the continuous backup.
func (s *Settings) Backup() Backup {
	duration := func(name string) time.Duration {
		ms, _ := policy.ParseDuration(name, []byte(s.text(name))) // it is in canonical form
		return time.Duration(min(ms, maxKeep.Milliseconds())) * time.Millisecond
	}
	return Backup{
		Target: s.text("backup-target"), Keep: duration("backup-keep"), Interval: duration("backup-interval"),
		Recipients: s.text("backup-recipient"),
		Users:      s.text("backup-users") == "yes" || s.text("backup-users") == "auto" && s.text("backup-recipient") != "",
		Endpoint:   s.text("backup-endpoint"), Region: s.text("backup-region"),
		CredentialsFile: s.text("backup-credentials-file"), MachineRole: s.text("backup-machine-role") == "yes",
		SSE: s.text("backup-sse"), HostStyle: s.text("backup-host-style") == "yes",
	}
}

func (s *Settings) checkBackup() error {
	switch b := s.Backup(); {
	case b.Interval < 100*time.Millisecond || b.Interval > time.Hour:
		return errors.New("backup-interval must be between 100ms and 1h")
	case b.Keep < b.Interval:
		return errors.New("backup-keep must be at least backup-interval: give it a unit, as in 7d")
	case b.Target == "":
	case !s.AppendOnly():
		return errors.New("backup-target needs appendonly yes")
	case !strings.Contains(b.Target, "://") && (inside(b.Target, s.Dir()) || inside(s.Dir(), b.Target)):
		return errors.New("backup-target and dir must not lie in each other: choose a directory on another disk or machine")
	}
	return nil
}

// inside reports whether a path is a directory or lies below it.
func inside(path, dir string) bool {
	path, _ = filepath.Abs(path)
	dir, _ = filepath.Abs(dir)
	below, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(below)
}
