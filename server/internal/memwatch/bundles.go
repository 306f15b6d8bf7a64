package memwatch

import "github.com/streamd/streamd/server/machine"

// bundleMemory is what a Watch is told about streams on disk.
type bundleMemory struct {
	bytes   int64
	heap    int64
	refuses func(*machine.Machine) error
}

// CountBundles makes Used include so many bytes of cached and unwritten bundles.
func (w *Watch) CountBundles(bytes int64) { w.bundles.bytes = bytes }

// AimAt makes Tick keep the heap near a size, as it does for maxmemory; 0: no size. Blocks that
// pass through the cache produce much garbage, which is cheap to collect.
func (w *Watch) AimAt(heapBytes int64) { w.bundles.heap = heapBytes }

// AlsoRefuse makes Refuses return the errors of f too; nil: there are none.
func (w *Watch) AlsoRefuse(f func(*machine.Machine) error) { w.bundles.refuses = f }

// DiskRefuses returns the error of the function that AlsoRefuse was given.
func (w *Watch) DiskRefuses(m *machine.Machine) error {
	if w.bundles.refuses == nil {
		return nil
	}
	return w.bundles.refuses(m)
}
