package room

// Deleted values leave holes in the pages of the heap, which only values of a similar size can use.
// So the occupied pages can fill a container in which few bytes are live.

// PageBytes returns how much of a limit may be occupied after a collection while producers add
// data. They stop just short of Registrations. Data that regrows to its former size is likely to
// use the holes, so it may take half of what lies between.
func PageBytes(limit int64, regrows bool) int64 {
	bytes := min(limit/100*(temporaryPercent-jobPercent), max(limit-minHeadroom/2, limit/4*3))
	if regrows {
		bytes += RecordPageBytes(limit)
	}
	return bytes
}

// KeptPageBytes takes the place of PageBytes, if it is more, while KEEP ends the growth of the data
// at a size that lies `distance` bytes ahead. Short of that size, a drained queue would never take a
// job again, so the data may grow to it if the process can live there at all.
func KeptPageBytes(limit, distance int64) int64 {
	if -distance > RecordPageBytes(limit) { // KEEP has not ended it
		return 0
	}
	return limit - max(distance, -distance)
}

// PagesDrained reports whether so few pages are occupied that the former size of the data says
// nothing about holes.
func PagesDrained(limit, occupied int64) bool {
	return occupied < PageBytes(limit, false)/100*temporaryPercent
}

// RecordPageBytes returns how much Records may occupy beyond the bound for producers.
func RecordPageBytes(limit int64) int64 { return limit / 100 * jobPercent / 2 }

// PagesStage returns the stage of pages that have exceeded a bound, once the data has grown by so
// many more bytes.
func PagesStage(limit, bound, occupied, grown int64) Stage {
	switch {
	case grown > NoJob.BeyondPages(limit) || !ResultFits(limit, occupied, 0):
		return Critical
	case occupied > bound+RecordPageBytes(limit):
		return Overfull
	}
	return Full
}
