package coldread

// Stall makes the rest of the attempt under way wait for the disk, and retain no further blocks.
func (r *Reader) Stall() { r.stalls = true }
