// Package hyperloglog estimates how many distinct elements were added to a HyperLogLog string. The
// string has the same format as in Redis, byte for byte.
//
//	"HYLL" | encoding 1 | 0 0 0 | count 8 | registers
//
// The count is the last estimate, little endian. Its highest bit is set while it is out of date.
// There are 16384 registers, which hold 0 to 51. The dense encoding (0) has 6 bits for each, the
// lowest bits first. The sparse encoding (1) is a sequence of runs:
//
//	00nnnnnn             n+1 registers are 0
//	01nnnnnn nnnnnnnn    n+1 registers are 0
//	1vvvvvnn             n+1 registers are v+1
//
// The hash of an element selects a register. Adding the element raises that register to one more
// than the number of trailing zeros in the rest of the hash.
package hyperloglog

import (
	"encoding/binary"
	"errors"
	"math/bits"
)

const (
	registers = 1 << indexBits
	indexBits = 14 // bits of the hash that select the register
	valueBits = 64 - indexBits

	headBytes  = 16
	denseBytes = headBytes + registers*6/8

	atEncoding = 4
	atCount    = 8
	outdated   = 1 << 63

	dense  = 0
	sparse = 1

	// maxSparse is the longest sparse string, the default of Redis's hll-sparse-max-bytes.
	maxSparse = 3000
)

// Errors for strings that are not valid HyperLogLogs.
var (
	ErrOther   = errors.New("hyperloglog: the string is no HyperLogLog")
	ErrCorrupt = errors.New("hyperloglog: the runs of registers are damaged")
)

// New returns an empty HyperLogLog string.
func New() []byte {
	b := make([]byte, headBytes, headBytes+16)
	copy(b, "HYLL")
	b[atEncoding] = sparse
	outdate(b)
	return appendRun(b, 0, registers)
}

// Check returns an error if b was not made by this package or by Redis. Count, Merge and AddTo do
// not validate their input, so call Check first.
func Check(b []byte) error {
	if err := checkHead(b); err != nil || b[atEncoding] == dense {
		return err
	}
	if end, _ := seek(b, registers, start); end.at != len(b) || end.first != registers {
		return ErrCorrupt
	}
	return nil
}

// checkHead is like Check, but does not validate the runs of registers.
func checkHead(b []byte) error {
	if len(b) < headBytes || string(b[:4]) != "HYLL" || b[atEncoding] > sparse ||
		b[atEncoding] == dense && len(b) != denseBytes {
		return ErrOther
	}
	return nil
}

// Add adds elements and returns the string, which may have been reallocated. It reports whether a
// register changed. Before the first change it calls own, which must return a writable version of
// b. If there is an error, nothing has changed.
func Add(b []byte, elements [][]byte, own func() []byte) (_ []byte, changed bool, err error) {
	if err := checkHead(b); err != nil {
		return b, false, err
	}
	for _, element := range elements {
		h := hash(element)
		index, value := int(h%registers), uint8(bits.TrailingZeros64(h>>indexBits|1<<valueBits))+1
		at := start
		if b[atEncoding] == sparse {
			if at, _ = seek(b, index, start); at.at == len(b) {
				return b, false, ErrCorrupt
			}
		}
		if valueAt(b, index, at) >= value {
			continue
		}
		if !changed {
			if err := Check(b); err != nil {
				return b, false, err
			}
			b, changed = own(), true
		}
		b = raise(b, index, value, at)
	}
	if changed {
		outdate(b)
	}
	return b, changed, nil
}

// valueAt returns the value of a register. If b is sparse, `at` must be the start of the register's
// run, as returned by seek.
func valueAt(b []byte, index int, at runStart) uint8 {
	if b[atEncoding] == dense {
		return denseAt(b, index)
	}
	return runAt(b, at.at).value
}

// raise sets a register to value, which must be higher than its current value. `at` has the same
// meaning as in valueAt.
func raise(b []byte, index int, value uint8, at runStart) []byte {
	if b[atEncoding] == sparse {
		if longer, fits := raiseSparse(b, index, value, at); fits {
			return longer
		}
		b = toDense(b)
	}
	putDense(b, index, value)
	return b
}

// outdate marks the count as out of date.
func outdate(b []byte) { b[headBytes-1] |= 0x80 }

// Count returns the estimate.
func Count(b []byte) int64 {
	if n := binary.LittleEndian.Uint64(b[atCount:]); n&outdated == 0 {
		return int64(n)
	}
	var with histogram
	if b[atEncoding] == dense {
		with.addDense(b[headBytes:])
	} else {
		for at := headBytes; at < len(b); {
			r := runAt(b, at)
			with[r.value] += uint32(r.n)
			at += r.size
		}
	}
	return with.estimate()
}

// hash is MurmurHash64A with the seed of Redis.
func hash(b []byte) uint64 {
	const m, r, seed = 0xc6a4a7935bd1e995, 47, 0xadc83b19
	h := seed ^ uint64(len(b))*m
	for ; len(b) >= 8; b = b[8:] {
		k := binary.LittleEndian.Uint64(b) * m
		k ^= k >> r
		h = (h ^ k*m) * m
	}
	if len(b) > 0 {
		var last [8]byte
		copy(last[:], b)
		h = (h ^ binary.LittleEndian.Uint64(last[:])) * m
	}
	h = (h ^ h>>r) * m
	return h ^ h>>r
}
