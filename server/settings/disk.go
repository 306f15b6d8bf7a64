package settings

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
)

// Auto is the number that stands for the value "auto".
const Auto = -1

const needsLog = "stream-memory needs appendonly yes"

func diskRows() []Row {
	return []Row{
		{
			Name: "stream-memory", Kind: Amount, Default: "0", Min: 64 << 20, Max: maxLong,
			Doc: "Memory for the entries of streams, at least `64mb`; older entries move to files on disk, called bundles. " +
				"A quarter of it caches them. `auto` is a third of `maxmemory`, or else of the machine's or container's memory. " +
				"With 0 no entries move, and bundles stay readable with a cache of 64 MiB. " +
				"It needs `appendonly yes`, and backups then need `streamd backup`.",
			word: func(s *Settings) *atomic.Int64 { return &s.streamMemory },
		},
		{
			Name: "stream-compression", Kind: Choice, Default: "s2", Values: []string{"s2", "zstd", "no"},
			Doc: "How new bundles are compressed. `zstd` makes smaller files and takes more CPU.",
		},
		{
			Name:    "stream-disk-reserve",
			Kind:    Amount,
			Default: "auto",
			Max:     maxLong,
			Doc: "Disk space that is kept free for the next snapshot and the log. " +
				"With less, the commands that `maxmemory` would refuse get OOM, but workers can go on. " +
				"`auto` is the size of the next snapshot plus a margin, see docs/reference/limits.md. " +
				"A larger value applies only while there are bundles. " +
				"Without them, a single server keeps only room for its workers.",
			word: func(s *Settings) *atomic.Int64 { return &s.diskReserve },
		},
	}
}

// amount reads a value of the kind Amount.
func (r *Row) amount(value string) (string, error) {
	n, ok := parseMemory(value)
	switch {
	case strings.EqualFold(value, "auto"):
		return "auto", nil
	case !ok:
		return "", errors.New("argument must be a memory value or 'auto'")
	case n != 0 && n < r.Min:
		return "", fmt.Errorf("argument must be 0, 'auto' or at least %dmb", r.Min>>20)
	}
	return strconv.FormatInt(n, 10), nil
}

func (s *Settings) checkDisk() error {
	if s.StreamMemory() != 0 && !s.AppendOnly() {
		return errors.New(needsLog)
	}
	return nil
}

// StreamMemory returns stream-memory in bytes, 0 for off, or Auto.
func (s *Settings) StreamMemory() int64 { return s.streamMemory.Load() }

// StreamDiskReserve returns stream-disk-reserve in bytes, or Auto.
func (s *Settings) StreamDiskReserve() int64 { return s.diskReserve.Load() }

// StreamCompression returns s2, zstd or no. The caller holds the node's lock.
func (s *Settings) StreamCompression() string { return s.text("stream-compression") }

// BundlesVariable is an environment variable for tests. The value "tiny" calls SetTinyBundles.
const BundlesVariable = EnvPrefix + "BUNDLES"

// SetTinyBundles makes a server move all entries into small bundles before each command, and cache
// none of them. Any test of streams then tests bundles too.
func (s *Settings) SetTinyBundles(on bool) { s.tinyBundles.Store(on) }

// TinyBundles reports whether SetTinyBundles is in force.
func (s *Settings) TinyBundles() bool { return s.tinyBundles.Load() }
