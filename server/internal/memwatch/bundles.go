package memwatch

// bundleMemory is what a Watch is told about streams on disk.
type bundleMemory struct {
	bytes int64
	heap  int64
}

// CountBundles makes Used include so many bytes of cached and unwritten bundles.
func (w *Watch) CountBundles(bytes int64) { w.bundles.bytes = bytes }

// AimAt makes Tick keep the heap near a size, as it does for maxmemory; 0: no size. Blocks that
// pass through the cache produce much garbage, which is cheap to collect.
func (w *Watch) AimAt(heapBytes int64) { w.bundles.heap = heapBytes }
