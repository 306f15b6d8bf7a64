package http

import "github.com/streamd/streamd/server/session"

// diskMetrics are the metrics of bundles.
func diskMetrics() []metric[session.DiskStatus] {
	type status = session.DiskStatus
	of := func(value func(status) int64) func(status, *values) {
		return func(d status, out *values) { out.set(float64(value(d))) }
	}
	return []metric[status]{
		{"streamd_disk_bundles", gauge, "Files with old entries of streams.", nil,
			of(func(d status) int64 { return d.Bundles })},
		{"streamd_disk_file_bytes", gauge, "Size of the files with old entries of streams.", nil,
			of(func(d status) int64 { return d.FileBytes })},
		{"streamd_disk_reclaimable_bytes", gauge, "Size of the files that no stream uses, and that wait to be deleted.", nil,
			of(func(d status) int64 { return d.ReclaimableBytes })},
		{"streamd_disk_reserve_reached", gauge, "1 if additions are refused because less than stream-disk-reserve is free.", nil,
			func(d status, out *values) { out.flag(d.Full) }},
		{"streamd_disk_reads_total", counter, "Reads from bundles.", nil,
			of(func(d status) int64 { return d.Reads })},
		{"streamd_disk_stalls_total", counter, "Reads from bundles that held up other clients.", nil,
			of(func(d status) int64 { return d.Stalls })},
		{"streamd_disk_damaged", gauge, "Bundles that are known to be damaged or missing.", nil,
			of(func(d status) int64 { return d.Damaged })},
		{"streamd_disk_healed_total", counter, "Damaged bundles that a good copy has replaced.", nil,
			of(func(d status) int64 { return d.Healed })},
		{"streamd_disk_write_errors_total", counter, "Failed attempts to write a bundle. Its entries stay in memory and in the log.", nil,
			of(func(d status) int64 { return d.WriteErrors })},
	}
}
