package admin

import "strings"

func infoBackup(r *infoReport) {
	b, state, reason := r.node.BackupStatus(), "ok", ""
	switch {
	case !b.Enabled:
		state = "off"
	case b.Refused:
		state = "refused"
	case b.Err != nil:
		state = "failing"
	case b.NewestMS == 0:
		state = "starting"
	}
	if b.Err != nil {
		reason = strings.Join(strings.Fields(b.Err.Error()), " ")
	}
	r.text("backup_state", state)
	r.text("backup_last_error", reason)
	r.number("backup_newest_ms", b.NewestMS)
	r.number("backup_behind_seconds", b.BehindMS/1000)
	r.number("backup_snapshot_ms", b.SnapshotMS)
	r.number("backup_uploaded_bytes", b.UploadedBytes)
	r.number("backup_spool_bytes", b.SpoolBytes)
	r.number("backup_errors", b.Errors)
	r.number("backup_gaps", b.Gaps)
	r.flag("backup_encrypted", r.node.Settings.Backup().Recipients != "")
	r.text("backup_abandoned", b.Abandoned)
}
