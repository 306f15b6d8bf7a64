package hyperloglog

import "slices"

// run is a run of equal registers in the sparse encoding.
type run struct {
	value uint8
	n     int // number of registers
	size  int // length in bytes; 0 if the run is truncated
}

const (
	longRun  = 0x40 // marks a run of zeros that has two bytes
	valueRun = 0x80 // marks a run of a non-zero value
	maxShort = 64   // the longest run of zeros in one byte
	maxValue = 32   // the largest value of a run
	maxEqual = 4    // the longest run of a non-zero value
)

// runAt reads the run at a byte offset.
func runAt(b []byte, at int) run {
	switch c := b[at]; {
	case c&valueRun != 0:
		return run{c>>2&0x1f + 1, int(c&3) + 1, 1}
	case c&longRun == 0:
		return run{0, int(c) + 1, 1}
	case at+1 < len(b):
		return run{0, (int(c&^longRun)<<8 | int(b[at+1])) + 1, 2}
	}
	return run{}
}

// spans maps the first byte of a run to its number of registers, or to 0 for a two-byte run.
var spans = func() (all [256]uint8) {
	for c := range all {
		if c&valueRun != 0 || c&longRun == 0 {
			all[c] = uint8(runAt([]byte{byte(c)}, 0).n)
		}
	}
	return all
}()

// runStart is the beginning of a run.
type runStart struct {
	at     int // byte offset in the string
	first  int // the first register of the run
	before int // offset of the previous run; equal to `at` for the first run
}

var start = runStart{headBytes, 0, headBytes}

// seek returns the start of the run that contains register `index`, and the start of the previous
// run. The search starts at `from`. If no run contains the register, found is the end of the
// string.
func seek(b []byte, index int, from runStart) (found, last runStart) {
	last = from
	for from.at < len(b) {
		n, size := int(spans[b[from.at]]), 1
		if n == 0 {
			r := runAt(b, from.at)
			n = r.n
			size = r.size
			if size == 0 {
				return runStart{at: len(b)}, last
			}
		}
		if from.first+n > index {
			break
		}
		last, from = from, runStart{from.at + size, from.first + n, from.at}
	}
	return from, last
}

// appendRun appends a run of n registers. It appends nothing if n is 0.
func appendRun(b []byte, value uint8, n int) []byte {
	n--
	switch {
	case n < 0:
		return b
	case value > 0:
		return append(b, valueRun|(value-1)<<2|uint8(n))
	case n < maxShort:
		return append(b, uint8(n))
	}
	return append(b, longRun|uint8(n>>8), uint8(n))
}

// raiseSparse is raise for the sparse encoding. It returns false, and changes nothing, if the value
// or the string would be too large.
func raiseSparse(b []byte, index int, value uint8, p runStart) (_ []byte, fits bool) {
	if value > maxValue {
		return b, false
	}
	r := runAt(b, p.at)
	var buf [5]byte
	parts := appendRun(buf[:0], r.value, index-p.first)
	parts = appendRun(parts, value, 1)
	parts = appendRun(parts, r.value, p.first+r.n-1-index)
	if len(parts) > r.size && len(b)+len(parts)-r.size > maxSparse {
		return b, false
	}
	return join(slices.Replace(b, p.at, p.at+r.size, parts...), p.before), true
}

// join merges adjacent runs of the same value, starting at offset `at`. Like Redis, it takes at
// most five steps, so some runs stay unmerged.
func join(b []byte, at int) []byte {
	for steps := 5; steps > 0 && at < len(b); steps-- {
		r := runAt(b, at)
		if r.value > 0 && at+1 < len(b) {
			if next := runAt(b, at+1); next.value == r.value && r.n+next.n <= maxEqual {
				appendRun(b[:at], r.value, r.n+next.n)
				b = slices.Delete(b, at+1, at+2)
				continue
			}
		}
		at += r.size
	}
	return b
}
