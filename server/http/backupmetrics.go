package http

import "github.com/streamd/streamd/server/session"

// backupMetrics are the metrics of the continuous backup. They exist only with backup-target.
func backupMetrics() []metric[session.BackupStatus] {
	type status = session.BackupStatus
	return []metric[status]{
		{
			"streamd_backup_behind_seconds",
			gauge,
			"Age of the newest moment that can be restored. Until one is known, the time since the start.",
			nil,
			func(b status, out *values) { out.set(float64(b.BehindMS) / 1000) },
		},
		{"streamd_backup_failing", gauge, "1 while uploads fail, or the target has the history of another server.", nil,
			func(b status, out *values) { out.flag(b.Err != nil) }},
		{"streamd_backup_uploaded_bytes_total", counter, "Bytes that were sent to the target.", nil,
			func(b status, out *values) { out.set(float64(b.UploadedBytes)) }},
		{"streamd_backup_spool_bytes", gauge, "Disk space of the changes that have left the log, and wait for the target.", nil,
			func(b status, out *values) { out.set(float64(b.SpoolBytes)) }},
		{"streamd_backup_errors_total", counter, "Failed attempts to upload, or to delete old backups.", nil,
			func(b status, out *values) { out.set(float64(b.Errors)) }},
		{"streamd_backup_gaps_total", counter, "Times that the backup could not be continued, and began again with a snapshot.", nil,
			func(b status, out *values) { out.set(float64(b.Gaps)) }},
	}
}
