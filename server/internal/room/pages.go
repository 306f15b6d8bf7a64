package room

// Deleted values leave holes in the pages of the heap, which only values of a similar size can use.
// So the occupied pages can fill a container in which few bytes are live.

// PageBytes returns how much of a limit may be occupied after a collection before the Pages are
// Full, which is their last stage. That lies just short of Registrations.
func PageBytes(limit int64) int64 {
	return min(limit/100*(temporaryPercent-jobPercent), max(limit-minHeadroom/2, limit/4*3))
}

// KeptPageBytes takes the place of PageBytes, if it is more, while KEEP ends the growth of the data
// at a size that lies `distance` bytes ahead. The data may grow to that size if the process can
// live there at all.
func KeptPageBytes(limit, distance int64) int64 {
	if -distance > SlackBytes(limit) { // KEEP has not ended it
		return 0
	}
	return limit - max(distance, -distance)
}

// BacklogBytes returns the size from which a backlog may fail IfNoBacklog. A smaller one fits between
// PageBytes and the end of ResultFits.
func BacklogBytes(limit int64) int64 { return limit / 100 * (criticalPercent + 1) }

// SlackBytes returns a size that makes no difference to the pages.
func SlackBytes(limit int64) int64 { return limit / 100 * jobPercent / 2 }
