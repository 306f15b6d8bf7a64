package room

// BackstopBytes is how much work may take between two measurements of the process.
const BackstopBytes = 256 << 10

// SpareBytes returns what work has to leave of the bytes that ResultFits grants. Only work that ends
// by itself may take the process beyond the collector's limit.
func (w Work) SpareBytes(limit int64) int64 {
	if w == Registrations {
		return limit / 100 * criticalPercent
	}
	return 0
}

// RecordBytes is how much Records may add to the data of a full process.
const RecordBytes = 256 << 10
